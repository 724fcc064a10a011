// Package servertest starts real servers, with their replicas, in a test's own process.
//
// Only tests import it.
package servertest

import (
	"context"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"gopherwood/client"
	"gopherwood/internal/coord/history/journal"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/zk"
)

// Tick makes elections short.
const Tick = 5 * time.Millisecond

// Options are what Start is told. The zero value is one server with nothing special.
type Options struct {
	Servers   int // 0: 1
	Observers int // so many of them, the last ones
	// History gives each server a journal.
	History bool
	// Config may change what a server is told. Nil: nobody does.
	Config func(*server.Config)
	// Seed fills the first server's data directory. Nil: it is empty.
	Seed func(dir string)
	// Made gets each server before it serves. Nil: nobody does.
	Made func(*Member)
}

// Ensemble is the servers that Start has started.
type Ensemble struct {
	Members []*Member
	t       testing.TB
}

// Member is one of them.
type Member struct {
	Server  *server.Server
	Replica *replica.Replica // nil until it serves
	Addr    string           // for clients
}

// Start starts servers, and waits until all serve. They end with the test.
func Start(t testing.TB, o Options) *Ensemble {
	t.Helper()
	n := max(1, o.Servers)
	e := &Ensemble{t: t}
	var listeners, between []net.Listener
	peers := map[uint16]string{}
	var members []member.Line
	var observing []uint16
	for i := range n {
		l, peer := Listen(t), Listen(t)
		listeners, between = append(listeners, l), append(between, peer)
		peers[uint16(i+1)] = peer.Addr().String()
		line := member.Line{ID: uint64(i + 1), Observer: i >= n-o.Observers}
		line.SetPeerAddr(peer.Addr().String())
		line.SetClientAddr(l.Addr().String())
		members = append(members, line)
		if i >= n-o.Observers {
			observing = append(observing, uint16(i+1))
		}
	}
	if n == 1 {
		peers, members = nil, nil
	}
	for i, l := range listeners {
		sc := server.Config{ID: uint64(i + 1), Members: members, ClientAddr: l.Addr().String(), Log: slog.New(slog.DiscardHandler)}
		dir := t.TempDir()
		if o.Seed != nil && i == 0 {
			o.Seed(dir)
		}
		if o.History {
			sc.Journal = openJournal(t, dir)
		}
		if o.Config != nil {
			o.Config(&sc)
		}
		srv, err := server.New(sc)
		if err != nil {
			t.Fatal(err)
		}
		m := &Member{Server: srv, Addr: l.Addr().String()}
		if o.Made != nil {
			o.Made(m)
		}
		rc := replica.Config{Dir: dir, ServerID: uint16(i + 1), Peers: peers, Observers: observing, Listener: between[i], Tick: Tick, Logger: sc.Log, Observer: srv}
		if m.Replica, err = replica.Start(rc, srv); err != nil {
			t.Fatal(err)
		}
		srv.Attach(m.Replica)
		go func() { _ = srv.Serve(l) }() // until Close
		e.Members = append(e.Members, m)
		t.Cleanup(m.Close)
	}
	poll.Until(e.t, "all serve", func() bool {
		return !slices.ContainsFunc(e.Members, func(m *Member) bool { return !m.Server.IsServing() })
	})
	return e
}

// openJournal opens one that does not depend on the free disk space. It is closed after the server.
func openJournal(t testing.TB, dataDir string) *journal.Journal {
	t.Helper()
	j, err := journal.Open(journal.Options{Dir: filepath.Join(dataDir, journal.DirName), MinFree: -1})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = j.Close() })
	return j
}

// Listen is a port of this machine that nobody else has.
func Listen(t testing.TB) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// Close stops a server. It may be called again.
func (m *Member) Close() {
	_ = m.Replica.Close()
	_ = m.Server.Close()
}

// Which is a server in a mode, such as "leader" or "follower", as soon as there is one.
func (e *Ensemble) Which(mode string) (found *Member) {
	e.t.Helper()
	poll.Until(e.t, "there is a "+mode, func() bool {
		for _, m := range e.Members {
			if m.Server.Mode() == mode {
				found = m
			}
		}
		return found != nil
	})
	return found
}

// Client opens a session at a server, which ends with the test.
func (e *Ensemble) Client(m *Member, o client.Options) *client.Client {
	e.t.Helper()
	ctx, cancel := context.WithTimeout(e.t.Context(), poll.Timeout())
	defer cancel()
	c, err := client.Connect(ctx, m.Addr, o)
	if err != nil {
		e.t.Fatal(err)
	}
	e.t.Cleanup(func() { _ = c.Close() })
	return c
}

// Create makes a node. An empty ACL is everybody's.
func (e *Ensemble) Create(c *client.Client, path, data string, mode zk.CreateMode, acl ...zk.ACL) (made string) {
	e.t.Helper()
	made, err := c.Create(e.t.Context(), path, []byte(data), client.CreateOptions{Mode: mode, ACL: acl})
	if err != nil {
		e.t.Fatalf("create %s: %v", path, err)
	}
	return made
}
