package fusefs

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

type entryName struct {
	dir  namespace.Inode
	name string
}

// Lookup answers with the inode that a name refers to now. If the name is cached, the attributes are at most
// Config.CacheTimeout old.
func (n names) Lookup(cancel <-chan struct{}, in *fuse.InHeader, name string, out *fuse.EntryOut) fuse.Status {
	m, parent, began := n.m, in.NodeId, time.Now()
	entry := entryName{m.inode(node(in)), name}
	if a, requested, ok := m.cachedEntry(entry); ok {
		m.fillEntry(parent, entry, a, requested, out)
		m.counters.noteRequest(in.Opcode, began)
		return fuse.OK
	}
	return m.serveByPath(cancel, in, func(ctx context.Context) error {
		entry.dir = node(in) // the root is known only once the mount is connected
		requested := time.Now()
		r, err := m.client.Names().Ask(ctx, &wire.Query{Inode: entry.dir, Name: name, Data: m.lookups.expectsOpen()})
		if err != nil {
			return err
		}
		m.nodes.noteGeneration(r.Generation)
		m.lookAhead(ctx, entry)
		m.lookups.record(r.Attr.ID, r, requested)
		m.fillEntry(parent, entry, m.inodes.fetched(r.Attr, requested), requested, out)
		return nil
	})
}

// cachedEntry returns the attributes of an entry, and when they were requested, if it can do without the servers.
func (m *mount) cachedEntry(entry entryName) (a namespace.Attr, requested time.Time, ok bool) {
	e, cached := m.client.Names().Cached(entry.dir, entry.name)
	if !cached {
		return a, requested, false
	}
	listed := false
	m.inodes.with(e.ID, func(i *inode) {
		a, requested = i.attr, i.fetched
		ok = m.remainingTTL(requested) > 0 && !i.volatile && accessRights(&a) == access{e.Mode, e.UID, e.GID}
		if ok {
			listed, i.listed = i.listed, false
			i.unverified = a.Kind == namespace.File
		}
	})
	if ok && a.Kind == namespace.File {
		m.lookups.record(e.ID, nil, time.Now())
	}
	if listed {
		m.inodes.with(entry.dir, func(dir *inode) { dir.ahead.add(aheadPerHit) })
	}
	return a, requested, ok
}

// aheadCredit is how many entries of a directory are worth fetching with their attributes. A listing earns some, as
// programs often go on to stat the entries in order, and so does each lookup that such an entry has saved.
type aheadCredit struct {
	entries int
	earned  time.Time
}

func (c *aheadCredit) available() int {
	if time.Since(c.earned) > aheadFor {
		return 0
	}
	return c.entries
}

func (c *aheadCredit) add(entries int) {
	c.entries, c.earned = min(c.available()+entries, listNames), time.Now()
}

// lookAhead fetches the entries after one that had to be looked up, or asks for the lease that this needs.
func (m *mount) lookAhead(ctx context.Context, after entryName) {
	var count int
	m.inodes.with(after.dir, func(dir *inode) { count = dir.ahead.available() })
	if count < minAhead || m.cfg.CacheTimeout == 0 {
		return
	}
	if !m.client.Names().Covers(after.dir) {
		m.client.Names().Cover(after.dir)
		return
	}
	m.inodes.with(after.dir, func(dir *inode) { count, dir.ahead.entries = dir.ahead.entries, 0 })
	if count > 0 {
		_, _ = m.listAttrs(ctx, after, count) // the lookups that follow report an error
	}
}

// listAttrs lists a directory from after a name, and caches the entries with their attributes.
func (m *mount) listAttrs(ctx context.Context, after entryName, count int) (*wire.QueryResult, error) {
	requested := time.Now()
	r, err := m.client.Names().Ask(ctx, &wire.Query{Inode: after.dir, List: true, After: after.name, Count: count})
	if err != nil {
		return nil, err
	}
	for _, a := range r.Attrs {
		m.inodes.with(a.ID, func(i *inode) {
			i.noteFetched(&a, requested)
			i.listed = true
		})
	}
	return r, nil
}

// recentLookups saves an open from asking the servers again.
//
// An open by path follows a lookup in the same system call. A slot has the answer that was requested last, so that is
// no older than the call. An open without a path follows another call's lookup, so an answer is used only within
// reuseWindow.
type recentLookups struct {
	dataFor atomic.Int32 // further lookups that also ask for the data of a small file

	mu    sync.Mutex
	slots [lookupSlots]recentLookup // by inode
}

type recentLookup struct {
	result              *wire.QueryResult // nil: the lookup was answered from the cache
	requested, answered time.Time
}

// expectsOpen reports whether a lookup is probably that of an open, as files have been opened lately.
func (l *recentLookups) expectsOpen() bool { return l.dataFor.Load() > 0 && l.dataFor.Add(-1) >= 0 }

func (l *recentLookups) record(id namespace.Inode, result *wire.QueryResult, requested time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if slot := &l.slots[id%lookupSlots]; !requested.Before(slot.requested) {
		*slot = recentLookup{result, requested, time.Now()}
	}
}

// forOpen returns the lookup that an open of a file may use, or false.
func (l *recentLookups) forOpen(id namespace.Inode) (recentLookup, bool) {
	l.dataFor.Store(dataLookups)
	l.mu.Lock()
	defer l.mu.Unlock()
	slot := l.slots[id%lookupSlots]
	return slot, slot.result != nil && slot.result.Attr.ID == id && time.Since(slot.answered) < reuseWindow
}
