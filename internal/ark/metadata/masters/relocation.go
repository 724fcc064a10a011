package masters

import (
	"context"
	"errors"
	"math"
	"slices"

	"gopherwood/internal/ark/common/routing"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/leader"
	"gopherwood/internal/ark/metadata/state"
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
type relocation struct {
	cfg     *Config
	state   *state.State
	members *members
}

// check refuses a topology whose addresses may be those of another cluster.
func (r relocation) check(f *topology.Cluster) error {
	if _, known := f.Server(r.cfg.Replica.ServerID); !known && r.members.r.Staleness() == math.MaxInt64 {
		return wire.Refused(wire.NotReady, "this metadata server has not caught up with a quorum yet")
	}
	if r.isPending(f) {
		return errRelocated
	}
	return nil
}

func (r relocation) isPending(f *topology.Cluster) bool {
	cfg := r.cfg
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
	if !slices.ContainsFunc(f.Servers, hasAddress) {
		return false
	}
	e := r.members.ensemble()
	return e != nil && r.state.IsRestored(*e)
}

func isMarked(s topology.Server) bool   { return s.Addr == forgetting }
func hasAddress(s topology.Server) bool { return s.Addr != "" }

// finish forgets all addresses, if that is pending. A new leader calls it before it serves.
func (r relocation) finish(ctx context.Context, l *leader.Leader) error {
	f := r.state.Cluster()
	if !r.isPending(&f) {
		return nil
	}
	r.cfg.Logger.Warn("the metadata servers were moved or copied: forgetting the recorded addresses until each " +
		"server registers again")
	marked := f.Servers[max(0, slices.IndexFunc(f.Servers, isMarked))].ID
	if err := r.record(ctx, l, marked, forgetting); err != nil {
		return err
	}
	for _, s := range f.Servers {
		if s.ID != marked && hasAddress(s) {
			if err := r.record(ctx, l, s.ID, ""); err != nil {
				return err
			}
		}
	}
	return r.record(ctx, l, marked, "")
}

// record changes a server's address, and nothing else.
func (r relocation) record(ctx context.Context, l *leader.Leader, id uint16, addr string) error {
	f := r.state.Cluster()
	was, _ := f.Server(id)
	s := topology.Server{ID: id, Addr: addr, Disks: was.Disks, Level: max(was.Level, f.Level)}
	_, err := l.Do(ctx, &wire.Command{Op: wire.OpRegisterServer, Server: &s})
	return err
}

// peers are links to the storage servers. They implement leader.Storage.
type peers struct {
	state      *state.State
	relocation relocation
	links      *routing.Router
}

func (m *Master) newPeers() *peers {
	return &peers{m.state, m.relocation, routing.New(nil, m.cfg.Dialer)}
}

// Call sends a request to the server of a target; see wire.Link.Call.
func (p *peers) Call(
	ctx context.Context, t topology.TargetID, k wire.Kind, v any, data []byte, answer any, into []byte,
) (int, error) {
	f := p.state.Cluster()
	s, ok := f.Server(t.Slot().Server())
	if !ok || p.relocation.isPending(&f) {
		return 0, errors.New("the chain is unavailable")
	}
	return p.links.Link(s.Addr).Call(ctx, k, v, data, answer, into)
}

// Link returns the link to an address.
func (p *peers) Link(addr string) *wire.Link { return p.links.Link(addr) }
