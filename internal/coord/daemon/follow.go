package daemon

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"gopherwood/internal/coord/migration/follow"
	"gopherwood/internal/coord/migration/migrate"
	"gopherwood/internal/coord/migration/quorumauth"
	"gopherwood/internal/coord/migration/standby"
	"gopherwood/internal/coord/sasl"
	"gopherwood/internal/platform/certs"
	"gopherwood/internal/platform/member"
)

// followed says which ZooKeeper ensemble the server replicates; nil: none. ctx ends the queries for its members.
func (c *Config) followed(ctx context.Context) *follow.Options {
	if c.Follow == "" {
		return nil
	}
	network := c.Env.network()
	return &follow.Options{
		Servers: func() (member.Lines, error) { return network.Members(ctx, c.Follow) },
		Leading: func() string { return network.Leading(context.Background(), c.Follow) },
		Dial:    c.Door.Dial,
	}
}

// rejoin is how a server without Follow continues to follow, if its data directory says so; nil: it cannot.
func (c *Config) rejoin() *follow.Options {
	if c.Door.Err != nil || c.Server.LocalSessions {
		return nil
	}
	return &follow.Options{Dial: c.Door.Dial}
}

// Door is how ZooKeeper's servers authenticate each other on their quorum ports, and so how this server and they do.
type Door struct {
	TLS   *certs.Source  // nil: plaintext
	Login *sasl.Login    // with which this server logs in; nil: none is required
	Users sasl.Mechanism // who can log in at this server; nil: no server can
	Asks  bool           // a login at this server is required
	Err   error          // why the logins are unknown; then ZooKeeper's servers are refused

	network migrate.Network
}

// Open says that nobody is asked who he is.
func (d *Door) Open() bool { return d.TLS == nil && d.Login == nil }

// Dial connects to a server's port for the others.
func (d *Door) Dial(addr string) (net.Conn, error) {
	nc, err := d.connect(d.dialTCP, addr)
	if err != nil || d.Login == nil {
		return nc, err
	}
	if err := d.prove(nc); err != nil {
		_ = nc.Close() // what was wrong before counts
		return nil, err
	}
	return nc, nil
}

func (d *Door) dialTCP(addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), followTimeout)
	defer cancel()
	return d.network.Connect(ctx, addr)
}

func (d *Door) prove(nc net.Conn) error {
	return quorumauth.Login(nc, d.Login.Option("username"), d.Login.Option("password"), followTimeout)
}

// standby is the same for ZooKeepers that follow.
func (d *Door) standby(initLimit, syncLimit time.Duration) standby.Access {
	quick := &quickDialer{network: d.network, hosts: map[string]lookedUp{}}
	s := standby.Access{
		Dial: func(addr string) (net.Conn, error) { return d.connect(quick.dial, addr) }, Lookup: quick.lookup,
		Users: d.Users, RequireLogin: d.Asks, Closed: d.Err, Authenticates: d.Asks || d.TLS != nil, InitLimit: initLimit, SyncLimit: syncLimit,
	}
	if d.Login != nil {
		s.Login = d.prove
	}
	return s
}

func (d *Door) connect(dial func(string) (net.Conn, error), addr string) (net.Conn, error) {
	nc, err := dial(addr)
	if err != nil || d.TLS == nil {
		return nc, err
	}
	host, _, _ := net.SplitHostPort(addr) // it could be dialed
	c := d.TLS.Client(nc, host)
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
	if d.TLS == nil {
		return nc
	}
	return d.TLS.Server(nc)
}

// quickDialer connects to old servers' election ports, which are called many times a second while they are closed. It
// keeps the answers of DNS for a moment, and notices soon when a host has rebooted.
type quickDialer struct {
	network migrate.Network

	mu    sync.Mutex
	hosts map[string]lookedUp // guarded by mu; one for each old server
}

type lookedUp struct {
	ips []string
	err error
	at  time.Time
}

const (
	// resolvedFor is how long an answer of DNS is used.
	resolvedFor = time.Second
	// quickTimeout is how long one address may take to answer. It allows for one lost packet.
	quickTimeout = 1500 * time.Millisecond
)

var quickKeepAlive = net.KeepAliveConfig{Enable: true, Idle: time.Second, Interval: time.Second, Count: 5}

func (d *quickDialer) lookup(ctx context.Context, host string) ([]string, error) {
	d.mu.Lock()
	r := d.hosts[host]
	d.mu.Unlock()
	if time.Since(r.at) > resolvedFor {
		r.ips, r.err = d.network.Resolve(ctx, host)
		r.at = time.Now()
		d.mu.Lock()
		d.hosts[host] = r
		d.mu.Unlock()
	}
	return r.ips, r.err
}

// dial tries each address of a host.
func (d *quickDialer) dial(addr string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), followTimeout)
	defer cancel()
	ips, why := d.lookup(ctx, host)
	for _, ip := range ips {
		nc, err := d.dialIP(ctx, net.JoinHostPort(ip, port))
		if err == nil {
			return nc, nil
		}
		why = errors.Join(why, err)
	}
	return nil, why
}

func (d *quickDialer) dialIP(ctx context.Context, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, quickTimeout)
	defer cancel()
	if d.network.Dial != nil {
		return d.network.Dial(ctx, addr)
	}
	dialer := net.Dialer{KeepAliveConfig: quickKeepAlive}
	return dialer.DialContext(ctx, "tcp", addr)
}
