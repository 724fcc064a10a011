package chunkstore

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/codec/codectest"
	"gopherwood/internal/ark/common/kv"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
)

// table1 has the changes of a table, one per line, and the resulting snapshot, in format 1.
const table1 = "testdata/table-1"

// sampleChanges returns a table's history with all kinds of changes and all fields.
func sampleChanges() []*change {
	const (
		target = 0x100000100 // of chain 0, on disk 0 of server 1
		a, b   = chain.ChunkID("\x00\x00\x00\x00\x00\x00\x00\x07\x00\x00\x00\x00"), chain.ChunkID("\x00\x00\x00\x00\x00\x00\x00\x07\x00\x00\x00\x01")
	)
	version := func(seq uint64) chain.Version { return chain.Version{Chain: 1, Seq: seq} }
	record := func(seq uint64) chain.Record {
		return chain.Record{Version: version(seq), At: 1000, Applied: []chain.AppliedRequest{{Client: 65536, Seq: seq, At: 1000}}}
	}
	removed := chain.Record{Version: version(4), Removed: true, At: 2000, Since: 900}
	return []*change{
		{Kind: begin},
		{Kind: keep, Target: target, Chunk: a, Item: &item{Record: record(2), Length: 2, Place: placeOf(0, 5), Sums: []uint32{7}}, Small: []byte("hi")},
		{Kind: commit, Target: target, Chunk: a, Version: version(2)},
		{Kind: keep, Target: target, Chunk: b, Item: &item{Record: record(3), Length: 70_000, Place: placeOf(5, 1), Sums: []uint32{8, 1 << 31}}},
		{Kind: drop, Target: target, Chunk: b},
		{Kind: keep, Target: target, Chunk: b, Item: &item{Record: removed}},
		{Kind: keep, Target: target + 1, Chunk: a, Item: &item{Record: record(5), Length: 9000, Place: placeOf(2, 0), Sums: []uint32{9}}},
		{Kind: commit, Target: target + 1, Chunk: a, Version: version(5)},
		{Kind: lose, Target: target + 1, Chunk: a, Version: version(5)},
		{Kind: keep, Target: target + 1, Chunk: b, Item: &item{Record: record(6), Lost: true}},
		{Kind: remove, Target: target + 1, Chunk: b},
		{Kind: settle, Target: target, Since: 900},
	}
}

// machineOf is a table that has been read from a log.
func machineOf(t *testing.T) machine {
	_, m := unopenedDisk(t)
	return m
}

// unopenedDisk is a disk that is about to replay its log, and its table.
func unopenedDisk(t *testing.T) (*Disk, machine) {
	b, err := openBlocks(vfstest.NewMem(1), "/b", nil)
	if err != nil {
		t.Fatal(err)
	}
	silent := slog.New(slog.DiscardHandler)
	d := newDisk(Config{Dir: "/d", FS: vfstest.NewMem(1), Logger: silent, Progress: silent, CachedRows: 1})
	m := machine{d.table}
	if _, err := m.Open(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.db.Close() })
	d.blocks = b
	return d, m
}

func replayAll(m machine, changes ...*change) {
	for _, c := range changes {
		m.Apply(replica.Command{Data: codec.Append(nil, c)})
	}
}

// recordsOf saves a table, and returns the records of its database: a key and a value in each line.
func recordsOf(t *testing.T, m machine) string {
	t.Helper()
	if err := errors.Join(m.Commit([]byte("mark")), m.save(t.Context())); err != nil {
		t.Fatal(err)
	}
	var b strings.Builder
	for key, value := range m.db.Scan(kv.Range{From: []byte{0}, To: []byte{0xff}}) {
		fmt.Fprintf(&b, "%x:%x\n", key, value)
	}
	return b.String()
}

// snapshotOf saves a table, and returns what its database has as a snapshot of the disk formats below 5.
func snapshotOf(t *testing.T, m machine) []byte {
	t.Helper()
	if m.mark == nil { // no log has committed anything
		recordsOf(t, m)
	}
	var saved savedHeader
	value, _ := m.db.Get([]byte{headerTable})
	if err := codec.Decode(value, &saved); err != nil {
		t.Fatal(err)
	}
	from := saved.Table
	h := snapshotHeader{Lives: from.Lives}
	for _, id := range slices.Sorted(maps.Keys(from.Since)) {
		h.Since = append(h.Since, since{id, from.Since[id]})
	}
	if from.Upgraded {
		h.Upgraded, h.Mark, h.Witnessed, h.History = true, from.Mark, from.Witnessed, map[topology.TargetID]history{}
		for id, one := range from.History {
			one.Rows, one.Corrupt, one.Quarantined, one.Usage = 0, 0, 0, Usage{}
			h.History[id] = one
		}
	}
	b := codec.Append(nil, h)
	for key, value := range m.db.Scan(kv.Prefix([]byte{rowsTable})) {
		s := m.decodeRow(keyOf(key), value)
		s.Shared, s.Verified = false, verified{}
		b = codec.Append(b, s)
	}
	return b
}

// TestFormat: format 1 is read and written exactly as recorded. A different encoding needs another file in testdata and
// another number in disk.json, and this one must stay readable. docs/format/ark-disk.md describes it.
func TestFormat(t *testing.T) {
	m := machineOf(t)
	var b strings.Builder
	for _, c := range sampleChanges() {
		record := codec.Append(nil, c)
		m.Apply(replica.Command{Data: record})
		fmt.Fprintf(&b, "%x\n", record)
	}
	fmt.Fprintf(&b, "%x\n", snapshotOf(t, m))
	lines := codectest.Lines(t, table1, b.String())
	last := len(lines) - 1
	old, restored := machineOf(t), machineOf(t)
	for i, line := range lines {
		data, err := hex.DecodeString(line)
		if err != nil {
			t.Fatal(err)
		}
		if i < last {
			old.Apply(replica.Command{Data: data})
		} else if err := restored.Restore(bytes.NewReader(data)); err != nil {
			t.Fatal(err)
		}
	}
	if got, want := snapshotOf(t, restored), snapshotOf(t, old); !bytes.Equal(got, want) {
		t.Errorf("the snapshot has\n%x\nand the changes come to\n%x", got, want)
	}
	if old.durable.Lives != 1 || len(slices.Collect(old.rowsIn(allKeys))) != 3 || old.images.small.bytes != 2 || restored.images.small.bytes != 2 {
		t.Errorf("%d lives, %d chunks, %d and %d small bytes", old.durable.Lives, len(slices.Collect(old.rowsIn(allKeys))), old.images.small.bytes, restored.images.small.bytes)
	}
	codectest.Example(t, "../../../../docs/format/ark-disk.md", lines[1])
}

// TestFormat5: the database's records, and disk.json in the last line, are written exactly as recorded.
func TestFormat5(t *testing.T) {
	d, m := unopenedDisk(t)
	first := sampleChanges()[1]
	removed, quarantined := sampleChanges()[5], Quarantine{target: first.Target}.key(first.Chunk, 5)
	patches := samplePatches()
	replayAll(m, sampleChanges()...)
	replayAll(m, &change{Kind: upgrade}, &change{Kind: witness, Version: chain.Version{Seq: 8}},
		&change{Kind: serve, Target: first.Target, Version: chain.Version{Chain: 3}},
		&change{Kind: commit, Target: removed.Target, Chunk: removed.Chunk, Version: removed.Item.Record.Version},
		&change{Kind: keep, Target: quarantined.target, Chunk: quarantined.chunk, Item: first.Item, Small: first.Small},
		&change{Kind: commit, Target: quarantined.target, Chunk: quarantined.chunk, Version: first.Item.Record.Version},
		patches[0])
	d.NoteVerified(first.Target, first.Chunk, 3)
	id := Identity{FileSystem: 5, Disk: 3, Server: 1}
	cluster := &topology.Cluster{Policy: topology.Policy{Copies: 2, CopiesAtMs: 1000}}
	if err := errors.Join(d.SetIdentity(id), d.NoteTopology(cluster)); err != nil {
		t.Fatal(err)
	}
	identity, err := vfs.ReadFile(d.cfg.FS, IdentityFile("/d"), 4096)
	if err != nil {
		t.Fatal(err)
	}
	codectest.Lines(t, "testdata/table-5", recordsOf(t, m)+string(identity))
}
