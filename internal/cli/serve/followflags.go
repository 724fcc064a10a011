package serve

import (
	"log/slog"
	"os"

	"github.com/spf13/pflag"

	"gopherwood/internal/cli/cliutil"
	"gopherwood/internal/zoocfg"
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
func (v *FollowFlags) Resolve() (from string, d *Door, err error) {
	d, err = v.s.visited()
	return v.s.follow, d, err
}

// visited is how to visit the ensemble of --from.
func (s *settings) visited() (*Door, error) {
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
