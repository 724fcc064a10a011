package routing

import (
	"context"
	"errors"
	"log/slog"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/platform/sock/socktest"
	"gopherwood/internal/platform/test/virtualtime"
)

// fakeMasters are the servers 1 to 3 of file system 5, at the addresses "1" to "3".
type fakeMasters struct {
	*testing.T
	network socktest.SlowNetwork
	states  atomic.Value // a letter for each: answers, foreign, not ready or silent
	members atomic.Value // []uint16
	rev     atomic.Uint64
}

// withMasters runs a test with a router that was given the first address, and has fetched the topology from it.
func withMasters(t *testing.T, members []uint16, test func(*fakeMasters, *Router)) {
	virtualtime.Test(t, func(t *testing.T) {
		m := &fakeMasters{T: t}
		m.states.Store("aaa")
		m.members.Store(members)
		m.rev.Store(1)
		for i := range 3 {
			l, _ := m.network.Listen(strconv.Itoa(i + 1))
			s := &wire.Server{Logger: slog.New(slog.DiscardHandler), Serve: func(r *wire.Request) { m.serve(i, r) }}
			go s.Listen(l)
			defer s.Close()
			defer l.Close()
		}
		c := New([]string{"1"}, &wire.Dialer{Dial: m.network.Dial})
		defer c.Close()
		m.expect(c, "aaa", nil)
		test(m, c)
	})
}

func (m *fakeMasters) serve(i int, r *wire.Request) {
	switch m.states.Load().(string)[i] {
	case 'f':
		r.Refuse(wire.ErrForeign)
	case 'n':
		r.Refuse(wire.Refused(wire.NotReady, "starting"))
	case 'a':
		f := topology.Cluster{ID: 5, Rev: m.rev.Load(), Masters: m.members.Load().([]uint16)}
		for id := range uint16(3) {
			f.Servers = append(f.Servers, topology.Server{ID: id + 1, Addr: strconv.Itoa(int(id) + 1), Rev: 1})
		}
		r.Reply(&f, nil, nil)
	}
}

// expect refreshes the router while the servers are in some states.
func (m *fakeMasters) expect(c *Router, states string, want error) {
	m.Helper()
	m.states.Store(states)
	ctx, cancel := context.WithTimeout(m.Context(), 10*time.Second)
	defer cancel()
	if err := c.Refresh(ctx); !errors.Is(err, want) {
		m.Errorf("servers %s: got %v, want %v", states, err, want)
	}
}

func TestMastersAreLearned(t *testing.T) {
	withMasters(t, []uint16{1, 2}, func(m *fakeMasters, c *Router) {
		m.expect(c, "nna", context.DeadlineExceeded)
		m.members.Store([]uint16{3, 9}) // in the same revision; 9 has no address yet
		m.expect(c, "nan", nil)
		m.expect(c, "nna", nil)
		m.expect(c, "nan", context.DeadlineExceeded)
		m.expect(c, "ann", nil) // the given address stays

		m.members.Store([]uint16(nil)) // a server that has just started names none
		m.expect(c, "ann", nil)
		m.expect(c, "nna", nil)
	})
}

func TestLaggingServerDoesNotChangeTheMasters(t *testing.T) {
	withMasters(t, []uint16{1, 2}, func(m *fakeMasters, c *Router) {
		m.rev.Store(2)
		m.expect(c, "ann", nil)
		m.rev.Store(1)
		m.members.Store([]uint16{1})
		m.expect(c, "ann", nil)
		m.expect(c, "nan", nil)
	})
}

func TestTopologyOfAnotherFileSystemIsIgnored(t *testing.T) {
	withMasters(t, []uint16{1, 2}, func(m *fakeMasters, c *Router) {
		for rev := range uint64(3) {
			c.merge(topology.Cluster{ID: 6, Rev: rev, Masters: []uint16{3}})
		}
		if f, _ := c.Cluster(); f.ID != 5 {
			m.Errorf("the file system is %d", f.ID)
		}
		m.expect(c, "nan", nil)
	})
}

func TestReplacedOnlyIfAllMastersAreForeign(t *testing.T) {
	timeout := context.DeadlineExceeded
	withMasters(t, []uint16{1, 2, 3}, func(m *fakeMasters, c *Router) {
		m.expect(c, "ffa", nil)
		m.expect(c, "aff", nil)
		m.expect(c, "ffn", timeout)
		m.expect(c, "fsf", timeout)
		m.expect(c, "fff", ErrReplaced)
	})
	withMasters(t, []uint16{2, 3}, func(m *fakeMasters, c *Router) { // the given address is no member
		m.expect(c, "fnn", timeout)
		m.expect(c, "nff", ErrReplaced)
	})
}
