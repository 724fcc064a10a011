package serve

import (
	"cmp"
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"gopherwood/internal/coord/config"
	"gopherwood/internal/coord/daemon"
	"gopherwood/internal/coord/sasl"
	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/cliutil"
)

// FollowFlags are the settings of a new server with which migrate check reaches a ZooKeeper ensemble.
type FollowFlags struct {
	s    settings
	from string
}

// Define adds the flags to a command.
func (v *FollowFlags) Define(f *pflag.FlagSet) {
	s := &v.s
	s.Config, s.given = config.New(), f.Changed
	security := []string{"jaas", "follow-tls", "peer-tls-cert", "peer-tls-key", "peer-tls-ca", "peer-tls-also-plain"}
	for _, row := range s.Settings() {
		if row.Flag == "config" || slices.Contains(security, row.Flag) {
			defineFlag(f, row)
		}
	}
	f.StringVar(&v.from, "from", "", "client addresses of the ZooKeeper servers, as host:port,host:port")
	f.Lookup("config").Usage = "zoo.cfg of a new server"
	f.Lookup("jaas").Usage = "JAAS file with the section " + learnerSection
	f.Lookup("follow-tls").Usage = "ZooKeeper uses quorum TLS (default: as the new servers do)"
	cliutil.GroupFlags(f, "Quorum security", security...)
}

// Resolve returns ZooKeeper's client addresses, and how to connect to its quorum ports.
func (v *FollowFlags) Resolve() (from string, d *daemon.Door, err error) {
	s := &v.s
	if err := s.Resolve(s.given, os.Getenv); err != nil {
		return "", nil, cliutil.UsageError{Err: err}
	}
	s.Follow = cmp.Or(v.from, s.Follow)
	if s.Follow == "" {
		return "", nil, cliutil.Usagef("--from is required: ZooKeeper's client addresses, such as zk1:2181,zk2:2181,zk3:2181")
	}
	if err := s.checkFollow(); err != nil {
		return "", nil, err
	}
	log := slog.New(slog.DiscardHandler)
	members, err := s.memberMaterial(log)
	if err != nil {
		return "", nil, err
	}
	if d, err = s.door(members, log); err != nil {
		return "", nil, err
	}
	return s.Follow, d, d.Err
}

// checkFollow says what is wrong with --follow.
func (s *settings) checkFollow() error {
	if s.Follow == "" {
		return nil
	}
	s.Follow = cmp.Or(strings.Join(cliutil.SplitList(s.Follow), ","), s.Follow)
	for addr := range strings.SplitSeq(s.Follow, ",") {
		if host, port, err := net.SplitHostPort(addr); err != nil || host == "" || !isPort(port) {
			return cliutil.Usagef("invalid ZooKeeper address list %q (--follow, follow); use zk1:2181,zk2:2181,zk3:2181", s.Follow)
		}
	}
	return nil
}

// door finds out from what there is for members, and from the JAAS file.
func (s *settings) door(members *peer.TLS, log *slog.Logger) (*daemon.Door, error) {
	d := &daemon.Door{}
	if members != nil && (s.FollowTLS || members.Dial && !s.given("follow-tls")) {
		d.TLS = members.Source
	} else if s.FollowTLS {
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
