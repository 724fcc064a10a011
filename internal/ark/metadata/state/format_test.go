package state

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/codec/codectest"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/engine/replica"
)

// state1 holds commands in format 1, one per line, and the resulting snapshot.
const state1 = "testdata/state-1"

// sampleCommands returns one command of each operation, covering all fields.
func sampleCommands() []*wire.Command {
	slot := topology.SlotOf(1, 0)
	return []*wire.Command{
		{Op: wire.OpBootstrap, Term: 2, ID: 5},
		{Op: wire.OpRegisterServer, Server: &topology.Server{ID: 1, Addr: "a:7400", Disks: []uint64{0}}},
		{Op: wire.OpCreateTables, Term: 2, Chains: [][]topology.Slot{{slot}, {slot}}},
		{Op: wire.OpUpdateChain, Term: 2, Chain: &topology.Chain{ID: 1, Version: 2, Members: []topology.Member{{Target: topology.TargetOf(1, slot), State: topology.Serving, Disk: 1, Incarnation: 1 << 20}}}},
		{Op: wire.OpReserveTime, Term: 2, Until: 9_000_000},
		{Op: wire.OpOpenSession},
		{Op: wire.OpMkdir, Session: 1, Seq: 1, Path: "/a/b", All: true, Mode: 0o755},
		{Op: wire.OpCreate, Session: 1, Channel: 1, Seq: 1, Path: "/a/\xff", Mode: 0o644},
		{Op: wire.OpExtend, Session: 1, Channel: 1, Seq: 2, Inode: 4, Length: 5 << 20, Truncations: 0},
		{Op: wire.OpCreateTemp, Session: 1, Seq: 2, Count: 2, Mode: 0o600},
		{Op: wire.OpLinkTemp, Session: 1, Seq: 3, Inode: 5, Path: "/a/c", Length: 3},
		{Op: wire.OpOpen, Session: 1, Seq: 4, Path: "/a/c"},
		{Op: wire.OpClose, Session: 1, Seq: 5, Inode: 5, Length: 4},
		{Op: wire.OpRename, Session: 1, Seq: 6, Path: "/a/c", To: "/c"},
		{Op: wire.OpRemove, Session: 1, Seq: 7, Path: "/a", All: true},
		{Op: wire.OpPurgeDir, Term: 2, Inode: 2},
		{Op: wire.OpKeepAlive, Session: 1, Channel: 2, Seq: 1},
		{Op: wire.OpOpenSession},
		{Op: wire.OpCloseSession, Session: 2, Seq: 1, ID: 2},
		{Op: wire.OpRemove, Session: 1, Seq: 8, Path: "/c"},
		{Op: wire.OpDeleteInodes, Term: 2, Inodes: []namespace.Inode{5}},
	}
}

// TestFormat: logs and snapshots of format 1 are read, and come to the same state. See docs/format/ark-masters.md.
func TestFormat(t *testing.T) {
	apply := func(s *State, i int, data []byte) {
		t.Helper()
		s.BeginBatch()
		defer s.EndBatch()
		if d := s.Apply(replica.Command{Term: 2, TimeMs: int64(1000 + i), Data: data}).(*wire.Result); d.Error != 0 || d.Text != "" || d.NoSession {
			t.Errorf("command %d: %+v", i, d)
		}
	}
	s := newState(t)
	var b strings.Builder
	for i, c := range sampleCommands() {
		data := codec.Append(nil, c)
		apply(s, i, data)
		fmt.Fprintf(&b, "%x\n", data)
	}
	fmt.Fprintf(&b, "%x\n", parts(t, s))
	lines := codectest.Lines(t, state1, b.String())
	old, restored := newState(t), newState(t)
	for i, line := range lines {
		data, err := hex.DecodeString(line)
		if err != nil {
			t.Fatal(err)
		}
		if i < len(lines)-1 {
			apply(old, i, data)
		} else if err := restored.Restore(bytes.NewReader(data)); err != nil {
			t.Fatal(err)
		}
	}
	if got, want := codectest.Snapshot(t, restored), codectest.Snapshot(t, old); !bytes.Equal(got, want) {
		t.Errorf("the snapshot has\n%x\nand the commands come to\n%x", got, want)
	}
	codectest.Example(t, "../../../../docs/format/ark-masters.md", lines[10])
}

// TestLaterFormat: a snapshot of a later version is refused, not partly read.
func TestLaterFormat(t *testing.T) {
	later := codec.Append(nil, snapshotHeader{Format: format + 1})
	if err := newState(t).Restore(bytes.NewReader(later)); err == nil || !strings.Contains(err.Error(), "use the version") {
		t.Errorf("it says %v", err)
	}
}

// parts returns a snapshot that lists the parts of the namespace, as formats below dumpFormat do.
func parts(t *testing.T, s *State) []byte {
	out, b := beginSnapshotOfLevel(t, s)
	must(t, writeParts(s.names, func(v any) { must(t, out.Write(v)) }))
	return b.Bytes()
}

// snapshotOfLevel returns the snapshot that a version writes whose highest feature level is the state's.
func snapshotOfLevel(t *testing.T, s *State) []byte {
	switch {
	case s.cluster.Level >= topology.MinLevel:
		return codectest.Snapshot(t, s)
	case s.cluster.Level < levelDatabase:
		return parts(t, s)
	}
	out, b := beginSnapshotOfLevel(t, s)
	must(t, s.names.Dump(out))
	return b.Bytes()
}

func beginSnapshotOfLevel(t *testing.T, s *State) (*codec.Writer, *bytes.Buffer) {
	h, b := s.header(), &bytes.Buffer{}
	h.Format = int(s.cluster.Level) + 1
	out := &codec.Writer{W: b}
	must(t, out.Write(h))
	for _, id := range slices.Sorted(maps.Keys(s.sessions)) {
		must(t, out.Write(s.sessions[id]))
	}
	return out, b
}
