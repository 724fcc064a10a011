package fsck

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"testing"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// crowded is a fake in which every inode number from 2 to last has one chunk, on chain 0.
type crowded struct {
	*fake
	last namespace.Inode
}

func (c crowded) Call(_ context.Context, t topology.TargetID, _ wire.Kind, v any, _ []byte, answer any, _ []byte) (int, error) {
	q, a := v.(*wire.ListRequest), answer.(*wire.Inventory)
	a.Current = true
	from, _ := wire.SplitChunkID((q.From + "\x00\x00\x00\x00")[:wire.ChunkIDBytes])
	page := 700 * int(t.Slot().Server()) // the replicas' pages end at different files
	for id := max(from, 2); t.Chain() == 0 && id <= c.last && wire.ChunkID(id, 0) < q.To; id++ {
		if len(a.Chunks) == page {
			a.Next = wire.ChunkID(id, 0)
			break
		}
		a.Chunks = append(a.Chunks, chain.Listed{Chunk: wire.ChunkID(id, 0), Length: chunkBytes})
	}
	return 0, nil
}

// TestBatchEndsEarly: every chunk is counted once, and a file beyond the lowered end is not taken for an orphan.
func TestBatchEndsEarly(t *testing.T) {
	const orphans = minListed/2 + 5000 // of two replicas each
	f := newFake(t)
	f.put("before", chunkBytes)
	namespace.RecoveryOf(f.Names).Skip(2 + orphans)
	c, batches := crowded{f, f.put("after", chunkBytes)}, 0
	r, err := Run(t.Context(), batchCounter{c, &batches}, f.View, Options{DeleteOrphans: true})
	if s := r.Summary; err != nil || s.Files != 2 || s.Affected != 0 || s.Deleted != orphans || s.Chunks != 2*(orphans+2) || s.Bytes != s.Chunks*chunkBytes {
		t.Fatalf("%+v, %v", s, err)
	}
	for i, id := range f.purged {
		if id != namespace.Inode(3+i) || id == c.last {
			t.Fatalf("purge %d is of inode %d", i, id)
		}
	}
	if batches < 2 {
		t.Errorf("%d batches", batches)
	}
}

// batchCounter counts the batches by their listings of one replica.
type batchCounter struct {
	crowded
	batches *int
}

func (p batchCounter) Call(ctx context.Context, t topology.TargetID, k wire.Kind, v any, data []byte, answer any, into []byte) (int, error) {
	if t == replicaOf(1, 1) { // it has one page
		*p.batches++
	}
	return p.crowded.Call(ctx, t, k, v, data, answer, into)
}

func TestMoreAffectedFilesThanAreKept(t *testing.T) {
	f := newFake(t)
	for i := range 5 {
		f.file(fmt.Sprint(9-i), minBatchChunks*chunkBytes) // a batch of its own, without chunks
	}
	r, err := run(t.Context(), f, f.View, Options{}, 2)
	var paths string
	for _, p := range r.Files {
		paths += p.Path
	}
	if s := r.Summary; err != nil || s.Affected != 5 || s.Damaged != 5 || paths != "/8/9/6/7/5" { // sorted within each lookup
		t.Errorf("%+v with %s, %v", s, paths, err)
	}
}

// failing is a fake whose database fails while the disks are listed.
type failing struct{ *fake }

func (f failing) Cluster() topology.Cluster {
	f.db.Fail(io.ErrClosedPipe)
	return f.Topology
}

// TestFailedDatabase: its files seem to be absent, so their chunks would pass for orphans.
func TestFailedDatabase(t *testing.T) {
	for _, when := range []string{"before", "during"} {
		f := newFake(t)
		f.put("file", 100, 0)
		f.store(f.put("quarantined", 100, 0), 0, chain.Listed{Quarantined: 1}, 1)
		namespace.RecoveryOf(f.Names).Skip(20)
		f.store(10, 0, chain.Listed{}, 1, 2)
		saved, err := f.Names.Saved(f.db.NewBatch())
		f.Names.Release()
		if f.Names = saved; err != nil {
			t.Fatal(err)
		}
		if when == "before" {
			f.db.Fail(io.ErrClosedPipe)
		}
		_, err = Run(t.Context(), failing{f}, f.View, Options{DeleteOrphans: true})
		if !errors.Is(err, io.ErrClosedPipe) || len(f.purged)+len(f.commands)+f.released+f.written > 0 {
			t.Errorf("failed %s the check: %v; purged %v, released %d, %d commands", when, err, f.purged, f.released, len(f.commands))
		}
	}
}

// counting is a fake with many chains, on each of which every inode from 2 to last has a chunk.
type counting struct {
	*fake
	last             namespace.Inode
	requests, listed atomic.Int64
}

func (c *counting) Call(
	_ context.Context, t topology.TargetID, _ wire.Kind, v any, _ []byte, answer any, _ []byte,
) (int, error) {
	q, a := v.(*wire.ListRequest), answer.(*wire.Inventory)
	from, _ := wire.SplitChunkID(q.From + "\x00\x00\x00\x00")
	for id := max(from, 2); id <= c.last && wire.ChunkID(id, 0) < q.To; id++ {
		a.Chunks = append(a.Chunks, chain.Listed{Chunk: wire.ChunkID(id, t.Chain()), Length: chunkBytes})
	}
	a.Current = true
	c.requests.Add(1)
	c.listed.Add(int64(len(a.Chunks)))
	return 0, nil
}

func withChains(t *testing.T, n uint32) *counting {
	c := &counting{fake: newFake(t)}
	for id := uint32(chains); id < n; id++ {
		members := []topology.Member{{Target: replicaOf(id, 1)}, {Target: replicaOf(id, 2)}}
		c.Topology.Chains = append(c.Topology.Chains, topology.Chain{ID: id, Members: members})
	}
	return c
}

func TestRequestsDoNotGrowWithDataTimesChains(t *testing.T) {
	const files, chunks = 200, 2000
	for _, n := range []uint32{1000, 4000} {
		c := withChains(t, n)
		for i := range files {
			c.file(fmt.Sprint(i), chunks*chunkBytes)
			sparse := c.file(fmt.Sprint("sparse", i), 0)
			if err := (namespace.Contents{Tree: c.Names}).Truncate(sparse, 1e9*chunkBytes, 0, 0); err != nil {
				t.Fatal(err)
			}
		}
		_, err := Run(t.Context(), c, c.View, Options{})
		if most := 2 * (files*chunks/chunksPerChain + 2*int64(n)); err != nil || c.requests.Load() > most {
			t.Errorf("%d chains: %d requests, want at most %d; %v", n, c.requests.Load(), most, err)
		}
	}
}

func TestManyOrphansAreNotListedAgainAndAgain(t *testing.T) {
	const n, orphans = 100, 2 * minListed / (2 * 100)
	c := withChains(t, n)
	namespace.RecoveryOf(c.Names).Skip(1 + orphans)
	c.last = 1 + orphans
	r, err := Run(t.Context(), c, c.View, Options{})
	if err != nil || r.Summary.OrphanChunks != n*orphans || c.listed.Load() > 3*r.Summary.Chunks {
		t.Errorf("%d chunks were listed for %+v, %v", c.listed.Load(), r.Summary, err)
	}
}
