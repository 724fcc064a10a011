package state

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/codec/codectest"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/engine/replica"
)

// timeline applies commands to a state that has already applied those of format 1.
type timeline struct {
	*testing.T
	*State
	term uint64
	ms   int64
}

func newTimeline(t *testing.T) *timeline {
	h := &timeline{t, newState(t), 2, 1_800_000_000_000}
	for _, c := range sampleCommands() {
		h.apply(c)
	}
	return h
}

func (h *timeline) apply(c any) *wire.Result {
	h.BeginBatch()
	defer h.EndBatch()
	return h.Apply(replica.Command{Term: h.term, TimeMs: h.ms, Data: codec.Append(nil, c)}).(*wire.Result)
}

// fork returns a copy of the state, in a later term.
func (h *timeline) fork(later time.Duration) *timeline {
	o := &timeline{h.T, newState(h.T), h.term + 1, h.ms + later.Milliseconds()}
	if err := o.Restore(bytes.NewReader(codectest.Snapshot(h.T, h))); err != nil {
		h.Fatal(err)
	}
	return o
}

// identifiers allocates a session, an inode and a disk number.
func (h *timeline) identifiers() [3]uint64 {
	session := h.apply(&wire.Command{Op: wire.OpOpenSession}).Session
	file := h.apply(&wire.Command{Op: wire.OpCreateTemp, Session: session, Seq: 1}).Files[0]
	disks := h.apply(&wire.Command{Op: wire.OpRegisterServer, Server: &topology.Server{ID: 9, Level: topology.MaxLevel, Disks: []uint64{0}}}).Disks
	return [3]uint64{session, uint64(file.ID), disks[0]}
}

var upgradeCommand = &wire.Command{Op: wire.OpUpgrade, Level: levelIntegrity, ID: 77}

func TestFormat2(t *testing.T) {
	h := newTimeline(t)
	var b strings.Builder
	for _, c := range []*wire.Command{
		upgradeCommand,
		{Op: wire.OpExtend, Session: 1, Seq: 9, Level: 1, Inode: 4, Length: 9 << 20, Written: []namespace.Range{{End: 10}, {Start: 8 << 20, End: 9 << 20}}},
		{Op: wire.OpLinkTemp, Session: 1, Seq: 10, Inode: 6, Path: "/p", Length: 3},
		{Op: wire.OpRecordWritten, Files: []wire.FileRange{{Inode: 6, Range: namespace.Range{End: 5}}}},
		{Op: wire.OpSetWatermarks, Marks: map[uint64]uint64{1: 40}},
		{Op: wire.OpNewEpoch, Term: 2, Level: 1, ID: 78, Epoch: 1_800_000_001},
		{Op: wire.OpRecordOrphans, Until: 5},
		{Op: wire.OpAdoptOrphans, Orphans: []namespace.Attr{{ID: 50, Length: 7, Layout: namespace.Layout{ChunkBytes: ChunkBytes, Stripe: 2}}}},
	} {
		if d := h.apply(c); d.Error != 0 || d.Text != "" || d.NoSession {
			t.Errorf("command %d: %+v", c.Op, d)
		}
		fmt.Fprintf(&b, "%x\n", codec.Append(nil, c))
	}
	fmt.Fprintf(&b, "%x\n", snapshotOfLevel(t, h.State))
	codectest.Lines(t, "testdata/state-2", b.String())
	if o := h.fork(0); !bytes.Equal(codectest.Snapshot(t, o), codectest.Snapshot(t, h)) ||
		!slices.Contains(slices.Collect(o.written().File(50).Within(namespace.Range{End: 7})), namespace.Range{End: 7}) ||
		o.lineage.Marks[1] != 40 {
		t.Error("the restored state differs")
	}
}

func TestOldCopyReusesNoIdentifier(t *testing.T) {
	for _, later := range []time.Duration{0, 50 * time.Millisecond, time.Hour} {
		h := newTimeline(t)
		h.apply(upgradeCommand)
		used := h.identifiers()
		old := h.fork(later)
		for range 100 {
			used = h.identifiers()
		}
		for i, id := range old.identifiers() {
			if id <= used[i] {
				t.Errorf("%v later, identifier %d is %d after %d", later, i, id, used[i])
			}
		}
	}
}

// Promote compares the times of chunks with those of files. Failovers in quick succession move the former far ahead.
func TestLeadOfTheClockIsRemembered(t *testing.T) {
	h := newTimeline(t)
	h.apply(&wire.Command{Op: wire.OpUpgrade, Level: levelIntegrity, Term: h.term})
	h.apply(&wire.Command{Op: wire.OpReserveTime, Until: (h.ms + 40_000) * 1000, Term: h.term})
	h = h.fork(time.Hour)
	h.apply(&wire.Command{Op: wire.OpReserveTime, Until: (h.ms + 10_000) * 1000, Term: h.term})
	if lead := h.lineage.MaxLeadMs; lead != 40_000 {
		t.Errorf("the lead is %d ms, want 40000", lead)
	}
}

// TestEpochKeepsTempFiles: a file that was being written at the backup may have been completed, so it is not collected.
func TestEpochKeepsTempFiles(t *testing.T) {
	h := newTimeline(t)
	ids := h.identifiers()
	h.apply(&wire.Command{Op: wire.OpNewEpoch, Level: 1, ID: 78, Epoch: 1_800_000_001})
	if _, err := h.names.Stat(namespace.Inode(ids[1])); err == nil {
		t.Error("the draft is left for the garbage collection")
	}
	if !h.apply(&wire.Command{Op: wire.OpKeepAlive, Session: ids[0], Seq: 2}).NoSession {
		t.Error("the session goes on")
	}
}

func TestUnknownCommandHalts(t *testing.T) {
	for name, c := range map[string]any{
		"command": &wire.Command{Op: 200},
		"level":   &wire.Command{Op: wire.OpUpgrade, Level: topology.MaxLevel + 1},
		"field":   map[int]any{1: wire.OpMkdir, 6: "/x", 99: true},
	} {
		h := newTimeline(t)
		h.apply(c)
		h.apply(&wire.Command{Op: wire.OpMkdir, Path: "/x"})
		_, viewed := h.View()
		if _, found := h.find("/x"); h.Err() == nil || viewed == nil || found == nil {
			t.Errorf("an unknown %s: error %v, snapshot %v, lookup %v", name, h.Err(), viewed, found)
		}
	}
}

func TestEarlierServerIsRefused(t *testing.T) {
	h := newTimeline(t)
	h.apply(upgradeCommand)
	if d := h.apply(&wire.Command{Op: wire.OpRegisterServer, Server: &topology.Server{ID: 4, Disks: []uint64{0}}}); !strings.Contains(d.Text, "upgrade it") {
		t.Errorf("%+v", d)
	}
}

func TestWritableLayouts(t *testing.T) {
	const n = 6
	for up := 1; up < 1<<n-1; up++ {
		f := topology.Cluster{Tables: make([]topology.Table, 1)}
		for i := range n {
			f.Tables[0].Chains = append(f.Tables[0].Chains, uint32(i))
			f.Chains = append(f.Chains, topology.Chain{Min: 2, Members: make([]topology.Member, 1+up>>i&1)})
		}
		all := writableLayouts(&f)
		if len(all) == 0 {
			t.Errorf("chains %06b: no layout", up)
		}
		for _, l := range all {
			for chunk := range uint64(2 * n) {
				if !f.Chains[l.Chain(chunk, n)].Writable() {
					t.Errorf("chains %06b: %+v has chunk %d on a read-only one", up, l, chunk)
				}
			}
		}
	}
}
