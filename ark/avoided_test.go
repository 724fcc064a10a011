package ark_test

import (
	"context"
	"net"
	"slices"
	"testing"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/server"
)

// A chain's last replica is never excluded, so the chain stays writable although nobody can reach it.
func TestNewFilesLeaveAnUnreachableServer(t *testing.T) {
	oneCopy := func(cfg *server.Config) {
		dial := cfg.Env.Dial
		cfg.Copies = 1
		cfg.Env.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			conn, err := dial(ctx, addr)
			if err != nil { // as package net reports it
				return nil, &net.OpError{Op: "dial", Err: err}
			}
			return conn, nil
		}
	}
	inMemoryWith(t, 3, oneCopy, func(_ *testing.T, m *memoryCluster) {
		var tp tap
		c, data := m.tapped(&tp), some(1, 8*smallChunk)
		for range 4 { // which leaves some files preallocated
			m.must(c.WriteFile(m.ctx, "/before", data))
		}
		tp.silent.Store(m.Configs[2].Addr, true)
		m.down.Store(m.Configs[2].Addr, true)
		m.must(c.WriteFile(m.ctx, "/during", data))
		awaitStatus(m, c, "the server is avoided", func(s *ark.Status) bool {
			return slices.ContainsFunc(s.Faults, func(f ark.Fault) bool { return f.Server == 3 })
		})
		began := time.Now()
		m.must(c.WriteFile(m.ctx, "/after", data))
		if took := time.Since(began); took > time.Second {
			m.Errorf("a later file has waited for %v of virtual time", took)
		}
		before, _ := m.ask(wire.Query{Path: "/before"})
		for _, name := range []string{"/during", "/after"} {
			if a, _ := m.ask(wire.Query{Path: name}); a.Layout.Stripe >= before.Layout.Stripe {
				m.Errorf("%s has the layout %+v", name, a.Layout)
			}
			m.has(c, name, data)
		}
	})
}
