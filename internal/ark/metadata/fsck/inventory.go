package fsck

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/concurrent"
)

// batch is the disks' inventory for a range of inodes.
type batch struct {
	to       namespace.Inode   // its end, which is lowered if there are too many chunks
	listed   []namespace.Inode // one for each replica of a chunk so far
	limit    int               // of those
	inodes   map[namespace.Inode]map[location]*chunk
	replicas map[uint32]int   // by chain: how many have listed their chunks
	servedAt map[uint32]int64 // by chain: see wire.Inventory
}

// location identifies a file's chunk on a chain.
type location struct{ chain, index uint32 }

// chunk is a chunk's replicas on one chain.
type chunk struct {
	replicas    []chain.Listed
	quarantined []displaced
}

type displaced struct {
	chain.Listed
	target topology.TargetID
}

// newest is the replica with the latest version, the longest of several; zero if there is none.
func (c *chunk) newest() (l chain.Listed) {
	for i, r := range c.replicas {
		if i == 0 || cmp.Or(r.Version.Compare(l.Version), cmp.Compare(r.Length, l.Length)) > 0 {
			l = r
		}
	}
	return l
}

// collect lists the serving replicas, or the sources of a promotion. Replicas that move meanwhile are listed on their
// new disks.
func (s *scan) collect(ctx context.Context, from, to namespace.Inode) (*batch, error) {
	b := &batch{to: to, inodes: make(map[namespace.Inode]map[location]*chunk), replicas: make(map[uint32]int), servedAt: make(map[uint32]int64)}
	b.limit = max(minListed, int(s.batchChunks())*(s.Topology.Settings().Copies+1))
	for asked := make(map[topology.TargetID]bool); ; {
		var g errgroup.Group
		g.SetLimit(s.listsAtOnce())
		before := len(asked)
		for _, c := range s.cluster.Cluster().Chains[:len(s.Topology.Chains)] {
			for _, m := range c.Members {
				wanted := (s.Sources == nil && m.Joining == 0) || s.Sources[c.ID] == m.Target
				if wanted && !asked[m.Target] && ctx.Err() == nil {
					asked[m.Target] = true
					g.Go(func() error {
						return s.listReplica(ctx, b, &wire.ListRequest{Target: m.Target, From: wire.ChunkPrefix(from), Verify: s.Verify})
					})
				}
			}
		}
		if err := cmp.Or(g.Wait(), ctx.Err()); err != nil || len(asked) == before {
			s.cut(b)
			return b, err
		}
	}
}

// listsAtOnce returns how many replicas are asked at a time: about one of each server, or of each disk that must read.
func (s *scan) listsAtOnce() int {
	n := len(s.Topology.Servers)
	if s.Verify {
		n = s.Topology.DiskCount()
	}
	return max(n, minListsAtOnce)
}

// cut drops what was listed before the end of a batch was lowered. The next batch lists it again.
func (s *scan) cut(b *batch) {
	total := &s.report.Summary
	for id, chunks := range b.inodes {
		if id < b.to {
			continue
		}
		for _, c := range chunks {
			for _, l := range c.replicas {
				total.Chunks, total.Bytes = total.Chunks-1, total.Bytes-l.Length
			}
			total.Quarantined -= int64(len(c.quarantined))
		}
		delete(b.inodes, id)
	}
}

// halve lowers the end of a batch that has too many chunks, as after a restore that has left many orphans. A file is
// not split. s.mu is held.
func (s *scan) halve(b *batch) {
	slices.Sort(b.listed)
	b.to = min(b.to, b.listed[len(b.listed)/2]+1)
	kept, _ := slices.BinarySearch(b.listed, b.to)
	b.listed, b.limit = b.listed[:kept], max(b.limit, kept+kept/2)
	s.cut(b)
}

// end returns the name at which the listing of a target is to end.
func (s *scan) end(b *batch) chain.ChunkID {
	s.mu.Lock()
	defer s.mu.Unlock()
	return wire.ChunkPrefix(b.to)
}

// listReplica adds one replica's inventory to a batch.
func (s *scan) listReplica(ctx context.Context, b *batch, q *wire.ListRequest) error {
	all, err := s.list(ctx, b, q)
	s.mu.Lock()
	defer s.mu.Unlock()
	t := q.Target
	_, member := s.cluster.Cluster().Chains[t.Chain()].Member(t)
	switch {
	case s.Sources == nil && !member: // it has moved, so what it has listed no longer matters
	case err == nil:
		s.report.Summary.Quarantined += b.add(t, all)
	case s.Sources != nil:
		return fmt.Errorf("server %d did not list chain %d, so nothing was promoted; try again: %w", t.Slot().Server(), t.Chain(), err)
	default:
		s.unchecked[t] = true
	}
	return nil
}

// add adds a target's chunks, and returns how many of them are quarantined.
func (b *batch) add(t topology.TargetID, all *wire.Inventory) (quarantined int64) {
	b.replicas[t.Chain()]++
	b.servedAt[t.Chain()] = all.ServedAt
	for _, l := range all.Chunks {
		if len(l.Chunk) != wire.ChunkIDBytes {
			continue
		}
		id, index := wire.SplitChunkID(l.Chunk)
		at := location{t.Chain(), index}
		if b.inodes[id] == nil {
			b.inodes[id] = make(map[location]*chunk)
		}
		if b.inodes[id][at] == nil {
			b.inodes[id][at] = &chunk{}
		}
		if c := b.inodes[id][at]; l.Quarantined != 0 {
			c.quarantined = append(c.quarantined, displaced{l, t})
			quarantined++
		} else {
			c.replicas = append(c.replicas, l)
		}
	}
	return quarantined
}

// list gets all pages of a target's inventory.
func (s *scan) list(ctx context.Context, b *batch, q *wire.ListRequest) (*wire.Inventory, error) {
	all := &wire.Inventory{}
	for q.From != "" {
		if q.To = s.end(b); q.From >= q.To {
			break
		}
		page, err := s.page(ctx, q)
		if err != nil {
			return nil, err
		}
		all.Chunks, all.ServedAt, q.From = append(all.Chunks, page.Chunks...), page.ServedAt, page.Next
		s.count(b, page)
	}
	return all, nil
}

var errNotServing = errors.New("the replica is not serving")

func (s *scan) page(ctx context.Context, q *wire.ListRequest) (page *wire.Inventory, err error) {
	for range listTries {
		if m, ok := s.cluster.Cluster().Chains[q.Target.Chain()].Member(q.Target); !ok || m.State != topology.Serving && s.Sources == nil {
			break
		}
		page = &wire.Inventory{}
		if _, err = s.call(ctx, q.Target, wire.KindList, q, nil, page, nil); err == nil && (page.Current || s.Sources != nil) {
			return page, nil
		}
		if !concurrent.Sleep(ctx, listPause) {
			return nil, ctx.Err()
		}
	}
	return nil, cmp.Or(err, errNotServing)
}

func (s *scan) count(b *batch, page *wire.Inventory) {
	s.mu.Lock()
	defer s.mu.Unlock()
	total := &s.report.Summary
	total.Repaired += int64(page.Repaired)
	for _, l := range page.Chunks {
		if l.Quarantined == 0 {
			total.Chunks++
			total.Bytes += l.Length
		}
		if len(l.Chunk) == wire.ChunkIDBytes {
			id, _ := wire.SplitChunkID(l.Chunk)
			b.listed = append(b.listed, id)
		}
	}
	if len(b.listed) > b.limit {
		s.halve(b)
	}
	if s.Progress != nil {
		s.Progress(*total)
	}
}
