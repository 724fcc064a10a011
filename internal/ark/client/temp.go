package client

import (
	"context"
	"errors"
	"slices"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
)

// tempMode is the mode of preallocated unnamed files.
const tempMode = 0o644

// CreateTemp returns an unnamed file, which the caller must place or release. They are preallocated in growing batches.
func (c *Client) CreateTemp(ctx context.Context) (*File, error) {
	for fresh := false; ; {
		f, n := c.takeTemp()
		if f != nil && (fresh || !f.HasBetterChains()) {
			return f, nil
		}
		if f != nil {
			f.Release() // one of its chains has become less suitable since it was allocated
			continue
		}
		d, s, err := c.doInAnySession(ctx, &wire.Command{Op: wire.OpCreateTemp, Count: n, Mode: tempMode})
		if err != nil {
			return nil, err
		}
		fresh = true
		c.mu.Lock()
		s.temps, s.more = append(s.temps, d.Files...), min(2*n, maxTemps)
		c.mu.Unlock()
	}
}

// takeTemp returns a preallocated file, or else the number to allocate.
func (c *Client) takeTemp() (*File, int) {
	s, _ := c.currentSession()
	if s == nil {
		return nil, 1
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	n := len(s.temps)
	if n == 0 {
		return nil, max(s.more, 1)
	}
	a := s.temps[n-1]
	s.temps = s.temps[:n-1]
	return c.file(a, s, true), 0
}

// Place publishes an unnamed file, and closes it. cmd has its Path and Length, and may have attributes.
func (f *File) Place(ctx context.Context, cmd *wire.Command) error {
	if err := ctx.Err(); err != nil { // the cancellation may be why the input ended
		return err
	}
	s := f.writer.Load()
	if s == nil {
		return errors.New("the file is closed")
	}
	cmd.Op, cmd.Inode = wire.OpLinkTemp, f.id
	_, err := f.c.doInSession(ctx, s, cmd)
	if err == nil {
		f.writer.Store(nil)
	}
	return err
}

// IsTemp reports whether the file was made by Client.CreateTemp.
func (f *File) IsTemp() bool { return f.temp }

// HasBetterChains reports whether a new file would get more suitable chains than this one has.
func (f *File) HasBetterChains() bool {
	topo, l, worst := f.c.Cluster(), f.layout, topology.ChainFit
	for i := uint64(0); i < uint64(l.Stripe) && int(l.Table) < len(topo.Tables); i++ {
		t := topo.Tables[l.Table].Chains
		worst = min(worst, topo.FitnessOf(&topo.Chains[t[l.Chain(i, len(t))]]))
	}
	return worst < topology.ChainFit &&
		slices.ContainsFunc(topo.Chains, func(c topology.Chain) bool { return topo.FitnessOf(&c) > worst })
}
