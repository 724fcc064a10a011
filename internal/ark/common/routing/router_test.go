package routing

import (
	"context"
	"log/slog"
	"net"
	"testing"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
)

// listen returns a listener that the test closes.
func listen(t *testing.T) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

// TestSilentLeader: a machine without power does not refuse connections, it is silent. Storage servers must still find
// the new leader, although their timeouts are short.
func TestSilentLeader(t *testing.T) {
	silent, l := listen(t), listen(t) // the system accepts for the first one, and nobody reads
	s := &wire.Server{Logger: slog.New(slog.DiscardHandler), Serve: func(r *wire.Request) { r.Reply(nil, nil, nil) }}
	go func() { _ = s.Listen(l) }()
	defer s.Close()
	c := New([]string{silent.Addr().String(), l.Addr().String()}, &wire.Dialer{})
	defer c.Close()
	for try := 1; ; try++ {
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		err := c.CallLeader(ctx, wire.KindHeartbeat, nil, nil)
		cancel()
		if err == nil {
			return
		}
		if try == 5 {
			t.Fatalf("the leader is not found in %d tries: %v", try, err)
		}
	}
}

// TestSilentMaster: topology changes arrive at once although one metadata server is silent.
func TestSilentMaster(t *testing.T) {
	silent, l := listen(t), listen(t)
	s := &wire.Server{Logger: slog.New(slog.DiscardHandler), Serve: func(r *wire.Request) {
		var since wire.WatchRequest
		if err := r.Decode(&since); err == nil && since.Rev == 0 { // else there is nothing new
			r.Reply(&topology.Cluster{ID: 1, Rev: 1}, nil, nil)
		}
	}}
	go func() { _ = s.Listen(l) }()
	defer s.Close()
	for _, masters := range [][]string{{silent.Addr().String(), l.Addr().String()}, {l.Addr().String(), silent.Addr().String()}} {
		c := New(masters, &wire.Dialer{})
		ctx, end := context.WithCancel(t.Context())
		over := make(chan struct{})
		go func() { c.Run(ctx); close(over) }()
		_, changed := c.Cluster()
		select {
		case <-changed:
		case <-time.After(attemptTimeout):
			if f, _ := c.Cluster(); f.Rev == 0 {
				t.Errorf("no news within %v", attemptTimeout)
			}
		}
		end()
		<-over
		c.Close()
	}
}

// TestUnlistedLeader: a router with one seed address finds the leader.
func TestUnlistedLeader(t *testing.T) {
	told, leads := listen(t), listen(t)
	var servers []*wire.Server
	for _, l := range []net.Listener{told, leads} {
		s := &wire.Server{Logger: slog.New(slog.DiscardHandler), Serve: func(r *wire.Request) {
			switch {
			case r.Kind == wire.KindWatch:
				r.Reply(&topology.Cluster{ID: 1, Rev: 1, Servers: []topology.Server{{ID: 2, Addr: leads.Addr().String(), Rev: 1}}}, nil, nil)
			case l == told:
				r.Refuse(&wire.Refusal{Code: wire.NotLeader, Leader: 2})
			default:
				r.Reply(&wire.Status{Leader: 2}, nil, nil)
			}
		}}
		go func() { _ = s.Listen(l) }()
		servers = append(servers, s)
	}
	c := New([]string{told.Addr().String()}, &wire.Dialer{})
	defer func() {
		c.Close()
		for _, s := range servers {
			s.Close()
		}
	}()
	if err := c.Refresh(t.Context()); err != nil {
		t.Fatal(err)
	}
	s := &wire.Status{}
	if err := c.CallLeader(t.Context(), wire.KindStatus, nil, s); err != nil || s.Leader != 2 {
		t.Errorf("%+v, %v", s, err)
	}
}
