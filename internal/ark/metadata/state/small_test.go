package state

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/codec/codectest"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/engine/replica"
)

const holder namespace.Holder = 5

// newSmall returns a session of a cluster that was upgraded from a snapshot of format 4.
func newSmall(t *testing.T) *caller {
	h := newPOSIX(t).fork(0)
	h.apply(&wire.Command{Op: wire.OpUpgrade, Level: levelSmallFiles, ID: 77})
	return h.caller(levelSmallFiles)
}

func writeInline(id namespace.Inode, off int64, data string) wire.Command {
	return wire.Command{Op: wire.OpWriteInline, Inode: id, Written: []namespace.Range{{Start: off, End: off + int64(len(data))}}, Data: []byte(data)}
}

func (c *caller) hasInline(id namespace.Inode, want string) {
	c.Helper()
	if r := c.runQuery(&wire.Query{POSIX: true, Inode: id, Data: true}); string(r.Data) != want || r.Attr.Inline != (want != "") {
		c.Fatalf("%q, %+v; want %q", r.Data, r.Attr, want)
	}
}

// obstacleTo applies a command, and returns what has kept it from that, or nil.
func (c *caller) obstacleTo(cmd wire.Command) *Obstacle {
	c.seq++
	cmd.Session, cmd.Seq, cmd.Level = c.id, c.seq, c.level
	c.BeginBatch()
	defer c.EndBatch()
	o, _ := c.Apply(replica.Command{Term: c.term, TimeMs: c.ms, Data: codec.Append(nil, &cmd)}).(*Obstacle)
	return o
}

func TestInlineData(t *testing.T) {
	c := newSmall(t)
	f := c.create("f")
	c.expect(0, writeInline(f, 2, "cd"))
	c.expect(0, writeInline(f, 0, "a"))
	c.hasInline(f, "a\x00cd")

	cut := c.expect(0, wire.Command{Op: wire.OpTruncate, Inode: f, Length: 3, Count: 1})
	if c.hasInline(f, "a\x00c"); cut.Unsettled() {
		t.Errorf("it has no chunks to trim: %+v", cut)
	}
	c.expect(namespace.Behind, writeInline(f, 0, "x"))
	c.expect(0, wire.Command{Op: wire.OpTruncate, Inode: f, Count: 1})
	if c.hasInline(f, ""); c.contentsAt(0).Inline().Bytes() != 0 {
		t.Errorf("%d bytes are still counted", c.contentsAt(0).Inline().Bytes())
	}
}

func TestInlineIsRefused(t *testing.T) {
	for name, prepare := range map[string]func(*caller, namespace.Inode){
		"another writer": func(c *caller, f namespace.Inode) {
			c.caller(levelSmallFiles).expect(0, wire.Command{Op: wire.OpOpen, Inode: f})
		},
		"not the writer": func(c *caller, _ namespace.Inode) { *c = *c.caller(levelSmallFiles) },
		"chunks": func(c *caller, f namespace.Inode) {
			c.expect(0, wire.Command{Op: wire.OpSync, Inode: f, Length: 1, Flags: wire.Edited})
		},
		"no room": func(c *caller, _ namespace.Inode) {
			c.apply(&wire.Command{Op: wire.OpConfigure, Edit: &topology.Edit{NoInline: new(true)}})
		},
		"moving": func(c *caller, f namespace.Inode) {
			c.expect(0, writeInline(f, 0, "a"))
			c.apply(&wire.Command{Op: wire.OpBeginMove, Inode: f})
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newSmall(t)
			f := c.create("f")
			prepare(c, f)
			c.expect(namespace.NotInline, writeInline(f, 0, "x"))
		})
	}
}

func TestOnlyTheLatestMoveFinishes(t *testing.T) {
	c := newSmall(t)
	f := c.create("f")
	c.expect(0, writeInline(f, 0, "a"))
	begin := func(failed uint64) uint64 {
		return c.apply(&wire.Command{Op: wire.OpBeginMove, Inode: f, ID: failed}).Files[0].Moving
	}
	first, same := begin(0), begin(0)
	second := begin(first)
	if first == 0 || same != first || second <= first || c.obstacleTo(wire.Command{Op: wire.OpTruncate, Inode: f}) == nil {
		t.Fatalf("moves %d, %d and %d; or the file was truncated meanwhile", first, same, second)
	}
	c.apply(&wire.Command{Op: wire.OpFinishMove, Inode: f, ID: first})
	c.hasInline(f, "a")
	c.apply(&wire.Command{Op: wire.OpFinishMove, Inode: f, ID: second})
	c.hasInline(f, "")
}

func TestReleasedClientsNeedChunks(t *testing.T) {
	c := newSmall(t)
	f := c.create("f")
	c.expect(0, writeInline(f, 0, "a"))
	for _, tt := range []struct {
		q     wire.Query
		moves bool
	}{
		{wire.Query{POSIX: true, Inode: f, Range: &namespace.Range{End: 1}}, true},
		{wire.Query{POSIX: true, Path: "/f"}, false}, {wire.Query{Path: "/", List: true, Count: 9}, false},
	} {
		if _, o := c.Query(&tt.q); (o != nil) != tt.moves {
			t.Errorf("%+v: %+v", tt.q, o)
		}
	}
	if c.caller(levelInitial).obstacleTo(wire.Command{Op: wire.OpOpen, Path: "/f"}) == nil || c.caller(levelPOSIX).obstacleTo(wire.Command{Op: wire.OpOpen, Inode: f}) == nil {
		t.Error("a released client may write the chunks of an inline file")
	}
	if o := c.obstacleTo(wire.Command{Op: wire.OpOpen, Inode: f}); o != nil {
		t.Errorf("a current client: %+v", o)
	}
}

// delegate makes a directory with the file "f", and reports whether it is delegated to holder. The request skips
// validate, like one in a log of version 0.5.0.
func (c *caller) delegate(path string) (dir namespace.Inode, granted bool) {
	dir = c.expect(0, wire.Command{Op: wire.OpMkdir, Path: path, All: true, Holder: holder}).ID
	c.send(wire.Command{Op: wire.OpUnlinkAt, Dir: dir, Name: "f", Holder: holder})
	c.seq++
	cmd := askForDelegation(dir)
	cmd.Session, cmd.Seq, cmd.Level = c.id, c.seq, c.level
	return dir, c.apply(&cmd).Grant != nil
}

func askForDelegation(dir namespace.Inode) wire.Command {
	return wire.Command{
		Op: wire.OpCreateAt, Dir: dir, Name: "f", Node: &wire.Node{}, Flags: wire.Delegate, Holder: holder,
	}
}

func TestNewDelegationIsRefused(t *testing.T) {
	c := newRecovering(t)
	dir := c.expect(0, wire.Command{Op: wire.OpMkdir, Path: "/x"}).ID
	for _, cmd := range []wire.Command{
		askForDelegation(dir), {Op: wire.OpUnlinkAt, Dir: dir, Name: "f", Flags: wire.Delegate, Holder: holder},
	} {
		if d := c.send(cmd); d.Error != 0 || d.Grant != nil || c.delegations().Holds(holder, dir) {
			t.Errorf("operation %d: %+v, want success without a delegation", cmd.Op, d)
		}
	}
}

func TestWhatRecallsADelegation(t *testing.T) {
	c := newSmall(t)
	c.expect(0, wire.Command{Op: wire.OpMknod, Path: "/link", Node: &wire.Node{Kind: namespace.Link, Target: "x/y"}})
	dir, _ := c.delegate("/x/y")
	above, other, want := c.stat(dir).Parent, c.caller(levelPOSIX), &Obstacle{Delegated: []namespace.Inode{dir}}
	for _, cmd := range []wire.Command{
		{Op: wire.OpCreate, Path: "/x/y/new"}, {Op: wire.OpMkdir, Path: "/link/a/b", All: true}, {Op: wire.OpOpen, Path: "/link/f"},
		{Op: wire.OpRemove, Path: "/x", All: true}, {Op: wire.OpRename, Path: "/x", To: "/z"}, {Op: wire.OpRename, Path: "/link", To: "/x/y/z"},
		{Op: wire.OpSetAttr, Path: "/link"}, {Op: wire.OpSync, Inode: dir}, {Op: wire.OpUnlinkAt, Dir: dir, Name: "f"},
		{Op: wire.OpUnlinkAt, Dir: above, Name: "y", Flags: wire.IsDir},
		{Op: wire.OpRenameAt, Dir: namespace.Root, Name: "link", ToDir: namespace.Root, ToName: "x", Flags: wire.Exchange},
	} {
		if o := other.obstacleTo(cmd); !reflect.DeepEqual(o, want) {
			t.Errorf("%+v: %+v", cmd, o)
		}
	}
	for _, q := range []wire.Query{
		{Path: "/link/missing"}, {Path: "/x/y"}, {POSIX: true, Inode: dir, List: true}, {POSIX: true, Inode: dir, Name: "f"},
		{POSIX: true, Inode: namespace.Root, Via: []namespace.Entry{{Dir: dir, Name: "f"}}},
	} {
		if _, o := c.Query(&q); !reflect.DeepEqual(o, want) {
			t.Errorf("%+v: %+v", q, o)
		}
		q.Holder = holder
		c.runQuery(&q)
	}
	other.expect(0, wire.Command{Op: wire.OpMkdir, Path: "/x/beside"})
	other.runQuery(&wire.Query{Path: "/x", List: true, Count: 9})
}

func TestRevocation(t *testing.T) {
	c := newSmall(t)
	dir, _ := c.delegate("/x")
	second, _ := c.delegate("/y")
	unlink := func(dir namespace.Inode) namespace.Error {
		f := c.runQuery(&wire.Query{POSIX: true, Inode: dir, Name: "f", Holder: holder}).Attr.ID
		one := &wire.Command{Op: wire.OpDeferredUnlink, Dir: dir, Name: "f", Inode: f, Holder: holder, At: c.ms}
		return c.send(wire.Command{Op: wire.OpBatch, Holder: holder, Batch: []*wire.Command{one}}).Batch[0].Error
	}
	c.apply(&wire.Command{Op: wire.OpRecall, Inodes: []namespace.Inode{dir}})
	seen := c.delegations().Of(dir)
	if _, granted := c.delegate("/z"); granted || unlink(dir) != 0 {
		t.Fatal("a recalled holder has got another directory, or can't send its changes")
	}
	if c.apply(&wire.Command{Op: wire.OpRevoke, Inode: dir, ID: seen.Serial}); !c.delegations().Holds(holder, dir) {
		t.Fatal("a holder that makes progress is revoked")
	}
	c.apply(&wire.Command{Op: wire.OpRevoke, Inode: dir, ID: c.delegations().Of(dir).Serial})
	if err := unlink(second); err != namespace.Revoked {
		t.Errorf("a change in the holder's other directory: %v", err)
	}
}

func TestDeferredUnlinkKeepsTheChangeTime(t *testing.T) {
	c := newSmall(t)
	dir, _ := c.delegate("/x")
	before := c.runQuery(&wire.Query{POSIX: true, Inode: dir, Name: "f", Holder: holder}).Attr
	c.send(wire.Command{Op: wire.OpBatch, Batch: []*wire.Command{{Op: wire.OpDeferredUnlink, Dir: dir, Name: "f", Inode: before.ID, Holder: holder, At: c.ms - 5}}})
	if a := c.stat(before.ID); a.Nlink != 0 || a.Changed != before.Changed {
		t.Errorf("%+v, and before %+v", a, before)
	}
}

func TestContendedDirectory(t *testing.T) {
	c := newSmall(t)
	for i, want := range []bool{true, true, false, true} {
		if i == 3 {
			c.ms += 11_000
			c.apply(&wire.Command{Op: wire.OpReserveTime})
		}
		dir, granted := c.delegate("/x")
		if granted != want {
			t.Fatalf("request %d is granted: %v", i, granted)
		}
		c.apply(&wire.Command{Op: wire.OpRecall, Inodes: []namespace.Inode{dir}})
		c.send(wire.Command{Op: wire.OpBatch, Batch: []*wire.Command{{Op: wire.OpRelease, Holder: holder, Inodes: []namespace.Inode{dir}}}})
	}
}

func TestMalformedSmallCommands(t *testing.T) {
	batch := func(all ...*wire.Command) wire.Command { return wire.Command{Op: wire.OpBatch, Batch: all} }
	overlapping := writeInline(9, 0, "abc")
	overlapping.Written = []namespace.Range{{End: 2}, {Start: 1, End: 2}}
	for _, c := range []wire.Command{
		writeInline(9, -1, "ab"), writeInline(9, namespace.MaxInline, "a"), writeInline(9, 0, ""), overlapping,
		{Op: wire.OpDeferredUnlink}, {Op: wire.OpRevoke}, {Op: wire.OpFinishMove},
		batch(nil), batch(&overlapping), batch(&wire.Command{Op: wire.OpBatch}), batch(&wire.Command{Op: wire.OpRemove, Path: "/a"}),
	} {
		if c.Session, c.Level = 1, levelSmallFiles; Validate(&c) == nil {
			t.Errorf("%+v is accepted", c)
		}
	}
}

// TestFormat8 continues from a snapshot of format 4.
func TestFormat8(t *testing.T) {
	c := newSmall(t)
	dir, _ := c.delegate("/x")
	f := c.expect(0, wire.Command{Op: wire.OpCreateTemp, Count: 1}).ID
	var b strings.Builder
	for _, cmd := range []*wire.Command{
		{Op: wire.OpBatch, Session: c.id, Seq: c.seq + 1, Holder: holder, Batch: []*wire.Command{
			{Op: wire.OpDeferredCreate, Inode: f, Dir: dir, Name: "small", Holder: holder, At: c.ms - 5}, new(writeInline(f, 0, "data")),
		}},
		{Op: wire.OpBeginMove, Inode: f}, {Op: wire.OpRecall, Inodes: []namespace.Inode{dir}}, {Op: wire.OpConfigure, Edit: &topology.Edit{NoInline: new(true)}},
	} {
		cmd.Level = levelSmallFiles
		c.apply(cmd)
		fmt.Fprintf(&b, "%x\n", codec.Append(nil, cmd))
	}
	codectest.Lines(t, "testdata/state-8", fmt.Sprintf("%s%x\n", &b, snapshotOfLevel(t, c.State)))

	s, _ := stored(t, 8)
	r := s.runQuery(&wire.Query{POSIX: true, Path: "/x/small", Data: true, Holder: holder})
	if string(r.Data) != "data" || r.Attr.Moving == 0 || !s.delegations().Of(dir).Recalled || !s.cluster.NoInline {
		t.Errorf("%+v, %+v", r, s.delegations().Of(dir))
	}
}
