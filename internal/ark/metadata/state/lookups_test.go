package state

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/codec/codectest"
	"gopherwood/internal/ark/common/kv"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/test/virtualtime"
)

// coldDB is a database whose snapshots wait for the disk at each read.
type coldDB struct{ kv.DB }

type coldSnapshot struct{ kv.Snapshot }

const coldRead = time.Millisecond

func (d coldDB) Snapshot() kv.Snapshot { return coldSnapshot{d.DB.Snapshot()} }

func (s coldSnapshot) Get(key []byte) ([]byte, bool) {
	time.Sleep(coldRead)
	return s.Snapshot.Get(key)
}

func TestColdLookupsWaitForTheDiskTogether(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		h := newBuffered(t)
		c, queries, want := h.caller(levelBatched), []*wire.Query{}, []namespace.Inode{}
		for i := range 64 {
			q := &wire.Query{POSIX: true, Inode: namespace.Root, Name: fmt.Sprint(i)}
			create := wire.Command{
				Op: wire.OpCreateAt, Dir: q.Inode, Name: q.Name,
				Node: &wire.Node{Kind: namespace.Dir}, Set: &namespace.Update{Mode: new(uint32(0o755))},
			}
			queries, want = append(queries, q), append(want, c.expect(0, create).ID)
		}
		saved, err := h.names.Saved(h.storage.db.NewBatch())
		must(t, err)
		saved.Release()
		h.names.Release()
		h.names = namespace.Open(coldDB{h.storage.db})
		for _, cache := range []string{"cold", "warm"} {
			b, began := newLookupBatch(h.State, queries), time.Now()
			b.run()
			took, serial := time.Since(began), 2*64*coldRead
			if took > serial/6 || (cache == "warm") != (b.started.Load() == 0) {
				t.Errorf("%s: took %v with %d helpers; one at a time takes %v", cache, took, b.started.Load(), serial)
			}
			for i, r := range b.results {
				if r.Attr.ID != want[i] {
					t.Errorf("%s: query %d has found inode %d, want %d", cache, i, r.Attr.ID, want[i])
				}
			}
		}
	})
}

func TestGuards(t *testing.T) {
	h := newBuffered(t)
	c := h.caller(levelBatched)
	add := func(dir namespace.Inode, name string, n wire.Node, g wire.Guard) namespace.Inode {
		return c.expect(0, wire.Command{Op: wire.OpCreateAt, Dir: dir, Name: name, Node: &n, Set: &namespace.Update{Mode: &g.Mode, UID: &g.UID, GID: &g.GID}}).ID
	}
	open, one, two := wire.Guard{Mode: 0o711}, wire.Guard{Mode: 0o700, UID: 1, GID: 5}, wire.Guard{Mode: 0o671, UID: 2, GID: 6}
	dir := wire.Node{Kind: namespace.Dir}
	top := add(namespace.Root, "top", dir, open)
	first, second := add(top, "one", dir, one), add(top, "two", dir, two)
	add(top, "file", wire.Node{}, one)
	add(first, "file", wire.Node{}, two)
	add(first, "fifo", wire.Node{Kind: namespace.FIFO}, two)
	add(add(first, "same", dir, one), "file", wire.Node{}, open)
	add(second, "file", wire.Node{}, open)
	link := func(dir namespace.Inode, name, target string) {
		add(dir, name, wire.Node{Kind: namespace.Link, Target: target}, open)
	}
	link(top, "relative", "one/file")
	link(top, "absolute", "/top/two")
	link(top, "detour", "one/../file")
	link(top, "dot", "one/.")
	link(top, "loop", "one/loop")
	link(first, "loop", "../loop")
	link(first, "out", "/top/absolute/file")
	for _, tt := range []struct {
		q    wire.Query
		err  namespace.Error
		want []wire.Guard
	}{
		{wire.Query{Path: "/top/file"}, 0, nil},
		{wire.Query{Path: "/top/one"}, 0, nil},
		{wire.Query{Path: "/top/one/file"}, 0, []wire.Guard{one}},
		{wire.Query{Path: "/top/one/file", NoFollow: true}, 0, []wire.Guard{one}},
		{wire.Query{Path: "/top/one/same", List: true}, 0, []wire.Guard{one}},
		{wire.Query{Path: "/top/one/same/file"}, 0, []wire.Guard{one}},
		{wire.Query{Path: "/top/one/none"}, namespace.NotFound, []wire.Guard{one}},
		{wire.Query{Path: "/top/one/file/x"}, namespace.NotDir, []wire.Guard{one}},
		{wire.Query{Path: "/top/one/fifo"}, namespace.NotRegular, []wire.Guard{one}},
		{wire.Query{Path: "/top/relative"}, 0, []wire.Guard{one}},
		{wire.Query{Path: "/top/relative", NoFollow: true}, 0, nil},
		{wire.Query{Path: "/top/absolute/file", NoFollow: true}, 0, []wire.Guard{two}},
		{wire.Query{Path: "/top/detour"}, 0, []wire.Guard{one}},
		{wire.Query{Path: "/top/dot"}, 0, []wire.Guard{one}},
		{wire.Query{Path: "/top/loop"}, namespace.Loop, []wire.Guard{one}},
		{wire.Query{Path: "/top/one/out"}, 0, []wire.Guard{one, two}},
	} {
		if got := h.runQuery(&tt.q); got.Guards != nil {
			t.Errorf("%s has guards that nobody asked for", tt.q.Path)
		}
		tt.q.POSIX, tt.q.Guards = true, true
		if got := h.runQuery(&tt.q); got.Error != tt.err || !slices.Equal(got.Guards, tt.want) {
			t.Errorf("%s, NoFollow %t: error %d and %+v, want %d and %+v", tt.q.Path, tt.q.NoFollow, got.Error, got.Guards, tt.err, tt.want)
		}
	}
}

func TestLinkAtReplace(t *testing.T) {
	h := newBuffered(t)
	c, older := h.caller(levelBatched), h.caller(levelPOSIX)
	old, unnamed := c.create("name"), c.create("")
	c.expect(0, wire.Command{Op: wire.OpCreateAt, Dir: namespace.Root, Name: "folder", Node: &wire.Node{Kind: namespace.Dir}})
	link := func(name string, replace bool) wire.Command {
		return wire.Command{Op: wire.OpLinkAt, Inode: unnamed, Dir: namespace.Root, Name: name, Replace: replace}
	}
	leadsTo := func(want namespace.Inode, oldLinks, newLinks uint32) {
		t.Helper()
		got := h.runQuery(&wire.Query{Path: "/name"}).Attr.ID
		if got != want || h.stat(old).Nlink != oldLinks || h.stat(unnamed).Nlink != newLinks {
			t.Errorf("the name leads to inode %d, want %d; the files have %d and %d links", got, want, h.stat(old).Nlink, h.stat(unnamed).Nlink)
		}
	}
	c.expect(namespace.Exists, link("name", false))
	older.expect(namespace.Exists, link("name", true)) // as the logs of earlier versions were applied
	c.expect(namespace.IsDir, link("folder", true))
	leadsTo(old, 1, 0)
	for range 2 {
		c.expect(0, link("name", true))
		leadsTo(unnamed, 0, 1)
	}
	c.expect(0, link("free", true))
	leadsTo(unnamed, 0, 2)
}

// TestFormat6 continues from a snapshot of format 5.
func TestFormat6(t *testing.T) {
	h := newBuffered(t).fork(0)
	var b strings.Builder
	var session, seq uint64
	do := func(c wire.Command) *wire.Result {
		t.Helper()
		if c.Level, c.Session = levelBatched, session; session != 0 {
			seq++
			c.Seq = seq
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
	do(wire.Command{Op: wire.OpCreateAt, Dir: namespace.Root, Name: "f", Node: &wire.Node{}})
	unnamed := do(wire.Command{Op: wire.OpCreateAt, Dir: namespace.Root, Node: &wire.Node{}, Flags: wire.Opens}).Files[0].ID
	do(wire.Command{Op: wire.OpLinkAt, Inode: unnamed, Dir: namespace.Root, Name: "f", Replace: true})
	codectest.Lines(t, "testdata/state-6", fmt.Sprintf("%s%x\n", &b, snapshotOfLevel(t, h.State)))

	s, _ := stored(t, 6)
	if a, err := s.names.Lookup(namespace.Root, "f"); err != nil || a.ID != unnamed {
		t.Errorf("the name leads to inode %d, not %d: %v", a.ID, unnamed, err)
	}
}

// runQuery is Query for a state that has no obstacles.
func (s *State) runQuery(q *wire.Query) *wire.QueryResult {
	r, o := s.Query(q)
	if o != nil {
		panic(o)
	}
	return r
}
