package tree_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// pagedTree is a tree with session 1.
type pagedTree struct {
	*tree.Tree
	t *testing.T
}

// importedChildren returns a tree in which /d has n children in no order of czxid, as an import leaves them, after a
// snapshot. Some share their czxids.
func importedChildren(t *testing.T, n int, random *rand.Rand) pagedTree {
	imported := tree.New(tree.Options{})
	im := imported.Import(int64(n))
	nodes := []tree.Foreign{{Path: "/d", Stat: zk.Stat{Cversion: int32(n)}}}
	for i := range n {
		nodes = append(nodes, tree.Foreign{Path: fmt.Sprintf("/d/old%d", i), Stat: zk.Stat{Czxid: random.Int64N(int64(n))}})
	}
	for _, node := range nodes {
		node.ACL = zk.OpenACL()
		if err := im.Node(&node); err != nil {
			t.Fatal(err)
		}
	}
	if err := im.Finish(); err != nil {
		t.Fatal(err)
	}
	p := pagedTree{imported, t}.reloaded()
	p.Apply(tree.Env{Origin: 1}, &tree.Command{Kind: tree.KindCreateSession, Session: 1}, new(tree.Result))
	return p
}

// reloaded is the tree on another server.
func (p pagedTree) reloaded() pagedTree {
	var b bytes.Buffer
	view := p.View()
	defer view.Close()
	other := tree.New(tree.Options{})
	if _, err := view.WriteTo(&b); err != nil {
		p.t.Fatal(err)
	}
	if err := other.Restore(&b); err != nil {
		p.t.Fatal(err)
	}
	if err := other.Check(); err != nil {
		p.t.Fatal(err)
	}
	return pagedTree{other, p.t}
}

func (p pagedTree) multi(ops ...tree.Op) zk.Code {
	var r tree.Result
	p.Apply(tree.Env{Origin: 1}, &tree.Command{Kind: tree.KindMulti, Session: 1, Ops: ops}, &r)
	return r.Failed()
}

func (p pagedTree) must(ops ...tree.Op) {
	p.t.Helper()
	if code := p.multi(ops...); code != zk.OK {
		p.t.Fatal(code)
	}
}

// TestPagesWhileChanging: a child that exists throughout is listed exactly once, and no child twice, whatever is
// deleted, recreated or reloaded between the pages.
func TestPagesWhileChanging(t *testing.T) {
	for seed := range uint64(40) {
		random := rand.New(rand.NewPCG(seed, 0))
		p := importedChildren(t, 40, random)
		for i := range 20 {
			var ops []tree.Op
			for j := range 1 + random.IntN(5) {
				ops = append(ops, plainOp(fmt.Sprintf("/d/new%d-%d", i, j)))
			}
			p.must(ops...)
		}
		var all []string
		p.Children("/d", nil, func(name []byte) bool { all = append(all, string(name)); return true })
		seen, deleted := map[string]int{}, map[string]bool{}
		for page := (tree.Page{More: true, Next: tree.FirstPage()}); page.More; {
			q := tree.PageRequest{Path: "/d", From: page.Next, Steps: 1 + random.IntN(12)}
			page, _ = tree.ListingsOf(p.Tree).Page(q, func(c *tree.PageChild) bool {
				seen[string(c.Name)]++
				return random.IntN(4) > 0
			})
			if page.Steps > q.Steps+8 {
				t.Fatalf("seed %d: %d steps for a page of %d", seed, page.Steps, q.Steps)
			}
			at := max(0, slices.Index(all, page.Next.Hint))
			switch random.IntN(6) {
			case 0: // the cursor's child and its neighbors
				for _, name := range all[max(0, at-2):min(len(all), at+3)] {
					p.multi(deleteOp("/d/" + name))
					deleted[name] = true
				}
			case 1:
				p.multi(deleteOp("/d/"+all[at]), plainOp("/d/"+all[at]))
				deleted[all[at]] = true
			case 2:
				p = p.reloaded()
			case 3:
				page.Next.Hint = all[random.IntN(len(all))]
			}
		}
		for _, name := range all {
			if seen[name] > 1 || seen[name] == 0 && !deleted[name] {
				t.Fatalf("seed %d: %s was listed %d times", seed, name, seen[name])
			}
		}
	}
}

// TestPagesWhileDeleting: deleting what was listed makes no later page search.
func TestPagesWhileDeleting(t *testing.T) {
	p, steps := importedChildren(t, 500, rand.New(rand.NewPCG(1, 0))), 0
	for page := (tree.Page{More: true, Next: tree.FirstPage()}); page.More; steps += page.Steps {
		var ops []tree.Op
		page, _ = tree.ListingsOf(p.Tree).Page(tree.PageRequest{Path: "/d", From: page.Next, Steps: 10}, func(c *tree.PageChild) bool {
			ops = append(ops, deleteOp("/d/"+string(c.Name)))
			return true
		})
		p.multi(ops[1:]...)
	}
	if steps != 500 {
		t.Errorf("%d steps for 500 children", steps)
	}
}

func TestWideAndOverflow(t *testing.T) {
	p := importedChildren(t, 200, rand.New(rand.NewPCG(1, 0)))
	p.must(plainOp("/long"))
	name := func(i int) string { return fmt.Sprintf("/long/%s%02d", strings.Repeat("x", 994), i) }
	for i := range 50 {
		p.must(plainOp(name(i)))
	}
	l := tree.ListingsOf(p.Tree)
	var wide []tree.Width
	calls := 0
	for at := uint32(0); at != 0 || calls == 0; calls++ {
		at = l.Wide(at, 1, 40_000, func(w tree.Width) { wide = append(wide, w) })
	}
	if want := []tree.Width{{Path: "/long", Children: 50, Bytes: 50_000}}; !slices.Equal(wide, want) || calls < 2 {
		t.Errorf("found %v in %d calls, want %v in several", wide, calls, want)
	}

	if _, overflows := l.Overflows("/long", 50_000); overflows {
		t.Error("a listing that fits overflows")
	}
	const limit = 45_000
	proof, overflows := l.Overflows("/long", limit)
	for i := range 8 {
		stat, _ := p.Exists("/long", nil)
		if holds := overflows && proof.Holds(stat, limit); holds != (i < 5) {
			t.Errorf("after %d deletions the proof holds: %v", i, holds)
		}
		p.must(deleteOp(name(i)), plainOp(fmt.Sprintf("/long/%d", i)))
	}
}
