package masters

import (
	"context"
	"errors"
	"fmt"

	"gopherwood/internal/ark/common/routing"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// peers are the leader's links to storage servers.
type peers struct {
	state      *State
	relocation relocation
	links      *routing.Router
}

func newPeers(m *Master) *peers {
	return &peers{m.state, relocation{m}, routing.New(nil, m.cfg.Dialer)}
}

func (p *peers) close() { p.links.Close() }

// Call sends a request to the server of a target; see wire.Link.Call.
func (p *peers) Call(ctx context.Context, t topology.TargetID, k wire.Kind, v any, data []byte, answer any, into []byte) (int, error) {
	f, _ := p.state.currentCluster()
	s, ok := f.Server(t.Slot().Server())
	if !ok || p.relocation.isPending(&f) {
		return 0, errors.New("the chain is unavailable")
	}
	return p.links.Link(s.Addr).Call(ctx, k, v, data, answer, into)
}

// Purge removes all chunks of the given files from a chain.
func (p *peers) Purge(ctx context.Context, chain uint32, files []namespace.Inode) error {
	f, _ := p.state.currentCluster()
	c, q := &f.Chains[chain], &wire.PurgeRequest{Chain: chain, Inodes: files, FileSystem: f.ID}
	if !c.Writable() {
		return fmt.Errorf("chain %d is not writable", chain)
	}
	ctx, cancel := context.WithTimeout(ctx, purgeTimeout)
	defer cancel()
	_, err := p.Call(ctx, c.Head(), wire.KindPurge, q, nil, nil, nil)
	return err
}
