// Package discovery keeps the services of a server's tree (package catalog) up to date, for whoever asks for them: DNS (dnsd), and
// feeds over HTTP (feeds).
//
//	the server's loop ── Changed(path) ──▶ what to read again ──▶ one goroutine reads the tree ──▶ catalog.Book
//
// Writes are held up by no question: the loop only notes a path, and questions are answered from the Book. A node that not everybody
// may read (world:anyone), and list, is none.
package discovery

import (
	"slices"
	"sync"
	"time"

	"gopherwood/internal/coord/discovery/catalog"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/lists"
	"gopherwood/zk"
)

const (
	// maxNodes bounds the nodes that are known. A hundred thousand instances take some 100 MB.
	maxNodes = 1 << 20
	// maxChildren bounds those of one node that are read, so that one service leaves room for others.
	maxChildren = 1 << 17
	// readAtOnce is how many nodes are read while the tree can't change, and listAtOnce how many of their children are named then, but
	// for the last one's.
	readAtOnce = 256
	listAtOnce = 4096
	// restBetween is the pause between two rounds of reading, and restShare how many times as long as the round it is at least:
	// what changes all the time is read some times a second, and takes a fifth of a processor.
	restBetween = 20 * time.Millisecond
	restShare   = 4
)

// Source is whose tree it is.
type Source interface {
	// Read calls f with the tree, which doesn't change meanwhile.
	Read(f func(*tree.Tree))
}

// Directory is the services of one server's tree.
type Directory struct {
	roots []catalog.Root // constant

	notes *Notes // of what is to be read again

	mu sync.RWMutex
	// guarded by mu
	book   *catalog.Book
	loaded bool
	full   bool          // there are more nodes than maxNodes
	index  uint64        // grows with each change
	news   chan struct{} // closed at the next one
}

// New is an empty one.
func New(roots []catalog.Root) *Directory {
	return &Directory{roots: roots, notes: NewNotes(maxNodes, restBetween, restShare), book: catalog.NewBook(roots), index: 1, news: make(chan struct{})}
}

// Changed notes a node that was made, changed or deleted; deep: all below it may have been, too. It does not wait.
func (d *Directory) Changed(path string, deep bool) {
	if !d.notes.Wanted() {
		return
	}
	above := catalog.Root{Path: path}
	if !slices.ContainsFunc(d.roots, func(r catalog.Root) bool { return r.Has(path) || deep && above.Has(r.Path) }) {
		return
	}
	if deep {
		d.notes.AddAll()
	} else {
		d.notes.Add(path)
	}
}

// Start reads everything, and from then on what changes, until Close. A second call does nothing.
func (d *Directory) Start(src Source) {
	d.notes.Start(func(paths []string, all bool) {
		if all {
			d.load(src)
		} else {
			d.update(src, paths)
		}
	})
}

// Close ends the reading.
func (d *Directory) Close() { d.notes.Close() }

// node is what was found of one.
type node struct {
	path  string
	data  []byte
	there bool
}

// read reads some nodes, at least one, and appends those below them to below if it is not nil. Whoever writes waits for that: what the
// data mean is found out later.
func (d *Directory) read(src Source, paths []string, below *[]string) []node {
	found := make([]node, len(paths))
	src.Read(func(t *tree.Tree) {
		for i, path := range paths {
			if below != nil && len(*below) > listAtOnce {
				found = found[:i]
				return
			}
			found[i].path = path
			data, _, code := t.Get(path, nil)
			if code != zk.OK || !d.isShown(t, path) {
				continue
			}
			found[i].data, found[i].there = slices.Clone(data[:min(len(data), catalog.MaxRecordBytes+1)]), true
			if below != nil {
				n := len(*below)
				t.Children(path, nil, func(name []byte) bool {
					*below = append(*below, zk.Join(path, string(name)))
					return len(*below)-n < maxChildren
				})
			}
		}
	})
	return found
}

// isShown says whether everybody may list all that is between a node and its subtree's root.
func (d *Directory) isShown(t *tree.Tree, path string) bool {
	for !slices.ContainsFunc(d.roots, func(r catalog.Root) bool { return r.Path == path }) {
		if path = zk.Parent(path); !t.Permits(path, zk.PermRead, nil) {
			return false
		}
	}
	return true
}

// load reads everything anew. What is asked meanwhile is answered as before.
func (d *Directory) load(src Source) {
	book, full := catalog.NewBook(d.roots), false
	todo := lists.Map(d.roots, func(r catalog.Root) string { return r.Path })
	for len(todo) > 0 && !full {
		n := min(len(todo), readAtOnce)
		var below []string
		found := d.read(src, todo[:n], &below)
		for _, n := range found {
			if n.there {
				book.Put(n.path, n.data)
			}
		}
		todo = append(todo[len(found):], below...)
		full = book.Len() >= maxNodes
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.book, d.loaded, d.full = book, true, full
	d.tellLocked()
}

// update reads some nodes again.
func (d *Directory) update(src Source, paths []string) {
	for now := range slices.Chunk(paths, readAtOnce) {
		found := d.read(src, now, nil)
		d.mu.Lock()
		for _, n := range found {
			switch {
			case !n.there:
				d.book.Drop(n.path)
			case d.book.Len() < maxNodes || d.book.Holds(n.path):
				d.book.Put(n.path, n.data)
			default:
				d.full = true
			}
		}
		room := d.full && d.book.Len() < maxNodes*9/10
		d.tellLocked()
		d.mu.Unlock()
		if room { // for those that were left out
			d.Changed(zk.Root, true)
		}
	}
}

func (d *Directory) tellLocked() {
	d.index++
	close(d.news)
	d.news = make(chan struct{})
}

// Loaded says whether the tree has been read.
func (d *Directory) Loaded() bool {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.loaded
}

// Service is a service; nil: there is none, or it has no records. Nobody may change it.
func (d *Directory) Service(name string) *catalog.Service {
	d.mu.RLock()
	s, made := d.book.Made(name)
	d.mu.RUnlock()
	if made {
		return s
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.book.Service(name)
}

// Known says whether there is a service of that name, be it without instances, or one whose name ends so.
func (d *Directory) Known(name string) bool {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.book.Known(name)
}

// At are the services at an address, sorted.
func (d *Directory) At(addr string) []string {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.book.At(addr)
}

// Names are those of all services that have records, sorted, with the index of that state.
func (d *Directory) Names() ([]string, uint64) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.book.Names(), d.index
}

// Next is the index, and a channel that is closed when it grows.
func (d *Directory) Next() (index uint64, news <-chan struct{}) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.index, d.news
}

// Account is what monitors are told.
type Account struct {
	Nodes, Services int
	Conflicts       int  // names that several services claim
	Full            bool // some nodes are left out: there are more than maxNodes
}

// Account counts.
func (d *Directory) Account() Account {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return Account{d.book.Len(), d.book.Live(), d.book.Conflicts(), d.full}
}

// childrenAtOnce is how many children are looked at while the tree can't change, a matter of a millisecond or two.
const childrenAtOnce = 10_000

// EachChild calls take with the names of a node's children, newest first. Others may write in between; a child that
// exists throughout is taken exactly once. A name lasts as long as the call.
func EachChild(src Source, path string, auth []zk.ID, take func(name []byte)) (code zk.Code) {
	for page := (tree.Page{More: true, Next: tree.FirstPage()}); page.More; {
		src.Read(func(t *tree.Tree) {
			q := tree.PageRequest{Path: path, Auth: auth, From: page.Next, Steps: childrenAtOnce}
			page, code = tree.ListingsOf(t).Page(q, func(c *tree.PageChild) bool {
				take(c.Name)
				return true
			})
		})
	}
	return code
}
