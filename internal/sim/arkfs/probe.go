package arkfs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/routing"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/sim/bubble"
)

// probe inspects the cluster at the protocol level, past the client's logic. Any goroutine may use it.
type probe struct {
	ctx    context.Context
	router *routing.Router
}

func newProbe(w *world) *probe {
	return &probe{w.ctx, routing.New(metadataAddresses(), &wire.Dialer{Dial: w.Net.Endpoint(bubble.ClientHost, nil).Dial})}
}

func (p *probe) lookup(path string) (namespace.Attr, error) {
	ctx, cancel := context.WithTimeout(p.ctx, commandTimeout)
	defer cancel()
	var a wire.QueryResult
	err := p.router.Call(ctx, wire.KindQuery, &wire.Query{Path: path, POSIX: true}, &a)
	if err == nil && a.Error != 0 {
		err = a.Error
	}
	return a.Attr, err
}

func (p *probe) topology() (*topology.Cluster, error) {
	ctx, cancel := context.WithTimeout(p.ctx, commandTimeout)
	defer cancel()
	var s wire.Status
	err := p.router.CallLeader(ctx, wire.KindStatus, nil, &s)
	return &s.Cluster, err
}

func chainOf(f *topology.Cluster, l namespace.Layout, index int) *topology.Chain {
	table := f.Tables[l.Table].Chains
	return &f.Chains[table[l.Chain(uint64(index), len(table))]]
}

// chunkReplica is what one disk has of a chunk.
type chunkReplica struct {
	target  topology.TargetID
	off     int    // in the file
	data    []byte // padded with zeros
	exists  bool
	corrupt bool
}

// String is for failures.
func (r chunkReplica) String() string {
	return fmt.Sprintf("the chunk at offset %d (chain %d, server %d)", r.off, r.target.Chain(), r.target.Slot().Server())
}

// readReplicas reads every replica that answers reads, of the first length bytes of a file, ordered by chunk.
func (p *probe) readReplicas(f *topology.Cluster, a namespace.Attr, length int) (all []chunkReplica, err error) {
	ctx, cancel := context.WithTimeout(p.ctx, commandTimeout)
	defer cancel()
	size := int(a.Layout.ChunkBytes)
	for off := 0; off < length; off += size {
		c := chainOf(f, a.Layout, off/size)
		if len(answering(c)) == 0 {
			return nil, fmt.Errorf("no replica answers: %s", describe(c))
		}
		for _, m := range answering(c) {
			r := chunkReplica{target: m.Target, off: off, data: make([]byte, min(size, length-off))}
			q := &wire.ReadRequest{Chain: c.ID, Version: c.Version, Chunk: wire.ChunkID(a.ID, uint32(off/size)), Bytes: len(r.data)}
			var shown wire.ReadResponse
			if _, err := p.router.Link(address(m.Target.Slot().Server())).Call(ctx, wire.KindRead, q, nil, &shown, r.data); err != nil {
				return nil, fmt.Errorf("read %v: %w", r, err)
			}
			if shown.Outcome != chain.OK && !shown.Lost {
				return nil, fmt.Errorf("read %v: outcome %v", r, shown.Outcome)
			}
			r.exists, r.corrupt = shown.Version != chain.Version{}, shown.Lost
			if shown.Overwritten { // only a fetch gives its data
				var got wire.FetchResponse
				fetch := &wire.FetchRequest{Target: m.Target, Chunk: q.Chunk, Version: shown.Version, Bytes: q.Bytes}
				link := p.router.Link(address(m.Target.Slot().Server()))
				if _, err := link.Call(ctx, wire.KindFetch, fetch, nil, &got, r.data); err != nil {
					return nil, fmt.Errorf("fetch %v: %w", r, err)
				}
				r.corrupt = !got.OK
			}
			all = append(all, r)
		}
	}
	return all, nil
}

// replicasOf is readReplicas, repeated while chains change. Any goroutine may call it.
func (op *operator) replicasOf(a namespace.Attr, length int) []chunkReplica {
	for end := time.Now().Add(convergeWithin); ; time.Sleep(bubble.StepEvery) {
		var all []chunkReplica
		f, err := op.probe.topology()
		if err == nil {
			all, err = op.probe.readReplicas(f, a, length)
		}
		if err == nil || time.Now().After(end) {
			op.Must(err, fmt.Sprint("read the replicas of inode ", a.ID))
			return all
		}
	}
}

// allServe requires all members to serve but the excused ones. It asks the replicas themselves, as the topology may not
// reflect a restart yet.
func (p *probe) allServe(f *topology.Cluster, excused func(topology.Member) bool) error {
	if len(f.Chains) == 0 {
		return errors.New("there are no chains")
	}
	for _, c := range f.Chains {
		if slices.ContainsFunc(c.Members, func(m topology.Member) bool { return m.State != topology.Serving && !excused(m) }) {
			return errors.New(describe(&c))
		}
	}
	var g errgroup.Group
	for table, t := range f.Tables {
		for i := range t.Chains {
			layout := namespace.Layout{Table: uint32(table), First: uint32(i), Stripe: 1, ChunkBytes: 1}
			g.Go(func() error {
				_, err := p.readReplicas(f, namespace.Attr{ID: namespace.Root, Layout: layout}, 1)
				return err
			})
		}
	}
	return g.Wait()
}
