package state

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/codec/codectest"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// newBuffered returns a timeline at levelBuffered.
func newBuffered(t *testing.T) *timeline {
	h := newTimeline(t)
	h.apply(&wire.Command{Op: wire.OpUpgrade, Level: levelBuffered, ID: 77})
	return h
}

// stored restores the snapshot in the last line of a file in testdata, and also returns its bytes.
func stored(t *testing.T, format int) (*State, []byte) {
	t.Helper()
	text, err := os.ReadFile(fmt.Sprint("testdata/state-", format))
	if err != nil {
		t.Fatal(err)
	}
	lines, s := strings.Fields(string(text)), newState(t)
	data, err := hex.DecodeString(lines[len(lines)-1])
	if err == nil {
		err = s.Restore(bytes.NewReader(data))
	}
	if err != nil {
		t.Fatalf("format %d: %v", format, err)
	}
	return s, data
}

func TestEveryFormatIsRead(t *testing.T) {
	for n := 1; n <= format; n++ {
		if s, data := stored(t, n); int(s.cluster.Level) != n-1 || !bytes.Equal(snapshotOfLevel(t, s), data) {
			t.Errorf("format %d is read as level %d, or written differently", n, s.cluster.Level)
		}
	}
}

// TestFormat5 continues from a snapshot of format 4.
func TestFormat5(t *testing.T) {
	h := newPOSIX(t).fork(0)
	var b strings.Builder
	var channel uint32
	do := func(session uint64, want namespace.Error, c wire.Command) *wire.Result {
		t.Helper()
		if c.Level = levelBuffered; session != 0 { // each reply stays in the snapshot
			channel++
			c.Session, c.Channel, c.Seq = session, channel, 1
		}
		d := h.apply(&c)
		if d.Error != want || d.Text != "" || d.NoSession {
			t.Fatalf("command %d: %+v", c.Op, d)
		}
		fmt.Fprintf(&b, "%x\n", codec.Append(nil, &c))
		return d
	}
	const epoch = 1_800_000_001
	backupAt, slot := (h.ms+5)*microseconds, topology.SlotOf(1, 0)
	do(0, 0, wire.Command{Op: wire.OpUpgrade, ID: 77})
	one := do(0, 0, wire.Command{Op: wire.OpOpenSession}).Session
	f := do(one, 0, wire.Command{Op: wire.OpCreateAt, Dir: namespace.Root, Name: "f", Node: &wire.Node{}, Flags: wire.Opens | wire.Buffered}).Files[0].ID
	do(one, 0, wire.Command{Op: wire.OpSync, Inode: f, Length: 50, Written: []namespace.Range{{End: 50}}, Flags: wire.Edited | wire.Buffered, Time: backupAt})
	do(0, 0, wire.Command{Op: wire.OpInvalidateCaches, All: true})
	do(0, 0, wire.Command{Op: wire.OpNewEpoch, Term: h.term, ID: 78, Epoch: epoch})
	do(0, 0, wire.Command{Op: wire.OpInvalidateCaches})
	one, two := do(0, 0, wire.Command{Op: wire.OpOpenSession}).Session, do(0, 0, wire.Command{Op: wire.OpOpenSession}).Session
	do(one, 0, wire.Command{Op: wire.OpOpen, Inode: f, Flags: wire.Buffered})
	do(two, 0, wire.Command{Op: wire.OpOpen, Inode: f})
	do(one, 0, wire.Command{Op: wire.OpDiscardUnsynced, Inode: f, ID: 3})
	do(one, 0, wire.Command{Op: wire.OpReserveAppend, Inode: f, Bytes: 5, ID: 3, Flags: wire.Buffered})
	do(two, namespace.Locked, wire.Command{Op: wire.OpReserveAppend, Inode: f, Bytes: 5, ID: 4, Flags: wire.Buffered})
	do(0, 0, wire.Command{Op: wire.OpConfigure, Edit: &topology.Edit{Full: map[topology.Slot]bool{slot: true}, MetadataFull: new(true)}})
	do(one, namespace.NoSpace, wire.Command{Op: wire.OpMkdir, Path: "/d"})
	codectest.Lines(t, "testdata/state-5", fmt.Sprintf("%s%x\n", &b, snapshotOfLevel(t, h.State)))

	s, _ := stored(t, 5)
	a, _ := s.names.Stat(f)
	var opened []namespace.Opened
	for p := range s.names.Parts {
		if p.Opened != nil {
			opened = append(opened, *p.Opened)
		}
	}
	first, second := namespace.Session(one), namespace.Session(two)
	appendLock := &namespace.AppendLock{Holder: namespace.Appender{Session: first, Number: 3}, Next: namespace.Appender{Session: second, Number: 4}, RefusedAt: h.ms}
	for field, v := range map[string][2]any{
		"excess":        {a.Excess, true},
		"turns":         {a.AppendLock, appendLock},
		"opened":        {opened, []namespace.Opened{{Session: first, ID: f, Count: 1, Buffered: true}, {Session: second, ID: f, Count: 1}}},
		"after":         {s.sessions[one].Last[3].Result.After, backupAt + 1},
		"written by":    {s.lineage.WrittenBy, backupAt},
		"restores":      {s.lineage.Restores, topology.Restores{{Epoch: epoch, BackupAt: backupAt}}},
		"generation":    {s.lineage.Generation, uint64(epoch*1000 + 1)},
		"metadata full": {s.cluster.MetadataFull, true},
		"disk full":     {s.cluster.Servers[0].UsageOf(0).Full, true},
	} {
		if !reflect.DeepEqual(v[0], v[1]) {
			t.Errorf("%s: %+v, want %+v", field, v[0], v[1])
		}
	}
}

func TestBufferedWriterLeavesExcess(t *testing.T) {
	for name, leave := range map[string]func(namespace.Inode) wire.Command{
		"End":     func(namespace.Inode) wire.Command { return wire.Command{Op: wire.OpCloseSession} },
		"Discard": func(f namespace.Inode) wire.Command { return wire.Command{Op: wire.OpDiscardUnsynced, Inode: f} },
		"Hold": func(f namespace.Inode) wire.Command {
			return wire.Command{Op: wire.OpUpdateOpenFiles, OpenFiles: &wire.OpenFileChanges{Abandon: []namespace.Inode{f}}}
		},
	} {
		h := newBuffered(t)
		c := h.caller(levelBuffered)
		f := c.create("f")
		c.expect(0, wire.Command{Op: wire.OpSync, Inode: f, Length: 7, Flags: wire.Edited | wire.Buffered})
		c.expect(0, leave(f))
		if a := h.stat(f); a.Length != 7 || a.Recover != 0 || a.Excess || a.TrimTo != a.MaxLength() {
			t.Errorf("%s: %+v", name, a)
		}
	}
}

func TestEveryCloseTrimsExcess(t *testing.T) {
	for _, do := range []wire.Op{wire.OpClose, wire.OpSync, wire.OpUpdateOpenFiles} {
		h := newBuffered(t)
		dead, last := h.caller(levelBuffered), h.caller(levelPOSIX)
		f := last.create("f")
		dead.expect(0, wire.Command{Op: wire.OpOpen, Inode: f, Flags: wire.Buffered})
		dead.expect(0, wire.Command{Op: wire.OpCloseSession})
		before := h.stat(f)
		last.expect(0, wire.Command{Op: do, Inode: f, Flags: wire.Closes, OpenFiles: &wire.OpenFileChanges{Close: []namespace.Inode{f}}})
		if a := h.stat(f); !before.Excess || before.Unsettled() || a.Excess || a.TrimTo == 0 {
			t.Errorf("command %d: %+v, and before it %+v", do, a, before)
		}
	}
}

func TestMetadataFull(t *testing.T) {
	h := newBuffered(t)
	c, root := h.caller(levelBuffered), namespace.Root
	f, temp := c.create("f"), c.expect(0, wire.Command{Op: wire.OpCreateTemp}).ID
	c.create("g")
	c.expect(0, wire.Command{Op: wire.OpSetXattr, Inode: f, Name: "user.a"})
	refused := []wire.Command{
		{Op: wire.OpMkdir, Path: "/1"}, {Op: wire.OpCreate, Path: "/2"}, {Op: wire.OpCreateTemp},
		{Op: wire.OpMknod, Path: "/3", Node: &wire.Node{Kind: namespace.FIFO}}, {Op: wire.OpLink, Inode: f, To: "/4"},
		{Op: wire.OpCreateAt, Dir: root, Name: "5", Node: &wire.Node{}}, {Op: wire.OpLinkAt, Inode: f, Dir: root, Name: "6"},
		{Op: wire.OpSetXattr, Inode: f, Name: "user.b"},
	}
	h.apply(&wire.Command{Op: wire.OpConfigure, Edit: &topology.Edit{MetadataFull: new(true)}})
	before := partBytes(t, h.State)
	for _, cmd := range refused {
		c.expect(namespace.NoSpace, cmd)
	}
	if after := partBytes(t, h.State); after != before {
		t.Errorf("the metadata have grown from %d to %d bytes", before, after)
	}
	for _, cmd := range []wire.Command{
		{Op: wire.OpOpen, Inode: f}, {Op: wire.OpSync, Inode: f, Length: 5, Flags: wire.Edited}, {Op: wire.OpTruncate, Inode: f},
		{Op: wire.OpRemoveXattr, Inode: f, Name: "user.a"}, {Op: wire.OpLinkTemp, Inode: temp, Path: "/p"},
		{Op: wire.OpRename, Path: "/g", To: "/h"}, {Op: wire.OpRenameAt, Dir: root, Name: "h", ToDir: root, ToName: "i"},
		{Op: wire.OpUnlinkAt, Dir: root, Name: "i"}, {Op: wire.OpRemove, Path: "/p"},
	} {
		c.expect(0, cmd)
	}
	h.apply(&wire.Command{Op: wire.OpConfigure, Edit: &topology.Edit{MetadataFull: new(false)}})
	for _, cmd := range refused {
		c.expect(0, cmd)
	}
}

func TestWritersStartAfterReportedWrites(t *testing.T) {
	h := newBuffered(t)
	const clockAhead = 10 * time.Second // that a leader reserves
	c, now := h.caller(levelBuffered), h.ms*microseconds
	f := c.create("f")
	for _, tt := range []struct{ time, want int64 }{
		{0, now + microseconds},
		{now + 5000, now + 5000},
		{now + 2000, now + 5000},
		{now + 3*clockAhead.Microseconds(), now + 3*clockAhead.Microseconds()}, // the lead of a history that a restore has lost
		{1 << 62, now + microseconds + maxWriterLead.Microseconds()},
	} {
		if d := c.send(wire.Command{Op: wire.OpSync, Inode: f, Time: tt.time}); d.After != tt.want+1 {
			t.Errorf("after a write at %d the next may be at %d, want %d", tt.time, d.After, tt.want+1)
		}
	}
}

func TestRestoresAreRemembered(t *testing.T) {
	h := newBuffered(t)
	var want topology.Restores
	var generation uint64
	check := func(after string) {
		t.Helper()
		v, _ := h.CheckView()
		defer v.Names.Release()
		next := h.runQuery(&wire.Query{Path: "/"}).Generation
		if !slices.Equal(v.Restores, want) || next <= generation {
			t.Errorf("after %s: restores %v, want %v; generation %d, and %d before", after, v.Restores, want, next, generation)
		}
		generation = next
	}
	restore := func(name string) {
		h.caller(levelBuffered).create(name)
		backupAt := (h.ms + 1) * microseconds
		h = h.fork(time.Hour)
		epoch := uint64(h.ms / 1000)
		h.apply(&wire.Command{Op: wire.OpNewEpoch, Term: h.term, Level: levelBuffered, ID: epoch, Epoch: epoch})
		want = append(want, topology.Restore{Epoch: epoch, BackupAt: backupAt})
	}
	restore("a")
	check("one restore")
	restore("b")
	check("the restore of a later backup")
	h.apply(&wire.Command{Op: wire.OpInvalidateCaches})
	check("a promotion")
	h.apply(&wire.Command{Op: wire.OpInvalidateCaches, All: true})
	want = nil
	check("a salvage")
	restore("c")
	check("a restore after the salvage")
}

// TestBackupOfLowerLevelHasNoTime: with a time of zero, fsck would report every file as overwritten.
func TestBackupOfLowerLevelHasNoTime(t *testing.T) {
	h := newPOSIX(t)
	h.caller(levelPOSIX).create("f")
	h.apply(&wire.Command{Op: wire.OpNewEpoch, Level: levelBuffered, ID: 78, Epoch: 1_800_000_001})
	if l := h.lineage; l.Restores != nil || l.Generation == 0 {
		t.Errorf("%+v", l)
	}
}

// An old copy of the metadata accepts commands until it is detected. They must not hide what was written after the
// copy.
func TestRollbackIsDatedBeforeItsTerm(t *testing.T) {
	h := newBuffered(t)
	h.lineage.Ensemble = 7
	h.caller(levelBuffered).create("before")
	copiedAt := (h.ms + 1) * microseconds
	h = h.fork(time.Hour)
	h.caller(levelBuffered).create("after")
	epoch := uint64(h.ms / 1000)
	h.apply(&wire.Command{Op: wire.OpNewEpoch, Term: h.term, Level: levelBuffered, ID: 7, Epoch: epoch})
	if want := (topology.Restores{{Epoch: epoch, BackupAt: copiedAt}}); !slices.Equal(h.lineage.Restores, want) {
		t.Errorf("got %v, want %v", h.lineage.Restores, want)
	}
}
