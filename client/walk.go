package client

import (
	"context"
	"slices"
	"strings"

	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/zk"
)

// Entry is a node that Walk has found.
type Entry struct {
	Path   string
	Depth  int     // levels below the root of the walk
	Stat   zk.Stat // zero if Denied
	Denied bool    // the node may not be read, so what is below it is unknown

	Nodes int64 // in its subtree, itself included
	Bytes int64 // of their data
}

// WalkOptions limits a walk. The zero value visits everything.
type WalkOptions struct {
	// Depth is how many levels below the root are visited; 0 is all. Deeper nodes still count in Entry.Nodes and
	// Entry.Bytes, mostly without leaving the server, and are visited if they are Denied.
	Depth int

	// Progress is told now and then how many nodes have been found. Nil: nobody is.
	Progress func(nodes int64)
}

// Walk calls visit for root and every node below it: a node after all of its descendants, otherwise in no order. So
// visit may delete the node. An error from visit ends the walk. All calls come from the caller's goroutine.
//
// Walk reads in pages, like AllChildren. It is no snapshot: nodes that exist throughout are visited exactly once, others
// may or may not be. It fails if root does not exist or may not be read.
func (c *Client) Walk(ctx context.Context, root string, o WalkOptions, visit func(Entry) error) error {
	w := walker{c: c, options: o, visit: visit, pageBytes: pageBytes}
	return w.walk(ctx, root)
}

// Describe calls visit for each child of a node, in no order, in bounded memory. Entry.Nodes and Entry.Bytes are those
// of the child alone. An error from visit ends the listing.
func (c *Client) Describe(ctx context.Context, path string, visit func(Entry) error) error {
	for l := c.newListing(path, wire.PageStats); !l.done; {
		p, err := l.next(ctx)
		if err != nil {
			return err
		}
		for i, name := range p.names {
			if err := visit(entryOf(zk.Join(path, name), 1, &p.details[i])); err != nil {
				return err
			}
		}
	}
	return nil
}

func entryOf(path string, depth int, d *wire.PageDetail) Entry {
	return Entry{Path: path, Depth: depth, Stat: d.Stat, Denied: !d.Readable, Nodes: 1 + d.Nodes, Bytes: int64(d.Stat.DataLength) + d.Bytes}
}

// walker goes depth first, walkersAtOnce directories at a time. So it remembers a few pages for each level, of which it
// keeps only the nodes that have children.
type walker struct {
	c       *Client
	options WalkOptions
	visit   func(Entry) error
	todo    []*directory // a stack of those that have pages to read
	found   int64

	pageBytes int // of all pages that are read at a time
}

// directory is a node whose subtree is being walked.
type directory struct {
	Entry   // Path is only the name until the first page is read, since paths may be long
	parent  *directory
	listing *listing // nil before the first page
	open    int      // subdirectories that are not finished, plus one until the last page was read
	gone    bool
}

func (w *walker) walk(ctx context.Context, root string) error {
	top := &directory{Entry: Entry{Path: root, Nodes: 1}, open: 1}
	for w.todo, w.found = []*directory{top}, 1; len(w.todo) > 0; {
		rest := max(0, len(w.todo)-walkersAtOnce)
		batch := slices.Clone(w.todo[rest:])
		w.todo = slices.Delete(w.todo, rest, len(w.todo))
		pages, errs := w.read(ctx, batch)
		for i, dir := range batch {
			if err := w.take(dir, &pages[i], errs[i]); err != nil {
				return err
			}
		}
		if w.options.Progress != nil {
			w.options.Progress(w.found)
		}
	}
	return nil
}

// read reads the next page of each directory, concurrently.
func (w *walker) read(ctx context.Context, batch []*directory) ([]page, []error) {
	pages, errs := make([]page, len(batch)), make([]error, len(batch))
	size := max(w.pageBytes/len(batch), minPageBytes)
	if len(w.todo) > crowdedWalk {
		size = crowdedPageBytes
	}
	for _, dir := range batch {
		if dir.listing == nil {
			w.open(dir)
		}
		dir.listing.req.MaxBytes = int32(size)
	}
	concurrent.Each(len(batch), len(batch), func(i int) { pages[i], errs[i] = batch[i].listing.next(ctx) })
	return pages, errs
}

func (w *walker) open(dir *directory) {
	if dir.parent != nil {
		dir.Path = zk.Join(dir.parent.Path, dir.Path)
	}
	flags := wire.PageStats
	if w.options.Depth > 0 && dir.Depth+1 >= w.options.Depth {
		flags |= wire.PageUsage
	}
	dir.listing = w.c.newListing(dir.Path, flags)
	dir.listing.optional = true
}

// take visits the children in a page that need no listing of their own, and remembers the others.
func (w *walker) take(dir *directory, p *page, err error) error {
	switch {
	case err == nil:
	case dir.parent != nil && isCode(err, zk.ErrNoNode):
		dir.gone = true
		return w.finish(dir)
	case dir.parent != nil && isCode(err, zk.ErrNoAuth):
		dir.Denied, dir.Stat = true, zk.Stat{}
		return w.finish(dir)
	default:
		return err
	}
	dir.Bytes += int64(p.stat.DataLength - dir.Stat.DataLength)
	if dir.Stat = p.stat; !dir.listing.done {
		w.todo = append(w.todo, dir)
	}
	for i, name := range p.names {
		d := &wire.PageDetail{Readable: true} // until its own listing says more
		if p.details != nil {
			d = &p.details[i]
		}
		e := entryOf(name, dir.Depth+1, d)
		w.found += e.Nodes
		if p.details == nil || d.Stat.NumChildren > 0 && !d.Counted {
			e.Path = strings.Clone(name) // not the whole reply
			dir.open++
			w.todo = append(w.todo, &directory{Entry: e, parent: dir, open: 1})
			continue
		}
		e.Path = zk.Join(dir.Path, name)
		if err := w.report(e, dir); err != nil {
			return err
		}
	}
	if !dir.listing.done {
		return nil
	}
	return w.finish(dir)
}

// finish notes that dir's last page was read, and visits it and its ancestors as far as they wait for nothing else.
func (w *walker) finish(dir *directory) error {
	for dir.listing = nil; dir != nil; dir = dir.parent {
		if dir.open--; dir.open > 0 {
			break
		}
		if dir.gone {
			continue
		}
		if err := w.report(dir.Entry, dir.parent); err != nil {
			return err
		}
	}
	return nil
}

func (w *walker) report(e Entry, parent *directory) error {
	if parent != nil {
		parent.Nodes, parent.Bytes = parent.Nodes+e.Nodes, parent.Bytes+e.Bytes
	}
	if w.options.Depth > 0 && e.Depth > w.options.Depth && !e.Denied {
		return nil
	}
	return w.visit(e)
}
