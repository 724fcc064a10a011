package state

import (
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

// newRecovering returns a session of a cluster that was upgraded from a snapshot of format 9.
func newRecovering(t *testing.T) *caller {
	before := newSharing(t)
	before.expect(0, wire.Command{Op: wire.OpMkdir, Path: "/gone"})
	before.expect(0, wire.Command{Op: wire.OpRemove, Path: "/gone"})
	h := before.fork(0)
	h.apply(&wire.Command{Op: wire.OpUpgrade, Level: levelRecovery, ID: 77})
	return h.caller(levelRecovery)
}

func owner(mode, uid, gid uint32) *namespace.Update {
	return &namespace.Update{Mode: &mode, UID: &uid, GID: &gid}
}

func ownerOf(a namespace.Attr) [3]uint32 { return [3]uint32{a.Mode, a.UID, a.GID} }

func TestFormat10(t *testing.T) {
	c := newRecovering(t)
	var b strings.Builder
	item := func(seq uint64, to string) []wire.TrashItem {
		return []wire.TrashItem{{ID: namespace.TrashID{Seq: seq}, To: to}}
	}
	for i, cmd := range []*wire.Command{
		{Op: wire.OpMkdir, Path: "/a/b", All: true, Set: owner(0o700, 5, 6), Flags: wire.Owned | wire.InheritsGroup},
		{Op: wire.OpRemove, Path: "/a", All: true},
		{Op: wire.OpDropTrash, Items: item(2, ""), All: true, Fate: namespace.FateEarly},
		{Op: wire.OpRestore, Items: item(1, "/old"), Replace: true, All: true},
	} {
		if cmd.Level = levelRecovery; cmd.Fate == 0 {
			cmd.Session, cmd.Seq = c.id, c.seq+1+uint64(i)
		}
		c.apply(cmd)
		fmt.Fprintf(&b, "%x\n", codec.Append(nil, cmd))
	}
	codectest.Lines(t, "testdata/state-10", fmt.Sprintf("%s%x\n", &b, snapshotOfLevel(t, c.State)))

	s, _ := stored(t, 10)
	trash, all := slices.Collect(s.trash().After(namespace.TrashID{})), s.trash().Totals()
	if len(trash) != 2 || trash[0].Fate != namespace.FateRestored || trash[1].Fate != namespace.FateEarly ||
		trash[1].Path != "/a" || trash[1].UID != 5 || all.Entries != 0 || all.Records != 2 || all.Early.Files == 0 {
		t.Errorf("%+v, %+v", trash, all)
	}
	if page := (&View{s.value}).TrashPage(&wire.TrashRequest{Path: "/"}); len(page.Entries) > 0 || page.Hidden > 0 {
		t.Errorf("an earlier client sees the records: %+v", page)
	}
}

func TestFileTimesFollowACorrectedClock(t *testing.T) {
	c := newRecovering(t)
	right, ahead := c.ms, c.ms+(72*time.Hour).Milliseconds()
	do := func(clock int64, cmd wire.Command) *wire.Result {
		c.seq++
		cmd.Session, cmd.Seq, cmd.Level = c.id, c.seq, levelRecovery
		c.BeginBatch()
		defer c.EndBatch()
		return c.Apply(replica.Command{Term: c.term, TimeMs: ahead, ClockMs: clock,
			Data: codec.Append(nil, &cmd)}).(*wire.Result)
	}
	do(ahead, wire.Command{Op: wire.OpMkdir, Path: "/run"})
	made := do(right, wire.Command{Op: wire.OpMkdir, Path: "/run/new"}).Files[0]
	if made.Modified != right || made.Changed != right {
		t.Errorf("a new directory has the times %d and %d, want %d", made.Modified, made.Changed, right)
	}
	if dir, _ := c.find("/run"); dir.Modified != right || dir.Changed <= ahead {
		t.Errorf("its parent has the times %d and %d: clients would take a lower change time for an older state",
			dir.Modified, dir.Changed)
	}
	if lease := do(right, wire.Command{Op: wire.OpKeepAlive}).Lease; lease < ahead*microseconds {
		t.Errorf("a lease ends at %d, before the cluster's time", lease)
	}
}

func TestCreationByPathHasAnOwner(t *testing.T) {
	c := newRecovering(t)
	const flags = wire.Owned | wire.InheritsGroup
	c.expect(0, wire.Command{Op: wire.OpMkdir, Path: "/team", Set: owner(0o2775, 0, 9), Flags: wire.Owned})
	c.expect(0, wire.Command{Op: wire.OpMkdir, Path: "/team/a/b", All: true, Set: owner(0o700, 5, 6), Flags: flags})
	c.expect(0, wire.Command{Op: wire.OpCreate, Path: "/team/created", Set: owner(0o600, 5, 6), Flags: flags})
	c.expect(0, wire.Command{Op: wire.OpCreate, Path: "/private", Set: owner(0o600, 5, 6), Flags: flags})
	c.expect(0, wire.Command{Op: wire.OpCreate, Path: "/roots", Mode: 0o644})
	c.expect(0, wire.Command{Op: wire.OpCreate, Path: "/shared", Set: owner(0o664, 7, 8), Flags: wire.Owned})
	for _, name := range []string{"/private", "/roots", "/shared", "/team/put"} {
		temp := c.expect(0, wire.Command{Op: wire.OpCreateTemp, Count: 1}).ID
		c.expect(0, wire.Command{Op: wire.OpLinkTemp, Inode: temp, Path: name, Set: owner(0o666, 5, 6),
			Flags: flags | wire.KeepsAccess})
	}
	for name, want := range map[string][3]uint32{
		"/team": {0o2775, 0, 9}, "/team/a": {0o2700, 5, 9}, "/team/a/b": {0o2700, 5, 9}, "/team/created": {0o600, 5, 9},
		"/team/put": {0o666, 5, 9}, "/private": {0o600, 5, 6}, "/roots": {0o644, 5, 6}, "/shared": {0o664, 7, 8},
	} {
		if a, _ := c.find(name); ownerOf(a) != want {
			t.Errorf("%s has mode, user and group %o, want %o", name, ownerOf(a), want)
		}
	}
}

func TestMergedDirectoryExposesNothing(t *testing.T) {
	for name, tt := range map[string]struct {
		old, there         [3]uint32
		filled, privileged bool
		want               namespace.Restored
		then               [3]uint32
	}{
		"private again": {[3]uint32{0o700, 5, 5}, [3]uint32{0o755, 5, 5}, true, false, namespace.RestoredMerged,
			[3]uint32{0o700, 5, 5}},
		"shared again": {[3]uint32{0o2775, 5, 9}, [3]uint32{0o755, 5, 5}, true, false, namespace.RestoredMerged,
			[3]uint32{0o2775, 5, 9}},
		"new secrets": {[3]uint32{0o755, 5, 5}, [3]uint32{0o700, 5, 5}, true, false, namespace.RestoredUnlike,
			[3]uint32{0o700, 5, 5}},
		"no new secrets": {[3]uint32{0o755, 5, 5}, [3]uint32{0o700, 5, 5}, false, false, namespace.RestoredMerged,
			[3]uint32{0o755, 5, 5}},
		"another's": {[3]uint32{0o700, 5, 5}, [3]uint32{0o755, 6, 6}, true, false, namespace.RestoredExists,
			[3]uint32{0o755, 6, 6}},
		"another's, root": {[3]uint32{0o700, 5, 5}, [3]uint32{0o755, 6, 6}, true, true, namespace.RestoredMerged,
			[3]uint32{0o700, 5, 5}},
		"both private": {[3]uint32{0o700, 5, 5}, [3]uint32{0o700, 6, 6}, true, true, namespace.RestoredExists,
			[3]uint32{0o700, 6, 6}},
		"public, by other": {[3]uint32{0o755, 5, 5}, [3]uint32{0o755, 6, 6}, true, false, namespace.RestoredUnlike,
			[3]uint32{0o755, 6, 6}},
	} {
		c := newRecovering(t)
		mkdir := func(p string, o [3]uint32) {
			c.expect(0, wire.Command{Op: wire.OpMkdir, Path: p, Set: owner(o[0], o[1], o[2]), Flags: wire.Owned})
		}
		mkdir("/d", tt.old)
		c.expect(0, wire.Command{Op: wire.OpRemove, Path: "/d"})
		if mkdir("/d", tt.there); tt.filled {
			mkdir("/d/new", tt.there)
		}
		items := []wire.TrashItem{{ID: namespace.TrashID{Seq: c.trash().Totals().Last}, To: "/d"}}
		got := c.send(wire.Command{Op: wire.OpRestore, Items: items, Replace: true, All: tt.privileged}).Restored[0]
		if a, _ := c.find("/d"); got != tt.want || ownerOf(a) != tt.then {
			t.Errorf("%s: outcome %d with %o, want %d with %o", name, got, ownerOf(a), tt.want, tt.then)
		}
	}
}

func TestEarlierMountsGetNoDelegation(t *testing.T) {
	c := newRecovering(t)
	if _, granted := c.caller(levelSharing).delegate("/old"); granted {
		t.Error("a mount that defers by default may do so")
	}
	if _, granted := c.delegate("/old/dir"); !granted {
		t.Error("a mount that was told to defer may not")
	}
}

// TestFormat11 continues from a snapshot of format 10.
func TestFormat11(t *testing.T) {
	c := newRecovering(t)
	c.timeline = c.fork(0)
	c.apply(&wire.Command{Op: wire.OpUpgrade, Level: topology.MinLevel, ID: 77})
	create := wire.Command{Op: wire.OpCreateAt, Dir: namespace.Root, Name: "cut", Node: &wire.Node{}}
	file := c.expect(0, create).ID
	var b strings.Builder
	one := [][][]topology.Slot{{{topology.SlotOf(1, 0)}}}
	for i, cmd := range []*wire.Command{
		{Op: wire.OpAddTables, Count: 2, Tables: one},
		{Op: wire.OpStripe, Count: 3},
		{Op: wire.OpStripe, Count: 3, Tables: one},
		{Op: wire.OpConfigure, Edit: &topology.Edit{Policy: &topology.Policy{Inline: 1000}}},
		{Op: wire.OpTruncate, Inode: file, Length: 500},
		{Op: wire.OpTruncate, Inode: file, Length: 5},
	} {
		if cmd.Level = topology.MinLevel; cmd.Inode != 0 {
			cmd.Session, cmd.Seq = c.id, c.seq+1+uint64(i)
		}
		c.apply(cmd)
		fmt.Fprintf(&b, "%x\n", codec.Append(nil, cmd))
	}
	codectest.Lines(t, "testdata/state-11", fmt.Sprintf("%s%x\n", &b, snapshotOfLevel(t, c.State)))

	s, _ := stored(t, 11)
	a, err := s.names.Stat(file)
	if f := s.cluster; err != nil || a.Reach != 500 || f.InlineLimit() != 1000 || !f.Striped() ||
		f.PlainChains() != 3 || !slices.Equal(f.Tables[len(f.Tables)-1].Chains, []uint32{0, 2, 3, 1}) {
		t.Errorf("%+v, %v, in %+v", a, err, f)
	}
}
