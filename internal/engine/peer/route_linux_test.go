package peer

import (
	"bytes"
	"context"
	"errors"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"

	"gopherwood/internal/platform/certs/certtest"
)

// resolve makes m resolve the name "moved" with stale, and connect from the address that it listens on.
func resolve(m *rig, stale func(ctx context.Context) (host string, err error)) {
	m.cfg.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
		if port, ok := strings.CutPrefix(addr, "moved:"); ok {
			host, err := stale(ctx)
			if err != nil {
				return nil, err
			}
			addr = host + ":" + port
		}
		dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: m.Addr().(*net.TCPAddr).IP}}
		return dialer.DialContext(ctx, "tcp", addr)
	}
}

func noSuchHost(context.Context) (string, error) { return "", errors.New("no such host") }

func silence(ctx context.Context) (string, error) {
	<-ctx.Done()
	return "", ctx.Err()
}

func portOf(m *rig) string { return m.addr()[strings.LastIndex(m.addr(), ":"):] }

func at(addr string) func(*Config, *recorder) {
	return func(c *Config, _ *recorder) { c.Listen = addr }
}

// A peer is reached where it connects from, whatever its name leads to. TLS goes by the name, and snapshots take the same route.
func TestMovedPeer(t *testing.T) {
	for name, stale := range map[string]func(context.Context) (string, error){
		"no record":      noSuchHost,
		"nobody there":   silence,
		"another server": func(context.Context) (string, error) { return "127.0.0.3", nil },
	} {
		t.Run(name, func(t *testing.T) {
			ca, snapshots := certtest.NewAuthority(t, "CA"), make(chan stored, 1)
			named := withTLS(t, ca, ca, []string{"moved"}, nil)
			a := start(t, 1, withTLS(t, ca, ca, []string{"127.0.0.1"}, nil))
			b := start(t, 2, func(c *Config, r *recorder) { named(c, r); store(snapshots)(c, r); c.Listen = "127.0.0.2:0" })
			start(t, 3, func(c *Config, r *recorder) { named(c, r); c.Listen = "127.0.0.3" + portOf(b) })
			resolve(a, stale)
			a.instances.admit(&inbound{hello: hello{from: 2, instance: Instance{ID: 1}}}) // its previous start
			resolve(b, noSuchHost)
			a.SetPeers(map[uint16]string{2: "moved" + portOf(b)})
			b.SetPeers(map[uint16]string{1: a.addr()})
			guarded.Until(t, "connected", func() bool { return a.Connected(2) })
			a.Send(2, numbered(1))
			receive(t, b.messages, "message")
			file := randomFile(100)
			if err := a.SendSnapshot(testContext(t), 2, SnapshotHeader{From: id1, To: id2, Index: 1, Term: 1}, bytes.NewReader(file), 100, 0); err != nil {
				t.Error(err)
			}
			if ips := a.LastIPs(); len(ips) != 1 || ips[2].String() != "127.0.0.2" || len(b.LastIPs()) != 0 {
				t.Errorf("last IP addresses %v and %v", ips, b.LastIPs())
			}
		})
	}
}

// A server that has moved finds a peer that has moved before it, although neither name is current.
func TestLastIPs(t *testing.T) {
	b := start(t, 2, at("127.0.0.2:0"))
	a := start(t, 1, func(c *Config, _ *recorder) { c.LastIPs = map[uint16]netip.Addr{2: netip.MustParseAddr("127.0.0.2")} })
	resolve(a, silence)
	resolve(b, silence)
	b.instances.admit(&inbound{hello: hello{from: 1, instance: Instance{ID: 1}}}) // its previous start
	b.SetPeers(map[uint16]string{1: "moved" + portOf(a)})
	a.SetPeers(map[uint16]string{2: "moved" + portOf(b)})
	guarded.Until(t, "connected", func() bool { return a.Connected(2) })

	late := start(t, 3, func(c *Config, _ *recorder) { c.LastIPs = a.LastIPs() })
	late.created = late.created.Add(-lastIPLifetime)
	if routes := newOutbound(late.Transport, 2, "moved:1").routes("moved:1"); len(routes) != 1 {
		t.Errorf("an old address is still dialled: %v", routes)
	}
}

// Another ensemble at a guessed address neither hides the peer nor counts as its answer.
func TestStrangerAtGuessedAddress(t *testing.T) {
	var refusals, reported atomic.Int32
	b := start(t, 2, at("127.0.0.2:0"))
	start(t, 2, func(c *Config, _ *recorder) {
		c.Listen, c.ClusterID = "127.0.0.3"+portOf(b), 0xc2
		c.Foreign = func(Caller, *RefusedError) { refusals.Add(1) }
	})
	a := start(t, 1, func(c *Config, _ *recorder) {
		c.LastIPs = map[uint16]netip.Addr{2: netip.MustParseAddr("127.0.0.3")}
		c.Dialled = func(_ uint16, err error) {
			if refusalOf(err) != refusalOther {
				reported.Add(1)
			}
		}
	})
	resolve(a, func(ctx context.Context) (string, error) { // slower than the stranger
		if refusals.Load() == 0 {
			return silence(ctx)
		}
		return "127.0.0.2", nil
	})
	a.SetPeers(map[uint16]string{2: "moved" + portOf(b)})
	b.wantEvents(t, "up 1 1-a1")
	if reported.Load() != 0 {
		t.Error("the stranger's refusal was reported")
	}
}

// Only a server's next start is dialled where it calls from. The others are copies.
func TestCopyIsNoSuccessor(t *testing.T) {
	ip := netip.MustParseAddr("127.0.0.2")
	for name, c := range map[string]struct {
		caller       Instance
		beside, want bool
	}{
		"the next start":        {caller: Instance{ID: 2, Start: 6, Previous: 5}, want: true},
		"beside its original":   {caller: Instance{ID: 2, Start: 6, Previous: 5}, beside: true},
		"an earlier copy":       {caller: Instance{ID: 2, Start: 6, Previous: 4}},
		"with edited addresses": {caller: Instance{ID: 2, Start: 6, Previous: 5, Moving: true}},
		"an older version":      {},
	} {
		s := instances{byServer: map[uint16]*claimants{}}
		original := &inbound{hello: hello{from: 2, instance: Instance{ID: 1, Start: 5}}}
		s.admit(original)
		if s.refuse(hello{from: 2, instance: c.caller}, ip); c.beside {
			original.delivered.Add(1)
		}
		if got := s.successorIP(2); (got == ip) != c.want {
			t.Errorf("%s: the successor is at %v", name, got)
		}
	}
}
