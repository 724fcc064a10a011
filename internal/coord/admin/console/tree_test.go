package console

import (
	"fmt"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"gopherwood/client"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// TestPaging goes through many children, there and back: each is on one page.
func TestPaging(t *testing.T) {
	t.Parallel()
	const n = 5000
	r := newRig(t, 1, nil)
	c := r.client()
	r.Create(c, "/many", "", zk.ModePersistent)
	var want []string
	for some := range slices.Chunk(make([]int, n), 1000) {
		var txn client.Txn
		for range some {
			name := fmt.Sprintf("n%d", len(want)*7919%n) // in another order than by name
			want = append(want, name)
			txn.Create("/many/"+name, nil, client.CreateOptions{})
		}
		if _, err := c.Multi(t.Context(), &txn); err != nil {
			t.Fatal(err)
		}
	}
	slices.Sort(want)
	pages := r.sites[0].pages
	at := func(link string) *treeView { // a page without its HTML, which takes long to make for so many
		t.Helper()
		view, err := pages.tree(pages.visit(httptest.NewRequest("GET", "/ui/"+link, nil)))
		if err != nil {
			t.Fatal(err)
		}
		return view.(*treeView)
	}
	for _, find := range []string{"", "7", "99"} {
		among := slices.DeleteFunc(slices.Clone(want), func(name string) bool { return !strings.Contains(name, find) })
		var forth, back []string
		page := at("tree?path=/many&find=" + find)
		for ; ; page = at(page.After) {
			if page.Found != len(among) || page.First != len(forth)+1 || page.Last != len(forth)+len(page.Children) {
				t.Errorf("finding %q behind %d: %d to %d of %d", find, len(forth), page.First, page.Last, page.Found)
			}
			for _, c := range page.Children {
				forth = append(forth, zk.Base(c.Path))
			}
			if page.After == "" {
				break
			}
		}
		for ; ; page = at(page.Before) {
			if page.Found != len(among) || page.Last != len(among)-len(back) || page.First != page.Last-len(page.Children)+1 {
				t.Errorf("finding %q in front of the last %d: %d to %d of %d", find, len(back), page.First, page.Last, page.Found)
			}
			for _, c := range slices.Backward(page.Children) {
				back = append(back, zk.Base(c.Path))
			}
			if page.Before == "" {
				break
			}
		}
		slices.Reverse(back)
		if !slices.Equal(forth, among) || !slices.Equal(back, among) {
			t.Errorf("finding %q: %d children there and %d back, want %d", find, len(forth), len(back), len(among))
		}
	}
	b := r.sites[0].browser(t)
	second := at("tree?path=/many").After
	a := b.get(second)
	a.has(200, "Children 1,001 to 2,000 of 5,000", want[1000], want[1999])
	if links := a.all("a", "href"); !slices.Contains(links, at(second).Before) || !slices.Contains(links, at(second).After) {
		t.Errorf("the second page lacks a link to the others: %q", links[len(links)-5:])
	}
	b.get("tree?path=/many&find=none").has(200, "No child")
}

// TestWindow compares what a page shows with a sorted list of all names.
func TestWindow(t *testing.T) {
	all := tree.New(tree.Options{})
	all.Apply(tree.Env{}, &tree.Command{Kind: tree.KindCreateSession, Session: 1, Timeout: 4000}, new(tree.Result))
	create := func(t *rapid.T, path string) {
		var res tree.Result
		if all.Apply(tree.Env{}, &tree.Command{Kind: tree.KindWrite, Session: 1, Ops: []tree.Op{{Code: zk.OpCreate, Path: path, ACL: zk.OpenACL()}}}, &res); res.Code != zk.OK {
			t.Fatal(res.Code)
		}
	}
	made := map[[2]int][]string{} // names by number and order of creation
	rapid.Check(t, func(t *rapid.T) {
		n := rapid.SampledFrom([]int{0, 1, 7, childrenShown - 1, childrenShown, childrenShown + 1, 2*childrenShown + 3}).Draw(t, "children")
		step := rapid.SampledFrom([]int{1, 7919}).Draw(t, "step")
		parent := fmt.Sprintf("/%d-%d", n, step)
		names, there := made[[2]int{n, step}]
		if !there {
			create(t, parent)
			for i := range n {
				names = append(names, strconv.Itoa(i*step%10007))
				create(t, parent+"/"+names[i])
			}
			made[[2]int{n, step}] = names
		}
		names = slices.Clone(names)
		slices.Sort(names)
		edge := rapid.OneOf(rapid.Just(""), rapid.StringMatching(`[0-9]{1,4}`))
		w := window{find: rapid.SampledFrom([]string{"", "", "1", "99", "x"}).Draw(t, "find")}
		if rapid.Bool().Draw(t, "back") {
			w.before = edge.Draw(t, "before")
		} else {
			w.after = edge.Draw(t, "after")
		}
		names = slices.DeleteFunc(names, func(name string) bool { return !strings.Contains(name, w.find) })
		first, last := 0, len(names)
		if w.before != "" {
			last, _ = slices.BinarySearch(names, w.before)
			first = max(0, last-childrenShown)
		} else {
			for first < last && w.after != "" && names[first] <= w.after {
				first++
			}
			last = min(last, first+childrenShown)
		}
		w.collect(reader{all}, parent, nil)
		if !slices.Equal(w.names, names[first:last]) || w.skipped != first || w.found != len(names) {
			t.Fatalf("%d of %d behind %d, want %d of %d behind %d", len(w.names), w.found, w.skipped, last-first, len(names), first)
		}
	})
}

// TestSpaces: a node whose name ends with a space is another one, also when it is typed.
func TestSpaces(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, nil)
	c := r.client()
	r.Create(c, "/a", "without", zk.ModePersistent)
	r.Create(c, "/a ", "with", zk.ModePersistent)
	b := r.sites[0].browser(t)
	if root := b.get("tree").main(); !strings.Contains(root, " never") || strings.Contains(root, "never ago") { // /zookeeper has no mtime
		t.Errorf("the root's children: %s", root)
	}
	b.get("tree?path=/a+").has(200, " with ")
	b.get("tree?go=+/a").has(200, "without")
	b.get("tree?go=/a+").has(200, " with ")
	b.get("tree?go=/a␣").has(200, " with ")
	b.get("tree?go=/a++").has(404, "/a␣␣ does not exist")
	b.get("locks?path=/a").has(404, "No lock holders")
}

func TestSearchChildren(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, nil)
	c := r.client()
	for _, path := range []string{"/Äpfel", "/a b", "/other"} {
		r.Create(c, path, "", zk.ModePersistent)
	}
	for find, want := range map[string]string{"äPF": "Äpfel", "+other+": "other", "+": "a b"} {
		r.sites[0].browser(t).get("tree?find="+find).has(200, "1 to 1 of 1", want)
	}
}

// reader is the source of a tree that nobody changes.
type reader struct{ *tree.Tree }

func (r reader) Read(f func(*tree.Tree)) { f(r.Tree) }

// TestFindFolds: a search ignores case in every script, and Unicode normalization.
func TestFindFolds(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, nil)
	c := r.client()
	for find, name := range map[string]string{"σοφος": "ΣΟΦΟΣ", "STRASSE": "Straße", "CAFÉ": "cafe\u0301"} {
		r.Create(c, "/"+name, "", zk.ModePersistent)
		r.sites[0].browser(t).get("tree?find="+find).has(200, "1 to 1 of 1")
	}
}
