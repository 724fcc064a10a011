package tree

import (
	"cmp"
	"math"
	"slices"

	"gopherwood/zk"
)

// Siblings are linked in descending order of czxid: a new node goes first, and loading a snapshot sorts the lists that
// an import left in another order. So a czxid marks a place in a listing that survives every deletion and means the same
// on every server. It cannot tell the children of one transaction apart, so a page never splits them.

// Cursor is a place in the listing of a node's children.
type Cursor struct {
	Czxid int64  // the children still to come are those created at or before it
	Hint  string // a child at or before that place, which saves the search for it; ignored if it is gone or wrong
}

// FirstPage is the cursor at which a listing begins.
func FirstPage() Cursor { return Cursor{Czxid: math.MaxInt64} }

// PageRequest says which page of a listing to read.
type PageRequest struct {
	Path  string
	Auth  []zk.ID
	From  Cursor
	Steps int  // the page ends after about this many nodes were visited
	Usage bool // add up what is below each child, as far as Steps allows
}

// Page is the outcome of a PageRequest. It may have had no children although more follow.
type Page struct {
	Stat  zk.Stat // of the parent
	More  bool
	Next  Cursor // if More
	Steps int    // nodes visited
}

// Usage is what is below a node, at any depth.
type Usage struct {
	Nodes int64
	Bytes int64 // of their data
}

// PageChild is one child in a page. It lasts as long as the call that it is passed to.
type PageChild struct {
	Name    []byte
	Below   Usage // if Counted
	Counted bool  // false if not asked for, if the subtree is too large, or if part of it may not be read

	p *pager
	r *record
}

// Stat is the child's Stat; ok is false if the requester may not read the child.
func (c *PageChild) Stat() (stat zk.Stat, ok bool) {
	if !c.p.t.allowed(c.r.acl, zk.PermRead, c.p.auth) {
		return zk.Stat{}, false
	}
	return c.r.stat(), true
}

// Listings reads large directories and subtrees in bounded steps, between which the tree may change. The rules for
// readers of the tree apply to each step.
type Listings struct{ t *Tree }

// ListingsOf returns the listings of t.
func ListingsOf(t *Tree) Listings { return Listings{t} }

// Page gives yield the next children, newest first. Once yield returns false, the page ends with the last child of
// that transaction. Following Page.Next yields every child that exists throughout exactly once, and none that is
// created after the first page.
func (l Listings) Page(req PageRequest, yield func(*PageChild) bool) (Page, zk.Code) {
	t := l.t
	parent, code := t.readable(req.Path, zk.PermRead, req.Auth)
	if code != zk.OK {
		return Page{}, code
	}
	p := &pager{t: t, auth: req.Auth}
	page, child, room, last := Page{Stat: parent.stat()}, PageChild{p: p}, true, int64(math.MaxInt64)
	for id := p.start(parent, &req); id != 0; id = child.r.next {
		r := t.nodes.at(id)
		if (!room || p.steps >= max(req.Steps, 1)) && (r.czxid != last || r.czxid > req.From.Czxid) {
			page.More, page.Next = true, Cursor{Czxid: min(r.czxid, req.From.Czxid), Hint: string(t.name(r))}
			break
		}
		p.steps++
		if child.r, last = r, r.czxid; r.czxid > req.From.Czxid {
			continue
		}
		if child.Name = t.name(r); req.Usage {
			child.Below, child.Counted = p.usage(id, min(req.Steps, 2*req.Steps-p.steps))
		}
		room = yield(&child) && room
	}
	page.Steps = p.steps
	return page, zk.OK
}

// IsLarge reports whether there are more than n nodes below a node, after at most n steps.
func (l Listings) IsLarge(path string, n int) bool {
	id := l.t.find(path)
	if id == 0 {
		return false
	}
	p := pager{t: l.t, auth: []zk.ID{{Scheme: SchemeSuper}}}
	_, counted := p.usage(id, n)
	return !counted
}

// pager is the work of one page.
type pager struct {
	t     *Tree
	auth  []zk.ID
	steps int
}

// start is the child at which to begin looking for the cursor's place.
func (p *pager) start(parent *record, req *PageRequest) uint32 {
	if parent.numChildren() == 0 {
		return 0
	}
	if req.From.Hint == "" {
		return parent.child
	}
	nodes := &p.t.nodes
	if id := p.t.find(zk.Join(orRoot(req.Path), req.From.Hint)); id != 0 {
		if r := nodes.at(id); nodes.at(r.parent) == parent && r.prev != 0 && nodes.at(r.prev).czxid > req.From.Czxid {
			return id
		}
	}
	return parent.child
}

// usage adds up the subtree of top. It gives up at a node that may not be listed, or after limit nodes.
func (p *pager) usage(top uint32, limit int) (u Usage, counted bool) {
	t := p.t
	for id := top; id != 0; id = t.after(id, top) {
		r := t.nodes.at(id)
		if id != top {
			p.steps++
			u.Nodes++
			u.Bytes += int64(max(r.dataLen, 0))
		}
		if u.Nodes+int64(r.numChildren()) > int64(max(limit, 0)) || !t.allowed(r.acl, zk.PermRead, p.auth) {
			return Usage{}, false
		}
	}
	return u, true
}

// orderSiblings links the children of parent in descending order of czxid. Ties keep their order.
func orderSiblings(nodes *arena[record], parent uint32) {
	type sibling struct {
		czxid     int64
		place, id uint32
	}
	all := make([]sibling, 0, nodes.at(parent).children)
	for id := nodes.at(parent).child; id != 0; id = nodes.at(id).next {
		all = append(all, sibling{nodes.at(id).czxid, uint32(len(all)), id})
	}
	slices.SortFunc(all, func(a, b sibling) int { return cmp.Or(cmp.Compare(b.czxid, a.czxid), cmp.Compare(a.place, b.place)) })
	link, prev := &nodes.edit(parent).child, uint32(0)
	for _, s := range all {
		r := nodes.edit(s.id)
		*link, r.prev = s.id, prev
		link, prev = &r.next, s.id
	}
	*link = 0
}
