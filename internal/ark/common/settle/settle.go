// Package settle reconciles a file's chunks with its metadata: it trims the chunks after a truncation, and measures
// them to recover the length after a writer has failed. See namespace.Contents.
//
// Any number of clients and the metadata leader may settle the same file at once, and stop at any point.
package settle

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// Backend is the running file system.
type Backend interface {
	// Cluster returns the last known topology.
	Cluster() topology.Cluster
	// Call sends a request to the server of a target; see wire.Link.Call.
	Call(ctx context.Context, t topology.TargetID, k wire.Kind, v any, data []byte, answer any, into []byte) (int, error)
	// Do executes a command on the metadata servers.
	Do(ctx context.Context, c *wire.Command) (*wire.Result, error)
}

// Step makes one attempt at the next step for an unsettled file, and returns the file's new attributes.
func Step(ctx context.Context, c Backend, a namespace.Attr) (namespace.Attr, error) {
	cmd := &wire.Command{Op: wire.OpFinishTruncate, Inode: a.ID, Truncations: a.Truncations}
	var m wire.TrimResponse
	var err error
	if a.TrimTo != 0 {
		m, err = send(ctx, c, &a, namespace.Range{Start: a.Length, End: a.TrimTo}, false)
	} else {
		cmd.Op, cmd.ID = wire.OpRecoverLength, a.Recover
		m, err = Measure(ctx, c, &a, namespace.Range{Start: a.Length, End: a.MaxLength()})
	}
	if err != nil {
		return a, err
	}
	cmd.Written, cmd.Time = coalesce(m.Written), m.Time // a later backup must not take the trims for newer writes
	d, err := c.Do(ctx, cmd)
	switch {
	case err != nil:
		return a, err
	case d.Error != 0 || len(d.Files) == 0:
		return a, cmp.Or(d.Error, namespace.Stale)
	}
	return d.Files[0], nil
}

// Measure returns, in order, a range for each chunk of a file that touches r, and perhaps for later ones. No trim up to
// a.Truncations will affect these chunks afterwards.
func Measure(ctx context.Context, c Backend, a *namespace.Attr, r namespace.Range) (wire.TrimResponse, error) {
	all, err := send(ctx, c, a, r, true)
	slices.SortFunc(all.Written, func(a, b namespace.Range) int { return cmp.Compare(a.Start, b.Start) })
	return all, err
}

// coalesce merges adjacent ranges. If there are too many for a command it keeps the last ones, which give the length.
func coalesce(ranges []namespace.Range) (all []namespace.Range) {
	for _, r := range ranges {
		if n := len(all); n > 0 && all[n-1].End == r.Start {
			all[n-1].End = r.End
		} else {
			all = append(all, r)
		}
	}
	return all[max(0, len(all)-wire.MaxRanges):]
}

// send sends a trim request to the head of each chain that stores part of r.
func send(ctx context.Context, c Backend, a *namespace.Attr, r namespace.Range, measure bool) (all wire.TrimResponse, err error) {
	f, size := c.Cluster(), int64(a.Layout.ChunkBytes)
	if int(a.Layout.Table) >= len(f.Tables) {
		return all, fmt.Errorf("chain table %d is not known yet", a.Layout.Table)
	}
	var g errgroup.Group
	var mu sync.Mutex
	g.SetLimit(maxParallelChains)
	table, first := f.Tables[a.Layout.Table].Chains, r.Start/size
	for i := first; i*size < r.End && i-first < int64(a.Layout.Stripe); i++ {
		chain := &f.Chains[table[a.Layout.Chain(uint64(i), len(table))]]
		g.Go(func() error {
			if !chain.Writable() {
				return fmt.Errorf("chain %d is not writable: see gopherwood ark status", chain.ID)
			}
			q := &wire.TrimRequest{FileSystem: f.ID, Chain: chain.ID, Inode: a.DataID(), ChunkBytes: size, Truncations: a.Truncations, Length: r.Start, Measure: measure}
			var m wire.TrimResponse
			_, err := c.Call(ctx, chain.Head(), wire.KindTrim, q, nil, &m, nil)
			mu.Lock()
			defer mu.Unlock()
			all.Written, all.Time = append(all.Written, m.Written...), max(all.Time, m.Time)
			return err
		})
	}
	err = g.Wait()
	return all, err
}
