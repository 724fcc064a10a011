package state

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"gopherwood/internal/ark/common/codec/codectest"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// fixture is an upgraded state with a session, and the file /d/sub/f.
type fixture struct {
	*history
	t       *testing.T
	session uint64
}

func newFixture(t *testing.T) *fixture {
	h := newHistory(t)
	h.cluster.Level = levelIntegrity
	n := &fixture{h, t, h.do(&wire.Command{Op: wire.OpOpenSession}).Session}
	n.expect(0, wire.Command{Op: wire.OpMkdir, Path: "/d/sub", All: true})
	n.expect(0, wire.Command{Op: wire.OpCreate, Path: "/d/sub/f", Mode: 0o644})
	return n
}

func (n *fixture) expect(want namespace.Error, c wire.Command) []namespace.Attr {
	n.t.Helper()
	c.Session, c.Level = n.session, levelIntegrity
	d := n.do(&c)
	if d.Error != want || d.Text != "" {
		n.t.Fatalf("%+v: got %+v, want %v", c, d, want)
	}
	return d.Files
}

func (n *fixture) symlink(target, name string) {
	n.t.Helper()
	n.expect(0, wire.Command{Op: wire.OpMknod, Path: name, Node: &wire.Node{Kind: namespace.Link, Target: target}})
}

func (n *fixture) lstat(name string) namespace.Attr {
	return n.runQuery(&wire.Query{Path: name, NoFollow: true, Special: true}).Attr
}

// A query without Special gets a link's target or an error, never something that looks like an empty file.
func TestPathsThroughLinks(t *testing.T) {
	n := newFixture(t)
	for name, target := range map[string]string{
		"/rel": "d//./sub/", "/d/abs": "/d/sub/f", "/up": "../../rel/../sub/f", "/slash": "d/sub/f/",
		"/loop": "loop", "/dangling": "none", "/to-fifo": "fifo", "/1": "d/sub/f",
	} {
		n.symlink(target, name)
	}
	for i := 1; i <= namespace.MaxFollow; i++ {
		n.symlink(fmt.Sprint(i), fmt.Sprint("/", i+1))
	}
	n.expect(0, wire.Command{Op: wire.OpMknod, Path: "/fifo", Node: &wire.Node{Kind: namespace.FIFO}})
	for name, want := range map[string]namespace.Error{
		"/rel/f": 0, "/d/abs": 0, "/up": 0, "/40": 0, "/41": namespace.Loop, "/loop/x": namespace.Loop, "/slash": namespace.NotDir,
		"/dangling": namespace.NotFound, "/fifo": namespace.NotRegular, "/to-fifo": namespace.NotRegular, "/fifo/x": namespace.NotDir,
	} {
		if a := n.runQuery(&wire.Query{Path: name}); a.Error != want || want == 0 && a.Attr.ID != n.lstat("/d/sub/f").ID {
			t.Errorf("%s: got %+v, want %v", name, a, want)
		}
		n.expect(want, wire.Command{Op: wire.OpOpen, Path: name})
	}
	n.expect(0, wire.Command{Op: wire.OpMkdir, Path: "/rel/a/b", All: true})
	n.expect(namespace.Exists, wire.Command{Op: wire.OpMkdir, Path: "/dangling"})
	n.expect(namespace.Invalid, wire.Command{Op: wire.OpRename, Path: "/d", To: "/rel/d"})
	n.expect(0, wire.Command{Op: wire.OpRemove, Path: "/rel", All: true})
	n.expect(0, wire.Command{Op: wire.OpRemove, Path: "/d/sub/a/b"})
}

func TestReplacingNames(t *testing.T) {
	n := newFixture(t)
	fifo, file := &wire.Node{Kind: namespace.FIFO}, n.lstat("/d/sub/f").ID
	temp := n.expect(0, wire.Command{Op: wire.OpCreateTemp})[0].ID
	n.expect(0, wire.Command{Op: wire.OpLink, Inode: file, To: "/g"})
	n.expect(0, wire.Command{Op: wire.OpLink, Path: "/g", To: "/g", Replace: true})
	n.expect(namespace.Exists, wire.Command{Op: wire.OpLink, Inode: file, To: "/g"})
	n.expect(namespace.NotFound, wire.Command{Op: wire.OpLink, Inode: temp, To: "/g", Replace: true})
	n.expect(namespace.IsDir, wire.Command{Op: wire.OpLink, Path: "/d", To: "/g", Replace: true})
	n.expect(namespace.Exists, wire.Command{Op: wire.OpMknod, Path: "/g", Node: fifo})
	n.expect(namespace.IsDir, wire.Command{Op: wire.OpMknod, Path: "/d", Node: fifo, Replace: true})
	n.expect(0, wire.Command{Op: wire.OpMknod, Path: "/d/sub/f", Node: fifo, Replace: true})
	if a := n.lstat("/g"); a.ID != file || a.Nlink != 1 {
		t.Errorf("the remaining link is %+v", a)
	}
}

func TestAttributesSurviveSnapshots(t *testing.T) {
	n := newFixture(t)
	set := &namespace.Update{Mode: new(uint32(0)), UID: new(uint32(7)), Modified: new(int64(0)), ModifiedNs: 9}
	n.expect(0, wire.Command{Op: wire.OpSetAttr, Path: "/d/sub/f", Set: set})
	if err := n.Restore(bytes.NewReader(codectest.Snapshot(t, n.State))); err != nil {
		t.Fatal(err)
	}
	a := n.lstat("/d/sub/f")
	if a.Mode != 0 || a.UID != 7 || a.Modified != 0 || a.ModifiedNs != 9 {
		t.Errorf("got %+v", a)
	}
	if a = n.expect(0, wire.Command{Op: wire.OpExtend, Inode: a.ID, Length: 1})[0]; a.Modified != n.now || a.ModifiedNs != 0 {
		t.Errorf("after a write: %+v", a)
	}
}

func TestValidateNewCommands(t *testing.T) {
	accepted := func(c wire.Command, level uint16) bool {
		c.Session, c.Path, c.Level = 1, "/a", level
		return Validate(&c) == nil
	}
	link := func(target string) wire.Command {
		return wire.Command{Op: wire.OpMknod, Node: &wire.Node{Kind: namespace.Link, Target: target}}
	}
	for _, c := range []wire.Command{link("b"), {Op: wire.OpLink, To: "/b"}, {Op: wire.OpSetAttr}, {Op: wire.OpLinkTemp, Set: &namespace.Update{}}} {
		if !accepted(c, levelIntegrity) {
			t.Errorf("%+v is refused", c)
		}
	}
	for _, c := range []wire.Command{
		link(""), link("a\x00"), link(strings.Repeat("a", namespace.MaxTarget+1)), {Op: wire.OpLink, To: "b"},
		{Op: wire.OpMknod}, {Op: wire.OpMknod, Node: &wire.Node{}}, {Op: wire.OpMknod, Node: &wire.Node{Kind: 99}},
		{Op: wire.OpSetAttr, Set: &namespace.Update{Mode: new(uint32(0o10000))}}, {Op: wire.OpLinkTemp, Set: &namespace.Update{ModifiedNs: 1e6}},
	} {
		if accepted(c, levelIntegrity) {
			t.Errorf("%+v is accepted", c)
		}
	}
}
