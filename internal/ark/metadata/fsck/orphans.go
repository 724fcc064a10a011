package fsck

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// orphans reports, deletes or adopts the chunks that are left in a batch when its files have been checked.
func (s *scan) orphans(ctx context.Context, b *batch) error {
	purge, total := make(map[uint32][]namespace.Inode), &s.report.Summary
	var adopt []namespace.Attr
	for _, id := range slices.Sorted(maps.Keys(b.inodes)) {
		chunks := b.inodes[id]
		if s.inEpoch(id) || s.DeleteOrphans { // the file was deleted while that replica was down
			s.discard(chunks)
		} else if err := s.reinstate(ctx, chunks); err != nil {
			return err
		} else {
			s.listDisplaced(id, chunks)
		}
		maps.DeleteFunc(chunks, func(_ location, c *chunk) bool { return len(c.replicas) == 0 })
		o, chains := wire.Orphan{Inode: id, Chunks: int64(len(chunks))}, make(map[uint32]bool)
		for at, c := range chunks {
			l := c.newest()
			o.Bytes, o.At, chains[at.chain] = o.Bytes+l.Length, max(o.At, l.At), true
		}
		if o.Chunks == 0 {
			continue
		}
		if s.Salvage {
			if len(b.replicas) < len(s.Topology.Chains) {
				return errors.New("some chains are unavailable, so salvaged files could be incomplete: start their servers, or see gopherwood ark promote")
			}
			if a, ok := s.rebuild(o, chunks); ok {
				adopt, total.Salvaged = append(adopt, a), total.Salvaged+o.Chunks
				continue
			}
		}
		if s.DeleteOrphans || o.At < s.ExpiredBefore {
			for c := range chains {
				purge[c] = append(purge[c], id)
			}
			total.Deleted += o.Chunks
			continue
		}
		total.OrphanChunks, total.OrphanBytes = total.OrphanChunks+o.Chunks, total.OrphanBytes+o.Bytes
		if len(s.report.Orphans) < maxListed {
			s.report.Orphans = append(s.report.Orphans, o)
		}
	}
	return s.dispose(ctx, adopt, purge)
}

// listDisplaced lists an orphan whose chunks are all in quarantine. They may be the last copy of a file.
func (s *scan) listDisplaced(id namespace.Inode, chunks map[location]*chunk) {
	o := wire.Orphan{Inode: id}
	for _, c := range chunks {
		if len(c.replicas) > 0 {
			return // it is listed with those
		}
		if q, ok := c.best(); ok {
			o.Chunks, o.Bytes, o.At = o.Chunks+1, o.Bytes+q.Length, max(o.At, q.At)
		}
	}
	if o.Chunks > 0 && len(s.report.Orphans) < maxListed {
		s.report.Orphans = append(s.report.Orphans, o)
	}
}

// reinstate puts the quarantined chunks of an orphan back into their chains, if it is to be salvaged.
func (s *scan) reinstate(ctx context.Context, chunks map[location]*chunk) error {
	for at, c := range chunks {
		if q, ok := c.best(); ok && s.Salvage && len(c.replicas) == 0 {
			if err := s.putBack(ctx, q, chain.Version{}); err != nil {
				return fmt.Errorf("salvage a chunk on chain %d: %w; run the command again", at.chain, err)
			}
			c.replicas = []chain.Listed{q.Listed}
			s.discardVersion(c, q.Version)
		}
	}
	return nil
}

func (s *scan) dispose(ctx context.Context, adopt []namespace.Attr, purge map[uint32][]namespace.Inode) (err error) {
	for some := range slices.Chunk(adopt, inodesAtOnce) {
		if _, err := s.cluster.Do(ctx, &wire.Command{Op: wire.OpAdoptOrphans, Orphans: some}); err != nil {
			return fmt.Errorf("salvage orphaned chunks: %w", err)
		}
	}
	for c, ids := range purge {
		for some := range slices.Chunk(ids, inodesAtOnce) {
			if failed := s.cluster.Purge(ctx, c, some); failed != nil {
				err = fmt.Errorf("not all orphaned chunks were deleted: %w", failed)
			}
		}
	}
	return err
}

// rebuild finds the length of an orphaned file, and the widest layout that has its chunks where they are.
func (s *scan) rebuild(o wire.Orphan, chunks map[location]*chunk) (namespace.Attr, bool) {
	a := namespace.Attr{ID: o.Inode, Modified: o.At / 1000}
	places := slices.Collect(maps.Keys(chunks))
	for at, c := range chunks {
		if n := max(c.newest().Length, c.newest().Pending); n > 0 { // a truncation leaves empty chunks
			a.Length = max(a.Length, int64(at.index)*int64(s.ChunkBytes)+n)
		}
	}
	for table, t := range slices.Backward(s.Topology.Tables) {
		n, position := len(t.Chains), slices.Index(t.Chains, places[0].chain)
		for stripe := uint32(min(n, namespace.MaxStripe)); position >= 0 && stripe > 0; stripe-- {
			first := (position + n - int(places[0].index%stripe)) % n
			a.Layout = namespace.Layout{Table: uint32(table), ChunkBytes: s.ChunkBytes, First: uint32(first), Stripe: stripe}
			if !slices.ContainsFunc(places, func(at location) bool { return t.Chains[a.Layout.Chain(uint64(at.index), n)] != at.chain }) {
				return a, true
			}
		}
	}
	return a, false
}
