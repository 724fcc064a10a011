package fsck

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"testing"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/database/databasetest"
	"gopherwood/internal/ark/common/kv"
	"gopherwood/internal/ark/common/sum"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

const chunkBytes, chains = 100, 3

// fake is a cluster whose chains have two replicas, and list two chunks on a page.
type fake struct {
	*testing.T
	View
	db                kv.DB
	disks             map[topology.TargetID][]chain.Listed
	commands          []*wire.Command
	purged            []namespace.Inode
	released, written int
	servedAt          int64 // of every replica
}

func replicaOf(chain uint32, server uint16) topology.TargetID {
	return topology.TargetOf(chain, topology.SlotOf(server, 0))
}

func newFake(t *testing.T) *fake {
	db := databasetest.Open(t)
	f := &fake{T: t, db: db, View: View{Names: namespace.Open(db), ChunkBytes: chunkBytes}, disks: make(map[topology.TargetID][]chain.Listed)}
	t.Cleanup(func() { f.Names.Release() })
	f.Topology.Tables = []topology.Table{{Chains: []uint32{0, 1, 2}}}
	for c := range uint32(chains) {
		f.Topology.Chains = append(f.Topology.Chains, topology.Chain{ID: c, Members: []topology.Member{{Target: replicaOf(c, 1)}, {Target: replicaOf(c, 2)}}})
	}
	return f
}

// file adds a file without ranges on record, and whole chunks of it.
func (f *fake) file(name string, length int64, chunks ...uint32) namespace.Inode {
	a, err := f.Names.Make(0, namespace.Root, name, namespace.Attr{Layout: namespace.Layout{ChunkBytes: chunkBytes, Stripe: chains}})
	if err == nil {
		_, err = f.Names.Extend(0, a.ID, length, 0)
	}
	if err != nil {
		f.Fatal(err)
	}
	for _, index := range chunks {
		f.store(a.ID, index, chain.Listed{}, 1, 2)
	}
	return a.ID
}

// put is file for one that was written in full.
func (f *fake) put(name string, length int64, chunks ...uint32) namespace.Inode {
	id := f.file(name, length, chunks...)
	namespace.WrittenOf(f.Names).Add(id, namespace.Range{End: length})
	namespace.RecoveryOf(f.Names).Seal(id, true)
	return id
}

func (f *fake) store(id namespace.Inode, index uint32, l chain.Listed, servers ...uint16) {
	l.Chunk, l.Length, l.Version.Chain = wire.ChunkID(id, index), cmp.Or(l.Length, chunkBytes), 1
	for _, s := range servers {
		t := replicaOf(index%chains, s)
		f.disks[t] = append(f.disks[t], l)
	}
}

func (f *fake) Call(_ context.Context, t topology.TargetID, _ wire.Kind, v any, _ []byte, answer any, into []byte) (int, error) {
	switch q := v.(type) {
	case *wire.ListRequest:
		a := answer.(*wire.Inventory)
		a.Current, a.Chunks = true, slices.DeleteFunc(slices.Clone(f.disks[t]), func(l chain.Listed) bool { return l.Chunk < q.From || l.Chunk >= q.To })
		if a.ServedAt = f.servedAt; len(a.Chunks) > 2 && a.Chunks[1].Chunk != a.Chunks[2].Chunk {
			a.Chunks, a.Next = a.Chunks[:2], a.Chunks[2].Chunk
		}
	case *wire.FetchRequest:
		*answer.(*wire.FetchResponse) = wire.FetchResponse{OK: true, Sum: sum.Of(into)}
	case *wire.WriteRequest:
		f.written++
	case *wire.ReleaseRequest:
		f.released += len(q.Chunks)
	}
	return len(into), nil
}

func (f *fake) Purge(_ context.Context, _ uint32, files []namespace.Inode) error {
	f.purged = append(f.purged, files...)
	return nil
}

func (f *fake) Do(_ context.Context, c *wire.Command) (*wire.Result, error) {
	f.commands = append(f.commands, c)
	return &wire.Result{}, nil
}

func (f *fake) Cluster() topology.Cluster          { return f.Topology }
func (f *fake) Named(namespace.Inode, uint64) bool { return true }

// run checks, and compares the problems of files.
func (f *fake) run(o Options, want ...string) wire.CheckReport {
	f.Helper()
	f.commands, f.purged, f.released, f.written = nil, nil, 0, 0
	r, err := Run(f.Context(), f, f.View, o)
	var got []string
	for _, p := range r.Files {
		got = append(got, fmt.Sprint(p.Path, " ", p.Problem, " ", p.Offset))
	}
	if err != nil || !slices.Equal(got, want) {
		f.Errorf("%q, %v; want %q", got, err, want)
	}
	return r
}

func TestProblems(t *testing.T) {
	f := newFake(t)
	f.put("empty", 0)
	f.put("healthy", 400, 0, 1, 2, 3)
	sparse := f.file("sparse", (minBatchChunks+2)*chunkBytes, minBatchChunks+1) // the next file is in another batch
	f.put("gap", 300, 0, 2)
	f.store(f.put("short", 100), 0, chain.Listed{Length: 99}, 1, 2)
	f.store(f.put("corrupt", 200, 0), 1, chain.Listed{Corrupt: true}, 1, 2)
	degraded := f.put("degraded", 100)
	f.store(degraded, 0, chain.Listed{Corrupt: true}, 1)
	f.store(degraded, 0, chain.Listed{}, 2)
	f.file("unrecorded", 100)
	r := f.run(Options{}, "/corrupt corrupt 100", "/degraded degraded 0", "/gap missing 100", "/short missing 0", "/unrecorded missing 0")
	if r.Summary.Files != 8 || r.Summary.Damaged != 4 || r.Summary.OrphanChunks != 0 {
		t.Errorf("%+v", r.Summary)
	}
	last := namespace.Range{Start: (minBatchChunks + 1) * chunkBytes, End: (minBatchChunks + 2) * chunkBytes}
	want := []wire.FileRange{{Inode: sparse, Range: last}}
	if len(f.commands) != 1 || !slices.Equal(f.commands[0].Files, want) {
		t.Errorf("recorded: %+v", f.commands)
	}
}

func TestPromotionLists(t *testing.T) {
	f := newFake(t)
	f.put("elsewhere", 100, 0)
	f.put("old", 200, 0, 1)
	f.put("new", 200, 0)
	f.file("edited", 200, 0, 1)
	legacy := f.file("legacy", 200, 0)
	for i := range 2 {
		f.Topology.Chains[1].Members[i].State = topology.Out
	}
	f.run(Options{}, "/edited unavailable 100", "/legacy unavailable 100", "/new unavailable 100", "/old unavailable 100")
	o := Options{Sources: map[uint32]topology.TargetID{1: replicaOf(1, 2)}}
	want := []string{"/edited outdated 100", "/legacy missing 100", "/new missing 100"}
	if f.run(o, want...); len(f.commands) != 0 {
		t.Errorf("a dry run changes something: %+v", f.commands[0])
	}
	o.Apply = true
	if f.run(o, want...); len(f.commands) != 1 || f.commands[0].Files[0].Inode != legacy {
		t.Errorf("what the file lacks would read as a hole: %+v", f.commands)
	}
}

// Failovers move the time of chunks ahead of that of files. A file that seems to be older than the promoted replica by less than
// that may have been edited while the replica was away.
func TestPromotionAllowsForTheClocksLead(t *testing.T) {
	const leadMs = 40_000
	for lead, want := range map[int64][]string{0: nil, leadMs: {"/edited outdated 100"}} {
		f := newFake(t)
		id := f.file("edited", 200, 0, 1)
		a, err := f.Names.Stat(id)
		if err != nil {
			t.Fatal(err)
		}
		f.MaxLeadMs, f.servedAt = lead, (a.Changed+leadMs)*1000
		for i := range 2 {
			f.Topology.Chains[1].Members[i].State = topology.Out
		}
		f.run(Options{Sources: map[uint32]topology.TargetID{1: replicaOf(1, 2)}}, want...)
	}
}

// Acknowledged writes may lie beyond the recorded length, while their writer has not synced or has died.
func TestPromotionListsUnreportedWrites(t *testing.T) {
	const session = 7
	f := newFake(t)
	f.file("closed", 0)
	for _, name := range []string{"open", "abandoned"} {
		id := f.file(name, 0)
		if _, err := f.Names.Open(session, id); err != nil {
			t.Fatal(err)
		}
		if name == "abandoned" {
			namespace.Contents{Tree: f.Names}.Abandon(session, id)
			if err := f.Names.Close(session, id); err != nil {
				t.Fatal(err)
			}
		}
	}
	for i := range 2 {
		f.Topology.Chains[1].Members[i].State = topology.Out
	}
	f.servedAt = math.MaxInt64 // the replica served after the files' last recorded change
	f.run(Options{})
	f.run(Options{Sources: map[uint32]topology.TargetID{1: replicaOf(1, 2)}}, "/abandoned outdated 100", "/open outdated 100")
	f.run(Options{Sources: map[uint32]topology.TargetID{1: 0}}, "/abandoned unavailable 100", "/open unavailable 100")
	all := map[uint32]topology.TargetID{0: replicaOf(0, 2), 1: replicaOf(1, 2), 2: replicaOf(2, 2)}
	for _, p := range f.run(Options{Sources: all}, "/abandoned outdated 0", "/open outdated 0").Files {
		if p.Chunks != 1 {
			t.Errorf("chunks that may not exist are counted: %+v", p)
		}
	}
}

func TestOrphans(t *testing.T) {
	f := newFake(t)
	namespace.RecoveryOf(f.Names).Skip(20)
	f.store(10, 4, chain.Listed{At: 5, Length: 30}, 1, 2)
	for server := range uint16(2) { // a truncation has emptied it
		f.disks[replicaOf(2, server+1)] = []chain.Listed{{Chunk: wire.ChunkID(10, 5), At: 5}}
	}
	f.store(11, 0, chain.Listed{At: 9}, 1, 2)
	f.store(21, 0, chain.Listed{}, 1, 2) // of a file that is newer than the view
	if r := f.run(Options{}); len(r.Orphans) != 2 || r.Summary.OrphanBytes != 130 || f.purged != nil {
		t.Errorf("%+v, purged %v", r, f.purged)
	}
	if f.run(Options{ExpiredBefore: 7}); !slices.Equal(f.purged, []namespace.Inode{10, 10}) {
		t.Errorf("expired: %v", f.purged)
	}
	if f.run(Options{DeleteOrphans: true}); len(f.purged) != 3 {
		t.Errorf("deleted: %v", f.purged)
	}
	f.run(Options{Salvage: true})
	if a := f.commands[0].Orphans[0]; a.Length != 430 || a.Layout.Chain(4, chains) != 1 || f.purged != nil {
		t.Errorf("salvaged: %+v", a)
	}
}

func TestQuarantined(t *testing.T) {
	f := newFake(t)
	newer := chain.Listed{Quarantined: 1, Version: chain.Version{Seq: 9}}
	f.store(f.put("immutable", 100), 0, newer, 1)
	f.store(f.file("edited", 100, 0), 0, newer, 1)
	namespace.RecoveryOf(f.Names).Skip(20)
	f.store(10, 0, newer, 1) // of a deleted file
	if f.run(Options{}, "/edited outdated 0"); f.written != 1 || f.released != 2 {
		t.Errorf("%d put back, %d released", f.written, f.released)
	}
	f.Topology.Epoch = 1 // after a restore, the metadata may not know what happened to these files
	if f.run(Options{}, "/edited outdated 0", "/immutable missing 0"); f.written != 0 || f.released != 0 {
		t.Errorf("after a restore: %d put back, %d released", f.written, f.released)
	}
	if f.run(Options{Salvage: true}); f.written != 3 || f.commands[len(f.commands)-1].Orphans[0].ID != 10 {
		t.Errorf("%d salvaged", f.written)
	}
}
