package state

import (
	"bytes"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/codec/codectest"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// newPOSIX returns a timeline at levelPOSIX.
func newPOSIX(t *testing.T) *timeline {
	h := newTimeline(t)
	h.apply(&wire.Command{Op: wire.OpUpgrade, Level: levelPOSIX, ID: 77})
	return h
}

// caller is a client's session, whose commands declare a level.
type caller struct {
	*timeline
	id, seq uint64
	level   uint16
}

func (h *timeline) caller(level uint16) *caller {
	return &caller{timeline: h, id: h.apply(&wire.Command{Op: wire.OpOpenSession}).Session, level: level}
}

func (c *caller) send(cmd wire.Command) *wire.Result {
	c.Helper()
	c.seq++
	cmd.Session, cmd.Seq, cmd.Level = c.id, c.seq, c.level
	if err := Validate(&cmd); err != nil {
		c.Fatalf("%+v: %v", cmd, err)
	}
	return c.apply(&cmd)
}

// expect returns the first inode of the reply.
func (c *caller) expect(want namespace.Error, cmd wire.Command) (a namespace.Attr) {
	c.Helper()
	d := c.send(cmd)
	if d.Error != want || d.Text != "" || d.NoSession {
		c.Fatalf("%+v: got %+v, want %v", cmd, d, want)
	}
	if len(d.Files) > 0 {
		a = d.Files[0]
	}
	return a
}

// create makes a file in the root directory, and leaves it open.
func (c *caller) create(name string) namespace.Inode {
	c.Helper()
	return c.expect(0, wire.Command{Op: wire.OpCreateAt, Dir: namespace.Root, Name: name, Node: &wire.Node{}, Flags: wire.Opens}).ID
}

func (h *timeline) stat(id namespace.Inode) namespace.Attr {
	h.Helper()
	a, err := h.names.Stat(id)
	if err != nil {
		h.Fatalf("inode %d: %v", id, err)
	}
	return a
}

func lockAll(id namespace.Inode) wire.Command {
	return wire.Command{Op: wire.OpSetLock, Inode: id, Lock: &namespace.Lock{End: math.MaxInt64, Mode: namespace.Exclusive}}
}

func pin(ids ...namespace.Inode) wire.Command {
	return wire.Command{Op: wire.OpUpdateOpenFiles, OpenFiles: &wire.OpenFileChanges{Pin: ids}}
}

// TestFormat4 continues from a snapshot of format 3.
func TestFormat4(t *testing.T) {
	h := newTimeline(t)
	h.apply(&wire.Command{Op: wire.OpUpgrade, Level: levelElastic, ID: 77})
	h = h.fork(0)
	var b strings.Builder
	var session uint64
	var channel uint32
	do := func(c wire.Command) *wire.Result {
		t.Helper()
		if c.Level = levelPOSIX; c.Op > wire.OpCloseSession && c.Op <= wire.OpUpdateOpenFiles { // each reply stays in the snapshot
			channel++
			c.Session, c.Channel, c.Seq = session, channel, 1
		}
		d := h.apply(&c)
		if d.Error != 0 || d.Text != "" || d.NoSession {
			t.Fatalf("command %d: %+v", c.Op, d)
		}
		fmt.Fprintf(&b, "%x\n", codec.Append(nil, &c))
		return d
	}
	do(wire.Command{Op: wire.OpUpgrade, ID: 77})
	session = do(wire.Command{Op: wire.OpOpenSession}).Session
	dir := do(wire.Command{Op: wire.OpCreateAt, Dir: namespace.Root, Name: "d", Node: &wire.Node{Kind: namespace.Dir}}).Files[0].ID
	file := func(name string, flags wire.Flags) namespace.Inode {
		return do(wire.Command{Op: wire.OpCreateAt, Dir: dir, Name: name, Node: &wire.Node{}, Flags: flags}).Files[0].ID
	}
	f, g, gone := file("f", wire.Opens), file("", wire.Opens), file("gone", 0)
	do(wire.Command{Op: wire.OpLinkAt, Inode: g, Dir: dir, Name: "g"})
	do(wire.Command{Op: wire.OpRenameAt, Dir: dir, Name: "g", ToDir: namespace.Root, ToName: "g", Flags: wire.NoReplace})
	do(wire.Command{Op: wire.OpRenameAt, Dir: dir, Name: "f", ToDir: namespace.Root, ToName: "g", Flags: wire.Exchange})
	do(wire.Command{Op: wire.OpCreateAt, Dir: dir, Name: "e", Node: &wire.Node{Kind: namespace.Dir}})
	do(wire.Command{Op: wire.OpUnlinkAt, Dir: dir, Name: "e", Flags: wire.IsDir})
	do(wire.Command{Op: wire.OpUnlinkAt, Dir: dir, Name: "gone"})
	do(wire.Command{Op: wire.OpMarkForGC, Inodes: []namespace.Inode{gone}})
	times := &namespace.Update{Accessed: new(int64(7)), AccessedNs: 8}
	do(wire.Command{Op: wire.OpSync, Inode: f, Length: 90, Written: []namespace.Range{{End: 50}}, Set: times, Flags: wire.Edited | wire.Closes})
	do(wire.Command{Op: wire.OpOpen, Inode: f})
	truncations := do(wire.Command{Op: wire.OpTruncate, Inode: f, Length: 20, Bytes: 95, Count: 1}).Files[0].Truncations
	do(wire.Command{Op: wire.OpFinishTruncate, Inode: f, Truncations: truncations})
	do(wire.Command{Op: wire.OpReserveAppend, Inode: f, Truncations: truncations, Length: 25, Bytes: 5})
	do(wire.Command{Op: wire.OpSetXattr, Inode: f, Name: "user.a", Value: "1", Flags: wire.NoReplace})
	do(wire.Command{Op: wire.OpSetXattr, Inode: f, Name: "user.a", Value: "\xff", Flags: wire.MustExist})
	do(wire.Command{Op: wire.OpSetXattr, Inode: f, Name: "user.b"})
	do(wire.Command{Op: wire.OpRemoveXattr, Inode: f, Name: "user.b"})
	do(wire.Command{Op: wire.OpSetLock, Inode: f, Lock: &namespace.Lock{Flock: true, Owner: 3, Start: 4, End: 5, Mode: namespace.Shared, PID: 6}})
	do(wire.Command{Op: wire.OpOpen, Inode: g})
	one := []namespace.Inode{g}
	do(wire.Command{Op: wire.OpUpdateOpenFiles, OpenFiles: &wire.OpenFileChanges{Pin: []namespace.Inode{f, g}, Unpin: one, Close: one, Abandon: one}})
	do(wire.Command{Op: wire.OpRecoverLength, Inode: g, ID: h.stat(g).Recover, Written: []namespace.Range{{End: 30}}})
	do(wire.Command{Op: wire.OpTruncate, Inode: g, Length: 10})
	other := do(wire.Command{Op: wire.OpOpenSession})
	session = other.Session
	do(wire.Command{Op: wire.OpOpen, Inode: g})
	do(wire.Command{Op: wire.OpCloseSession, ID: session, Until: other.Lease})
	ending := do(wire.Command{Op: wire.OpOpenSession}).Session
	h.sessions[ending].Ended = true // reaching this through commands would need a thousand files

	codectest.Lines(t, "testdata/state-4", fmt.Sprintf("%s%x\n", &b, snapshotOfLevel(t, h.State)))
	o := h.fork(0)
	if a := o.stat(g); !bytes.Equal(codectest.Snapshot(t, o), codectest.Snapshot(t, h)) || a.TrimTo != 30 || a.Recover == 0 || !o.sessions[ending].Ended {
		t.Errorf("the restored state differs; it has %+v", a)
	}
	if x, l := o.runQuery(&wire.Query{POSIX: true, Inode: f, Xattr: "user.a"}), namespace.LocksOf(o.names).Conflict(
		namespace.Lock{ID: f, Flock: true, End: 9, Mode: namespace.Exclusive}); x.Value != "\xff" || x.Attr.Readers != 1 || l == nil || l.PID != 6 {
		t.Errorf("the restored state has %+v and the lock %+v", x, l)
	}
}

func TestValidatePOSIX(t *testing.T) {
	long, many := strings.Repeat("x", namespace.MaxXattrValue+1), make([]namespace.Inode, wire.MaxOpenFileChanges+1)
	for i, c := range []wire.Command{
		{Op: wire.OpMarkForGC},
		{Op: wire.OpCreateAt},
		{Op: wire.OpCreateAt, Node: &wire.Node{Target: "a"}},
		{Op: wire.OpCreateAt, Node: &wire.Node{Kind: namespace.Link}},
		{Op: wire.OpCreateAt, Node: &wire.Node{Kind: namespace.BlockDevice + 1}},
		{Op: wire.OpLinkAt, Name: long},
		{Op: wire.OpRenameAt, ToName: long},
		{Op: wire.OpSync, Set: &namespace.Update{AccessedNs: namespace.MaxModifiedNs + 1}},
		{Op: wire.OpReserveAppend, Bytes: -1},
		{Op: wire.OpTruncate, Length: -1},
		{Op: wire.OpTruncate, Count: -1},
		{Op: wire.OpSetXattr, Value: long},
		{Op: wire.OpSetLock},
		{Op: wire.OpSetLock, Lock: &namespace.Lock{Start: 1, End: 1}},
		{Op: wire.OpSetLock, Lock: &namespace.Lock{Start: -1, End: 1}},
		{Op: wire.OpSetLock, Lock: &namespace.Lock{End: 1, Mode: namespace.Exclusive + 1}},
		{Op: wire.OpUpdateOpenFiles},
		{Op: wire.OpUpdateOpenFiles, OpenFiles: &wire.OpenFileChanges{Pin: many}},
		{Op: wire.OpUpdateOpenFiles, OpenFiles: &wire.OpenFileChanges{Unpin: many}},
		{Op: wire.OpUpdateOpenFiles, OpenFiles: &wire.OpenFileChanges{Close: many}},
		{Op: wire.OpUpdateOpenFiles, OpenFiles: &wire.OpenFileChanges{Abandon: many}},
	} {
		if c.Session, c.Level = 1, levelPOSIX; Validate(&c) == nil {
			t.Errorf("case %d, command %d, is accepted", i, c.Op)
		}
	}
}

func TestCommandsByNumber(t *testing.T) {
	const root = namespace.Root
	c := newPOSIX(t).caller(levelPOSIX)
	mkdir := func(dir namespace.Inode, set *namespace.Update) namespace.Attr {
		return c.expect(0, wire.Command{Op: wire.OpCreateAt, Dir: dir, Name: "d", Node: &wire.Node{Kind: namespace.Dir}, Set: set})
	}
	f, d := c.create("f"), mkdir(root, &namespace.Update{Mode: new(uint32(namespace.Setgid)), GID: new(uint32(7))}).ID
	sub := mkdir(d, &namespace.Update{Mode: new(uint32(0o755)), GID: new(uint32(8))})
	if sub.GID != 7 || sub.Mode != namespace.Setgid|0o755 {
		t.Errorf("in a namespace.Setgid directory: %+v", sub)
	}
	c.expect(namespace.Exists, wire.Command{Op: wire.OpCreateAt, Dir: root, Name: "f", Node: &wire.Node{}, Flags: wire.Opens})
	c.expect(namespace.Exists, wire.Command{Op: wire.OpLinkAt, Inode: c.create("g"), Dir: root, Name: "f"})
	c.expect(namespace.IsDir, wire.Command{Op: wire.OpLinkAt, Inode: d, Dir: root, Name: "e"})
	c.expect(namespace.Exists, wire.Command{Op: wire.OpRenameAt, Dir: root, Name: "g", ToDir: root, ToName: "f", Flags: wire.NoReplace})
	c.expect(namespace.NotFound, wire.Command{Op: wire.OpRenameAt, Dir: root, Name: "g", ToDir: root, ToName: "e", Flags: wire.Exchange})
	c.expect(namespace.NotDir, wire.Command{Op: wire.OpUnlinkAt, Dir: root, Name: "f", Flags: wire.IsDir})
	c.expect(namespace.IsDir, wire.Command{Op: wire.OpUnlinkAt, Dir: d, Name: "d"})
	c.expect(namespace.NotEmpty, wire.Command{Op: wire.OpUnlinkAt, Dir: root, Name: "d", Flags: wire.IsDir})
	c.expect(namespace.TooLong, wire.Command{Op: wire.OpUnlinkAt, Dir: root, Name: strings.Repeat("x", namespace.MaxName+1)})
	c.expect(0, wire.Command{Op: wire.OpUnlinkAt, Dir: d, Name: "d", Flags: wire.IsDir})
	c.expect(namespace.Stale, wire.Command{Op: wire.OpCreateAt, Dir: sub.ID, Name: "f", Node: &wire.Node{}})
	changed := c.send(wire.Command{Op: wire.OpRenameAt, Dir: root, Name: "g", ToDir: root, ToName: "f"}).Files
	if len(changed) < 3 || changed[1].ID != f || changed[1].Nlink != 0 || changed[1].Open != 1 || changed[2].Subdirs != 1 {
		t.Errorf("the reply to a rename has %+v", changed)
	}
}

// TestCloseSessionInBatches: a lock is released only when all files of its session are marked for recovery.
func TestCloseSessionInBatches(t *testing.T) {
	h := newPOSIX(t)
	dead, next := h.caller(levelPOSIX), h.caller(levelPOSIX)
	var files []namespace.Inode
	for i := range closeBatch + 1 {
		files = append(files, dead.create(fmt.Sprint(i)))
	}
	last := files[closeBatch]
	dead.expect(0, pin(files[:closeBatch]...))
	dead.expect(0, pin(last))
	dead.expect(0, lockAll(last))
	end := &wire.Command{Op: wire.OpCloseSession, ID: dead.id, Until: h.sessions[dead.id].Lease}
	if !h.apply(end).More || !dead.send(wire.Command{Op: wire.OpKeepAlive}).NoSession {
		t.Fatal("the session ends at once, or can be renewed while it ends")
	}
	next.expect(namespace.Locked, lockAll(last))
	if h.apply(end).More || h.sessions[dead.id] != nil {
		t.Fatal("the session has not ended")
	}
	if a := next.expect(0, lockAll(last)); a.Recover == 0 {
		t.Errorf("the next holder finds %+v", a)
	}
	for _, id := range files {
		if a := h.stat(id); a.Open != 0 || a.Readers != 0 || a.Recover == 0 {
			t.Fatalf("%+v", a)
		}
	}
}

func TestExpiryIsIgnoredAfterRenewal(t *testing.T) {
	for _, renew := range []wire.Command{{Op: wire.OpKeepAlive}, pin()} {
		h := newPOSIX(t)
		c := h.caller(levelPOSIX)
		f, seen := c.create("f"), h.sessions[c.id].Lease
		h.ms += time.Minute.Milliseconds()
		lease := c.send(renew).Lease
		if h.apply(&wire.Command{Op: wire.OpCloseSession, ID: c.id, Until: seen}); h.stat(f).Open != 1 || c.send(renew).NoSession {
			t.Errorf("the session ends with a lease until %d, which is not fenced", lease)
		}
		if h.apply(&wire.Command{Op: wire.OpCloseSession, ID: c.id, Until: lease}); !c.send(renew).NoSession {
			t.Error("the session does not end")
		}
	}
}

func TestOldClientMeetsTruncation(t *testing.T) {
	h := newPOSIX(t)
	old, current := h.caller(levelIntegrity), h.caller(levelPOSIX)
	refused := func(cmd wire.Command, want error) {
		t.Helper()
		if d := old.send(cmd); d.Text != want.Error() {
			t.Errorf("command %d: %+v, want %v", cmd.Op, d, want)
		}
	}
	f := old.expect(0, wire.Command{Op: wire.OpCreate, Path: "/f"}).ID
	report := wire.Command{Op: wire.OpExtend, Inode: f, Length: 100, Written: []namespace.Range{{End: 100}}}
	if old.expect(0, report); h.stat(f).Edits == 0 {
		t.Error("mounts would keep their caches after an old client's write")
	}
	truncations := current.expect(0, wire.Command{Op: wire.OpTruncate, Inode: f, Length: 10}).Truncations
	refused(wire.Command{Op: wire.OpOpen, Path: "/f"}, errTrimming)
	refused(report, errTruncated)
	current.expect(0, wire.Command{Op: wire.OpFinishTruncate, Inode: f, Truncations: truncations})
	report.Op = wire.OpClose
	refused(report, errTruncated)
	if a := h.stat(f); a.Length != 10 || a.Open != 0 || h.written().File(f).WrittenEnd(namespace.Range{End: 100}) != 10 {
		t.Errorf("%+v", a)
	}
	report.Truncations = old.expect(0, wire.Command{Op: wire.OpOpen, Path: "/f"}).Truncations
	if a := old.expect(0, report); a.Length != 100 {
		t.Errorf("after it has opened the file again: %+v", a)
	}
}

func TestEpochEndsPinsAndLocks(t *testing.T) {
	h := newPOSIX(t)
	c := h.caller(levelPOSIX)
	kept, removed := c.create("kept"), c.create("removed")
	c.expect(0, pin(kept, removed))
	c.expect(0, lockAll(kept))
	c.expect(0, wire.Command{Op: wire.OpTruncate, Inode: removed})
	c.expect(0, wire.Command{Op: wire.OpUnlinkAt, Dir: namespace.Root, Name: "removed"})
	truncations := c.expect(0, wire.Command{Op: wire.OpTruncate, Inode: kept}).Truncations

	h = h.fork(0)
	epoch := uint64(h.ms/1000 + 3600) // the clock is behind the history that was lost
	h.apply(&wire.Command{Op: wire.OpNewEpoch, Level: levelPOSIX, ID: 78, Epoch: epoch})
	if all := h.contentsAt(0).Unsettled(0, 9); len(all) != 1 || all[0].ID != kept || all[0].Open != 0 || all[0].Readers != 0 {
		t.Errorf("unsettled: %+v", all)
	}
	c = h.caller(levelPOSIX)
	c.expect(0, lockAll(kept))
	c.expect(namespace.Stale, wire.Command{Op: wire.OpOpen, Inode: removed})
	c.expect(0, wire.Command{Op: wire.OpFinishTruncate, Inode: kept, Truncations: truncations})
	if a := c.expect(0, wire.Command{Op: wire.OpTruncate, Inode: kept, Bytes: 1}); a.Truncations < epoch*1e6 {
		t.Errorf("chunks of the lost history may have seen truncation %d", a.Truncations)
	}
}
