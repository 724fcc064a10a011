package namespace

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

var layout = Layout{ChunkBytes: 1 << 20, Stripe: 4}

// id is for operations that have to succeed.
func id(a Attr, err error) Inode {
	if err != nil {
		panic(err)
	}
	return a.ID
}

// node is a minimal reference tree.
type node struct {
	id       Inode
	kind     Kind
	children map[string]*node
	names    int
	open     map[Session]int
}

func (n *node) has(o *node) bool {
	if n == o {
		return true
	}
	for _, c := range n.children { // any order
		if c.kind == Dir && c.has(o) {
			return true
		}
	}
	return false
}

// takes reports whether a directory is there for new entries.
func (m *model) takes(id Inode, name string) (*node, error) {
	d, err := m.dir(id)
	switch {
	case err != nil:
		return nil, err
	case !m.nodes[Root].has(d):
		return nil, NotFound
	case name == "..":
		return nil, Invalid
	}
	return d, nil
}

// model is an independent implementation of Tree.
type model struct {
	nodes map[Inode]*node
	last  Inode
}

func (m *model) dir(id Inode) (*node, error) {
	n := m.nodes[id]
	switch {
	case n == nil:
		return nil, NotFound
	case n.kind != Dir:
		return nil, NotDir
	case n.names == 0 && id != Root:
		return nil, NotFound
	}
	return n, nil
}

func (m *model) make(dir Inode, name string, kind Kind) error {
	d, err := m.takes(dir, name)
	switch {
	case err != nil:
		return err
	case d.children[name] != nil:
		return Exists
	}
	m.last++
	n := &node{id: m.last, kind: kind, children: map[string]*node{}, names: 1, open: map[Session]int{}}
	m.nodes[n.id], d.children[name] = n, n
	return nil
}

func (m *model) link(id, dir Inode, name string) error {
	n := m.nodes[id]
	switch {
	case n == nil:
		return NotFound
	case n.kind == Dir:
		return IsDir
	case n.names == 0:
		return NotFound
	}
	d, err := m.takes(dir, name)
	switch {
	case err != nil:
		return err
	case d.children[name] != nil:
		return Exists
	}
	d.children[name] = n
	n.names++
	return nil
}

func (m *model) remove(dir Inode, name string, all bool) error {
	d, err := m.dir(dir)
	if err != nil {
		return err
	}
	n := d.children[name]
	if n == nil {
		return NotFound
	}
	if n.kind == Dir && !all && len(n.children) > 0 {
		return NotEmpty
	}
	delete(d.children, name)
	n.names--
	return nil
}

func (m *model) rename(dir Inode, name string, to Inode, newName string) error {
	d, err := m.dir(dir)
	if err != nil {
		return err
	}
	n := d.children[name]
	if n == nil {
		return NotFound
	}
	o, err := m.takes(to, newName)
	switch {
	case err != nil:
		return err
	case n.kind == Dir && n.has(o):
		return Invalid
	}
	if old := o.children[newName]; old != nil {
		switch {
		case old == n:
			return nil
		case n.kind == Dir && old.kind != Dir:
			return NotDir
		case n.kind != Dir && old.kind == Dir:
			return IsDir
		case len(old.children) > 0:
			return NotEmpty
		}
		old.names--
	}
	delete(d.children, name)
	o.children[newName] = n
	return nil
}

// TestModel compares random operations with the model, and looks at the whole tree now and then.
func TestModel(t *testing.T) {
	for seed := range uint64(40) {
		r := rand.New(rand.NewPCG(seed, 5))
		tree := newTree(t)
		m := &model{nodes: map[Inode]*node{Root: {id: Root, kind: Dir, children: map[string]*node{}, open: map[Session]int{}}}, last: Root}
		name := func() string { return [...]string{"a", "b", "c", "d", ".."}[r.IntN(5)] }
		any := func() Inode {
			if r.IntN(3) == 0 {
				return Root
			}
			return 1 + Inode(r.Uint64N(uint64(m.last)+1))
		}
		for step := range int64(2000) {
			var got, want error
			what := ""
			switch a, b, x, y := any(), any(), name(), name(); r.IntN(12) {
			case 0, 1, 2, 3:
				kind := Kind(r.IntN(3))
				what = fmt.Sprint("make ", a, x, kind)
				_, got = tree.Make(step, a, x, Attr{Kind: kind, Layout: layout})
				want = m.make(a, x, kind)
			case 4:
				what = fmt.Sprint("link ", a, b, x)
				_, got = tree.Link(step, a, b, x)
				want = m.link(a, b, x)
			case 5, 6:
				all := r.IntN(4) == 0
				what = fmt.Sprint("remove ", a, x, all)
				got, want = tree.Remove(step, a, x, all), m.remove(a, x, all)
			case 7, 8, 9:
				what = fmt.Sprint("rename ", a, x, b, y)
				got, want = tree.Rename(step, a, x, b, y), m.rename(a, x, b, y)
			case 10:
				s := Session(r.IntN(3))
				n := m.nodes[a]
				if n == nil || n.kind != File || n.names == 0 && len(n.open) == 0 {
					continue
				}
				what = fmt.Sprint("open or close ", a, s)
				if n.open[s] > 0 && r.IntN(2) == 0 {
					got = tree.Close(s, a)
					if n.open[s]--; n.open[s] == 0 {
						delete(n.open, s)
					}
				} else {
					_, got = tree.Open(s, a)
					n.open[s]++
				}
			case 11: // what the metadata servers do in the background
				for _, d := range garbage(tree, 2) {
					if attr, _ := tree.Stat(d.ID); attr.Kind != Dir {
						got = errors.Join(got, tree.DeleteInode(d.ID))
						delete(m.nodes, d.ID)
					} else if more, err := tree.PurgeDir(step, d.ID, 2); err != nil {
						t.Fatal(err)
					} else {
						m.take(d.ID, 2, more)
					}
				}
			}
			if got != want {
				t.Fatalf("seed %d, step %d: %s: %v, want %v", seed, step, what, got, want)
			}
			if step%100 == 0 {
				compare(t, tree, m)
				saveOrReopen(t, r, tree)
			}
		}
		for s := range Session(3) {
			for (Contents{Tree: tree}).CloseSession(s, 2) {
			}
		}
		for _, n := range m.nodes { // any order
			n.open = nil
		}
		compare(t, tree, m)
	}
}

// take takes entries out of a removed directory, in order.
func (m *model) take(id Inode, limit int, more bool) {
	n := m.nodes[id]
	var names []string
	for name := range n.children { // sorted below
		names = append(names, name)
	}
	slices.Sort(names)
	for _, name := range names[:min(limit, len(names))] {
		n.children[name].names--
		delete(n.children, name)
	}
	if !more {
		delete(m.nodes, id)
	}
}

// compare checks that the tree matches the model, and that its counts are right.
func compare(t *testing.T, tree *Tree, m *model) {
	t.Helper()
	if tree.Len() != len(m.nodes) {
		t.Fatalf("%d inodes, want %d", tree.Len(), len(m.nodes))
	}
	recount(t, tree)
	removed := map[Inode]bool{}
	for n := range tree.inodes(0) {
		removed[n.ID] = n.removed
	}
	for id, n := range m.nodes { // any order
		a, err := tree.Stat(id)
		open := 0
		for _, times := range n.open { // any order
			open += times
		}
		if err != nil || a.Kind != n.kind || int(a.Nlink) != n.names || int(a.Open) != open || removed[id] != (n.names == 0 && id != Root) {
			t.Fatalf("%d is %+v (removed %v), want %+v; %v", id, a, removed[id], n, err)
		}
		count := 0
		for _, e := range tree.entriesAfter(id, "", math.MaxInt) {
			if count++; n.children[e.Name] == nil || n.children[e.Name].id != e.ID {
				t.Fatalf("%d has %s as %d, want %+v", id, e.Name, e.ID, n.children[e.Name])
			}
			if c, _ := tree.Stat(e.ID); c.Kind == Dir && c.Parent != id {
				t.Fatalf("%d is in %d and says %d", e.ID, id, c.Parent)
			}
		}
		if count != len(n.children) {
			t.Fatalf("%d has %d entries, want %d", id, count, len(n.children))
		}
	}
}

// TestLength: a writer's length report counts only if its truncation counter is current.
func TestLength(t *testing.T) {
	tree := newTree(t)
	f := id(tree.Make(1, Root, "f", Attr{Layout: layout}))
	length := func(a Attr, err error) string { return fmt.Sprint(a.Length, " ", a.Truncations, " ", err) }
	for _, tt := range []struct{ got, want string }{
		{length(tree.Extend(2, f, 100, 0)), "100 0 <nil>"},
		{length(tree.Extend(3, f, 50, 0)), "100 0 <nil>"},
		{length(tree.Extend(5, f, 200, 1)), "100 0 <nil>"},
		{length(tree.Extend(8, Root, 1, 0)), "0 0 " + IsDir.Error()},
	} {
		if tt.got != tt.want {
			t.Errorf("%s, want %s", tt.got, tt.want)
		}
	}
}

// TestOpenFileSurvivesUnlink: an open file survives its last unlink, and can't be opened after its last close.
func TestOpenFileSurvivesUnlink(t *testing.T) {
	tree := newTree(t)
	f := id(tree.Make(1, Root, "f", Attr{Layout: layout}))
	id(tree.Open(1, f))
	if err := tree.Remove(2, Root, "f", false); err != nil {
		t.Fatal(err)
	}
	if r := garbage(tree, 10); len(r) != 0 || tree.DeleteInode(f) != Exists {
		t.Errorf("an open file is given up: %v", r)
	}
	id(tree.Open(2, f))
	if (Contents{Tree: tree}).CloseSession(1, 10) || (Contents{Tree: tree}).CloseSession(2, 10) {
		t.Error("a session has more files than it opened")
	}
	if _, err := tree.Open(3, f); err != NotFound || !slices.Equal(garbage(tree, 10), []Removed{{ID: f, At: 2}}) {
		t.Errorf("opened after its end: %v; removed: %v", err, garbage(tree, 10))
	}
	if err := tree.DeleteInode(f); err != nil || tree.Len() != 1 {
		t.Errorf("%v, %d inodes are left", err, tree.Len())
	}
}

// TestRemovedTree: nothing can be created in a removed subtree.
func TestRemovedTree(t *testing.T) {
	tree := newTree(t)
	a := id(tree.Make(1, Root, "a", Attr{Kind: Dir}))
	b := id(tree.Make(1, a, "b", Attr{Kind: Dir}))
	id(tree.Make(1, Root, "data", Attr{Kind: Dir}))
	if err := tree.Remove(2, Root, "a", true); err != nil {
		t.Fatal(err)
	}
	if err := tree.Rename(3, Root, "data", b, "data"); err != NotFound {
		t.Errorf("data goes into a removed directory: %v", err)
	}
	if _, err := tree.Make(3, b, "new", Attr{Kind: Dir}); err != NotFound {
		t.Errorf("something is made in a removed directory: %v", err)
	}
}

func TestList(t *testing.T) {
	tree := newTree(t)
	for i := range 10 {
		id(tree.Make(1, Root, fmt.Sprint(i), Attr{Kind: Dir}))
	}
	var all []string
	for after := ""; ; {
		list, err := tree.List(Root, after, 3)
		if err != nil {
			t.Fatal(err)
		}
		if len(list) == 0 {
			break
		}
		for _, e := range list {
			all = append(all, e.Name)
		}
		after = list[len(list)-1].Name
	}
	if got := strings.Join(all, ""); got != "0123456789" {
		t.Error(got)
	}
}

func TestNames(t *testing.T) {
	tree := newTree(t)
	for name, want := range map[string]error{
		"": Invalid, ".": Invalid, "..": Invalid, "a/b": Invalid, "a\x00": Invalid, strings.Repeat("x", MaxName+1): TooLong,
		strings.Repeat("x", MaxName): nil, "…": nil, " ": nil, "-rf": nil, "a\nb": nil,
	} {
		if _, err := tree.Make(1, Root, name, Attr{Kind: Link}); err != want {
			t.Errorf("%q: %v, want %v", name, err, want)
		}
	}
}

// TestView: a view stays as it is, also for a goroutine that reads it meanwhile.
func TestView(t *testing.T) {
	tree := newTree(t)
	for i := range 1000 {
		id(tree.Make(1, Root, fmt.Sprint(i), Attr{Layout: layout}))
	}
	view := viewOf(t, tree)
	done := make(chan int)
	go func() {
		list, _ := view.List(Root, "", 1<<20)
		done <- len(list)
	}()
	for i := range 1000 {
		if err := tree.Remove(2, Root, fmt.Sprint(i), false); err != nil {
			t.Fatal(err)
		}
		id(tree.Make(1, Root, fmt.Sprint("new", i), Attr{Layout: layout}))
		if i%300 == 0 {
			save(t, tree)
		}
	}
	if n := <-done; n != 1000 {
		t.Errorf("the view has %d entries", n)
	}
}

// TestChains: a file's chunks are striped round-robin over its part of the table.
func TestChains(t *testing.T) {
	l := Layout{First: 8, Stripe: 4}
	var chains []int
	for chunk := range uint64(6) {
		chains = append(chains, l.Chain(chunk, 10))
	}
	if !slices.Equal(chains, []int{8, 9, 0, 1, 8, 9}) {
		t.Error(chains)
	}
}

func BenchmarkMake(b *testing.B) {
	tree := newTree(b)
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		if id(tree.Make(1, Root, fmt.Sprint(i), Attr{Layout: layout})); tree.SaveDue() {
			save(b, tree)
		}
	}
}
