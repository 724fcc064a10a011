package masters

import (
	"math"
	"slices"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
)

// The metadata holds the addresses of all servers, so a copy of it leads to the original's: its clients would write to
// the original's disks, and its leader would delete chunks there. Metadata servers that find themselves elsewhere than
// the metadata says therefore forget every address before they use or hand out any. Each server then registers its own.
//
// That takes one registration per server. The first one leaves a mark in the place of an
// address, and the last one removes it, so that no server takes a half-finished list for a clean one.

// forgetting is that mark.
const forgetting = "?"

var errRelocated = wire.Refused(wire.NotReady,
	"this metadata server has a new address, and is waiting for a quorum to record it")

// relocation tells whether the addresses in the metadata are this cluster's.
type relocation struct{ m *Master }

// check refuses a topology whose addresses may be those of another cluster.
func (r relocation) check(f *topology.Cluster) error {
	if _, known := f.Server(r.m.cfg.Replica.ServerID); !known && r.m.r.Staleness() == math.MaxInt64 {
		return wire.Refused(wire.NotReady, "this metadata server has not caught up with a quorum yet")
	}
	if r.isPending(f) {
		return errRelocated
	}
	return nil
}

func (r relocation) isPending(f *topology.Cluster) bool {
	cfg := &r.m.cfg
	if slices.ContainsFunc(f.Servers, isMarked) {
		return true
	}
	inPlace := 0
	for id, addr := range cfg.Masters {
		if s, _ := f.Server(id); s.Addr == addr {
			inPlace++
		}
	}
	if cfg.Addr == "" || inPlace > len(cfg.Masters)/2 {
		return false
	}
	if own, known := f.Server(cfg.Replica.ServerID); known {
		return hasAddress(own) && own.Addr != cfg.Addr
	}
	return slices.ContainsFunc(f.Servers, hasAddress) && r.isRestored()
}

func (r relocation) isRestored() bool {
	e, s := r.m.ensemble(), r.m.state
	s.mu.RLock()
	defer s.mu.RUnlock()
	return e != nil && e.restored(&s.value)
}

func isMarked(s topology.Server) bool   { return s.Addr == forgetting }
func hasAddress(s topology.Server) bool { return s.Addr != "" }

// finish forgets all addresses, if that is pending. A new leader calls it before it serves.
func (r relocation) finish(l *leader) error {
	f, _ := r.m.state.currentCluster()
	if !r.isPending(&f) {
		return nil
	}
	r.m.cfg.Logger.Warn("the metadata servers were moved or copied: forgetting the recorded addresses until each " +
		"server registers again")
	marked := f.Servers[max(0, slices.IndexFunc(f.Servers, isMarked))].ID
	if err := r.record(l, marked, forgetting); err != nil {
		return err
	}
	for _, s := range f.Servers {
		if s.ID != marked && hasAddress(s) {
			if err := r.record(l, s.ID, ""); err != nil {
				return err
			}
		}
	}
	return r.record(l, marked, "")
}

// record changes a server's address, and nothing else.
func (r relocation) record(l *leader, id uint16, addr string) error {
	f, _ := r.m.state.currentCluster()
	was, _ := f.Server(id)
	s := topology.Server{ID: id, Addr: addr, Disks: was.Disks, Level: max(was.Level, f.Level)}
	_, err := l.call(l.term.Context(), &wire.Command{Op: wire.OpRegisterServer, Server: &s})
	return err
}
