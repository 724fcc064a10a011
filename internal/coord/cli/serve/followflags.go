package serve

import (
	"cmp"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strings"

	"github.com/spf13/pflag"

	"gopherwood/internal/coord/daemon"
	"gopherwood/internal/coord/sasl"
	"gopherwood/internal/coord/zoocfg"
	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/member"
)

// FollowFlags are the settings of a new server with which migrate check reaches a ZooKeeper ensemble.
type FollowFlags struct{ s settings }

// Define adds the flags to a command.
func (v *FollowFlags) Define(f *pflag.FlagSet) {
	s := &v.s
	s.given = f.Changed
	f.StringVar(&s.follow, "from", "", "client addresses of the ZooKeeper servers, as host:port,host:port")
	f.StringVar(&s.config, "config", "", "zoo.cfg of a new server")
	f.StringVar(&s.identities.jaas, "jaas", "", "JAAS file with the section "+learnerSection)
	f.BoolVar(&s.followTLS, "follow-tls", false, "ZooKeeper uses quorum TLS (default: as the new servers do)")
	s.tls.memberFlags(f)
	cliutil.GroupFlags(f, "Quorum security", "jaas", "follow-tls", "peer-tls-cert", "peer-tls-key", "peer-tls-ca", "peer-tls-also-plain")
}

// Resolve returns ZooKeeper's client addresses, and how to connect to its quorum ports.
func (v *FollowFlags) Resolve() (from string, d *daemon.Door, err error) {
	d, err = v.s.visited()
	return v.s.follow, d, err
}

// visited is how to visit the ensemble of --from.
func (s *settings) visited() (*daemon.Door, error) {
	var err error
	if s.file, err = zoocfg.LoadWith(s.config, os.Getenv); err != nil {
		return nil, cliutil.UsageError{Err: err}
	}
	if s.follow == "" {
		s.follow = s.file.Follow
	}
	if s.follow == "" {
		return nil, cliutil.Usagef("--from is required: ZooKeeper's client addresses, such as zk1:2181,zk2:2181,zk3:2181")
	}
	if err := s.checkFollow(); err != nil {
		return nil, err
	}
	log := slog.New(slog.DiscardHandler)
	members, err := s.memberMaterial(log)
	if err != nil {
		return nil, err
	}
	return s.doorThere(members, log)
}

// checkFollow says what is wrong with --follow.
func (s *settings) checkFollow() error {
	if s.follow == "" {
		return nil
	}
	s.follow = cmp.Or(strings.Join(cliutil.SplitList(s.follow), ","), s.follow)
	for addr := range strings.SplitSeq(s.follow, ",") {
		host, port, err := net.SplitHostPort(addr)
		if _, ok := member.ParsePort(port); err != nil || host == "" || !ok {
			return cliutil.Usagef("invalid ZooKeeper address list %q (--follow, follow); use zk1:2181,zk2:2181,zk3:2181", s.follow)
		}
	}
	return nil
}

// doorThere is door for a server that goes there.
func (s *settings) doorThere(members *peer.TLS, log *slog.Logger) (*daemon.Door, error) {
	d, err := s.door(members, log)
	if err == nil {
		err = d.Err
	}
	return d, err
}

// door finds out from what there is for members, and from the JAAS file.
func (s *settings) door(members *peer.TLS, log *slog.Logger) (*daemon.Door, error) {
	d := &daemon.Door{}
	if members != nil && (s.followTLS || members.Dial && !s.given("follow-tls")) {
		d.TLS = members.Source
	} else if s.followTLS {
		return nil, cliutil.Usagef("--follow-tls needs certificates for connections between servers: give --peer-tls-cert and --peer-tls-ca, or sslQuorum=true and the keys that ZooKeeper's servers have")
	}
	if err := s.newLogins(log).readDoor(d); err != nil {
		d.Err = cliutil.UsageError{Err: err}
	}
	return d, nil
}

// readDoor finds out from the JAAS file how ZooKeeper's servers log in at each other.
func (l *logins) readDoor(d *daemon.Door) error {
	if err := l.readJAAS(); err != nil {
		return err
	}
	learner, server := l.quorumSections()
	for _, name := range []string{learner, server} {
		modules, err := l.section(name)
		if err != nil {
			return err
		}
		for _, module := range modules {
			if !module.IsDigest() {
				return l.inJAAS(fmt.Errorf("section %s uses %s, but only DigestLoginModule is supported; offline migration still works: gopherwood migrate import", name, module.Module))
			}
			if name == learner {
				d.Login = &module
			}
			if name != server {
				continue
			}
			if d.Users, err = sasl.QuorumDigest(&module); err != nil {
				return l.inJAAS(fmt.Errorf("the section %s: %w", name, err))
			}
		}
	}
	if d.Asks = d.Users != nil; d.Asks || d.Login == nil {
		return nil
	}
	var err error // they log in as they have this server log in
	if d.Users, err = sasl.QuorumDigest(&sasl.Login{Options: map[string]string{"user_" + d.Login.Option("username"): d.Login.Option("password")}}); err != nil {
		return l.inJAAS(fmt.Errorf("the section %s: %w", learner, err))
	}
	return nil
}
