package serve

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"time"

	"gopherwood/internal/certs"
	"gopherwood/internal/cli/cliutil"
	"gopherwood/internal/engine/peer"
	hosts "gopherwood/internal/member"
	"gopherwood/internal/migration/follow"
	"gopherwood/internal/migration/migrate"
	"gopherwood/internal/migration/quorumauth"
	"gopherwood/internal/migration/standby"
	"gopherwood/internal/sasl"
)

// followed says whom serve follows; nil: nobody.
func (s *settings) followed(members *peer.TLS, log *slog.Logger) (*follow.Options, error) {
	if s.follow == "" {
		return nil, nil
	}
	door, err := s.doorThere(members, log)
	if err != nil {
		return nil, err
	}
	return &follow.Options{
		Servers: func() (hosts.Lines, error) { return migrate.Members(context.Background(), s.follow) },
		Leading: func() string { return migrate.Network{}.Leading(context.Background(), s.follow) },
		Dial:    door.Dial,
	}, nil
}

// rejoin is how a server without --follow goes on following, if its data directory does; nil: it can't.
func (s *settings) rejoin(d *Door) *follow.Options {
	if d.other != nil || s.file.LocalSessions {
		return nil
	}
	return &follow.Options{Dial: d.Dial}
}

// Door is how the servers of a ZooKeeper ensemble let each other in. Each of its settings is what the servers here have: who
// moves brings theirs along.
type Door struct {
	tls   *certs.Source  // nil: without TLS
	login *sasl.Login    // nil: they ask for none
	users sasl.Mechanism // of those that connect to this server; nil: none can log in
	asks  bool           // they have to
	other error          // why it is not known how they log in
}

// doorThere is door for a server that goes there.
func (s *settings) doorThere(members *peer.TLS, log *slog.Logger) (*Door, error) {
	d, err := s.door(members, log)
	if err == nil {
		err = d.other
	}
	return d, err
}

// door finds out from what there is for members, and from the JAAS file.
func (s *settings) door(members *peer.TLS, log *slog.Logger) (*Door, error) {
	d := &Door{}
	if members != nil && (s.followTLS || members.Dial && !s.given("follow-tls")) {
		d.tls = members.Source
	} else if s.followTLS {
		return nil, cliutil.Usagef("--follow-tls needs certificates for connections between servers: give --peer-tls-cert and --peer-tls-ca, or sslQuorum=true and the keys that ZooKeeper's servers have")
	}
	file := s.identities.jaas
	if file == "" {
		file = s.file.Security.JAASFile
	}
	if file != "" {
		if err := d.readLogins(file, log); err != nil {
			d.other = cliutil.UsageError{Err: fmt.Errorf("the JAAS file %s: %w", file, err)}
		}
	}
	return d, nil
}

// readLogins finds out from a JAAS file how ZooKeeper's servers log in at each other.
func (d *Door) readLogins(file string, log *slog.Logger) error {
	text, err := readSecret(file, log)
	if err != nil {
		return err
	}
	sections, err := sasl.ParseJAAS(text)
	if err != nil {
		return err
	}
	for _, name := range []string{learnerSection, serverSection} {
		for i := range sections[name] {
			l := &sections[name][i]
			if !l.IsDigest() {
				return fmt.Errorf("section %s uses %s, but only DigestLoginModule is supported; offline migration still works: gopherwood migrate import", name, l.Module)
			}
			if name == learnerSection {
				d.login = l
			} else if d.users, err = sasl.QuorumDigest(l); err != nil {
				return fmt.Errorf("the section %s: %w", name, err)
			}
		}
	}
	if d.asks = d.users != nil; !d.asks && d.login != nil { // they log in as they have this server log in
		users := &sasl.Login{Options: map[string]string{"user_" + d.login.Option("username"): d.login.Option("password")}}
		if d.users, err = sasl.QuorumDigest(users); err != nil {
			return fmt.Errorf("the section %s: %w", learnerSection, err)
		}
	}
	return nil
}

// Open says that nobody is asked who he is.
func (d *Door) Open() bool { return d.tls == nil && d.login == nil }

// The sections of a JAAS file by which ZooKeeper's servers log in at each other, and let each other in.
const (
	learnerSection = "QuorumLearner"
	serverSection  = "QuorumServer"
)

// Dial connects to a server's port for the others.
func (d *Door) Dial(addr string) (net.Conn, error) {
	nc, err := d.connect(func(addr string) (net.Conn, error) { return net.DialTimeout("tcp", addr, followTimeout) }, addr)
	if err != nil || d.login == nil {
		return nc, err
	}
	if err := d.prove(nc); err != nil {
		_ = nc.Close() // what was wrong before counts
		return nil, err
	}
	return nc, nil
}

func (d *Door) prove(nc net.Conn) error {
	return quorumauth.Prove(nc, d.login.Option("username"), d.login.Option("password"), followTimeout)
}

// standby is the same for ZooKeepers that follow.
func (d *Door) standby(initLimit, syncLimit time.Duration) standby.Door {
	quick := &quickDialer{}
	s := standby.Door{
		Dial: func(addr string) (net.Conn, error) { return d.connect(quick.dial, addr) }, Lookup: quick.lookup,
		Users: d.users, Asks: d.asks, Closed: d.other, Authenticates: d.asks || d.tls != nil, InitLimit: initLimit, SyncLimit: syncLimit,
	}
	if d.login != nil {
		s.Prove = d.prove
	}
	return s
}

func (d *Door) connect(dial func(string) (net.Conn, error), addr string) (net.Conn, error) {
	nc, err := dial(addr)
	if err != nil || d.tls == nil {
		return nc, err
	}
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, errors.Join(err, nc.Close())
	}
	c := d.tls.Client(nc, host)
	err = c.SetDeadline(time.Now().Add(followTimeout))
	if err == nil {
		err = c.Handshake()
	}
	if err == nil {
		err = c.SetDeadline(time.Time{})
	}
	if err != nil {
		_ = c.Close() // what was wrong before counts
		return nil, fmt.Errorf("TLS with the ZooKeeper server at %s: %w; if ZooKeeper does not use quorum TLS, set --follow-tls=false", addr, err)
	}
	return c, nil
}

// accept is a connection from a server of ZooKeeper's. Its first read makes the handshake.
func (d *Door) accept(nc net.Conn) net.Conn {
	if d.tls == nil {
		return nc
	}
	return d.tls.Server(nc)
}

// followTimeout is how long a server of ZooKeeper's may take to answer a connection.
const followTimeout = 5 * time.Second

// checkFollow says what is wrong with --follow.
func (s *settings) checkFollow() error {
	if s.follow == "" {
		return nil
	}
	for addr := range strings.SplitSeq(s.follow, ",") {
		host, port, err := net.SplitHostPort(strings.TrimSpace(addr))
		if _, ok := hosts.ParsePort(port); err != nil || host == "" || !ok {
			return cliutil.Usagef("invalid ZooKeeper address list %q (--follow, follow); use zk1:2181,zk2:2181,zk3:2181", s.follow)
		}
	}
	return nil
}
