package client

import (
	"context"

	"gopherwood/internal/ark/common/recent"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// Names is a cache of directory entries that is never stale. It keeps what the servers have answered under a lease
// (see namespace.Lease), and a command that conflicts with a lease is applied only after that has been released or has
// expired. The client's own commands by inode recall nothing; they remove their entries from the cache before they are
// sent.
//
// No call waits for a lease. Without one, nothing is cached.
type Names struct {
	leases leases // its mutex guards the fields below

	entries  recent.Map[entryKey, leasedEntry]
	subtrees recent.Map[namespace.Inode, *lease] // of directories that are below one with a subtree lease
	removals [removalStripes]removals            // by directory
}

type entryKey struct {
	dir  namespace.Inode
	name string
}

// CachedEntry is what a name refers to. Of a directory, no other client has changed the mode or the owner.
type CachedEntry struct {
	ID             namespace.Inode
	Mode, UID, GID uint32
}

type leasedEntry struct {
	CachedEntry
	kind  namespace.Kind
	lease *lease
}

// removals counts the client's own commands that remove entries. An answer that overlaps one may be out of date.
type removals struct{ begun, ended uint64 }

// coverage is what allows the answer to a query about a directory to be cached, as of before it was sent.
type coverage struct {
	dir              namespace.Inode
	subdirs, subtree *lease // either may be nil
	ended            uint64 // of the directory's removals
}

// Names returns the client's cache of directory entries.
func (c *Client) Names() *Names { return &c.names }

func (n *Names) init(c *Client) {
	n.leases.init(c)
	n.entries.Limit, n.subtrees.Limit = cachedNames, cachedNames
}

// Cached returns what a name refers to now, or false if the servers have to be asked.
func (n *Names) Cached(dir namespace.Inode, name string) (CachedEntry, bool) {
	n.leases.mu.Lock()
	defer n.leases.mu.Unlock()
	e, _ := n.entries.Get(entryKey{dir, name})
	now := n.leases.c.cfg.LeaseClock()
	if !e.lease.isHeld() || !now.Before(e.lease.until) {
		return CachedEntry{}, false
	}
	e.lease.used = now
	if e.kind == namespace.Dir {
		n.inheritLocked(e.ID, n.subtreeLocked(dir))
	}
	return e.CachedEntry, true
}

// Ask is [Client.Ask] for a name in a directory, or for a listing with attributes. It caches the entries that its
// leases cover, and acquires a lease on the subdirectories of a directory in which it has found one by name.
func (n *Names) Ask(ctx context.Context, q *wire.Query) (*wire.QueryResult, error) {
	covered := n.coverageOf(q.Inode)
	r, err := n.leases.c.Ask(ctx, q)
	if err != nil {
		return r, err
	}
	n.leases.mu.Lock()
	defer n.leases.mu.Unlock()
	for i := range r.Attrs {
		n.learnLocked(&covered, r.Names[i], &r.Attrs[i])
	}
	if q.Name != "" {
		n.learnLocked(&covered, q.Name, &r.Attr)
		if r.Attr.Kind == namespace.Dir && !covered.subtree.isHeld() {
			n.leases.wantLocked(namespace.Lease{Dir: q.Inode})
		}
	}
	return r, nil
}

// Covers reports whether entries of all kinds are cached for a directory.
func (n *Names) Covers(dir namespace.Inode) bool { return n.coverageOf(dir).subtree != nil }

// Cover asks for a lease on a directory's subtree, so that Covers may soon be true.
func (n *Names) Cover(dir namespace.Inode) {
	n.leases.mu.Lock()
	defer n.leases.mu.Unlock()
	n.leases.wantLocked(namespace.Lease{Dir: dir, Subtree: true})
}

func (n *Names) coverageOf(dir namespace.Inode) coverage {
	n.leases.mu.Lock()
	defer n.leases.mu.Unlock()
	return coverage{dir, n.leases.held[namespace.Lease{Dir: dir}], n.subtreeLocked(dir), n.removalsIn(dir).ended}
}

// subtreeLocked returns a subtree lease that is known to cover a directory, or nil.
func (n *Names) subtreeLocked(dir namespace.Inode) *lease {
	if l, _ := n.subtrees.Get(dir); l.isHeld() {
		return l
	}
	if l := n.leases.held[namespace.Lease{Dir: dir, Subtree: true}]; l.isHeld() {
		return l
	}
	return nil
}

// inheritLocked records that a directory is covered by its parent's subtree lease, which may be nil.
func (n *Names) inheritLocked(dir namespace.Inode, subtree *lease) {
	if subtree.isHeld() {
		n.subtrees.Set(dir, subtree)
	}
}

// learnLocked caches an entry, if a lease has covered it since before it was asked for.
func (n *Names) learnLocked(covered *coverage, name string, a *namespace.Attr) {
	if n.removalsIn(covered.dir).begun != covered.ended {
		return
	}
	l := covered.subtree
	if a.Kind == namespace.Dir {
		n.inheritLocked(a.ID, l)
		if covered.subdirs.isHeld() { // it is recalled less often
			l = covered.subdirs
		}
	}
	if l.isHeld() {
		n.entries.Set(entryKey{covered.dir, name}, leasedEntry{CachedEntry{a.ID, a.Mode, a.UID, a.GID}, a.Kind, l})
	}
}

func (n *Names) removalsIn(dir namespace.Inode) *removals { return &n.removals[dir%removalStripes] }

// beginChange keeps the entries that a command may remove out of the cache, until end is called. By then the command
// must have been applied, or be certain never to be.
func (n *Names) beginChange(cmd *wire.Command) (end func()) {
	if !cmd.RemovesEntry() {
		return func() {}
	}
	keys := []entryKey{{cmd.Dir, cmd.Name}}
	if cmd.ToDir != 0 {
		keys = append(keys, entryKey{cmd.ToDir, cmd.ToName})
	}
	n.leases.mu.Lock()
	defer n.leases.mu.Unlock()
	for _, k := range keys {
		n.entries.Delete(k)
		n.removalsIn(k.dir).begun++
	}
	return func() {
		n.leases.mu.Lock()
		defer n.leases.mu.Unlock()
		for _, k := range keys {
			n.removalsIn(k.dir).ended++
		}
	}
}
