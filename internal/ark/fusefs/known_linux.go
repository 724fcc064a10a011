package fusefs

import (
	"sync"
	"time"

	"gopherwood/internal/ark/namespace"
)

// known is what the mount remembers of the inodes that were used lately. Forgetting one only costs time.
type known struct {
	limit int // of each generation

	mu       sync.Mutex
	now, old map[namespace.Inode]*inode
}

type inode struct {
	attr    namespace.Attr
	fetched time.Time // attr was current at some time after this
	changed time.Time // by this mount: what was fetched before may be older than attr

	looked   version // when the kernel last got a name for it
	lookedAt time.Time

	pages    uint64 // the value of Edits that the kernel's pages are good for, with hasPages
	hasPages bool
}

// version differs after any change of a file or its names.
type version struct {
	names   uint32
	changed int64
	edits   uint64
}

func versionOf(a *namespace.Attr) version { return version{a.Names, a.Changed, a.Edits} }

// with calls use with an inode's record, which is empty if there was none.
func (k *known) with(id namespace.Inode, use func(*inode)) {
	k.mu.Lock()
	defer k.mu.Unlock()
	i := k.now[id]
	if i == nil {
		if i = k.old[id]; i == nil {
			i = &inode{}
		}
		if k.now == nil || len(k.now) >= k.limit {
			k.old, k.now = k.now, make(map[namespace.Inode]*inode)
		}
		k.now[id] = i
	}
	use(i)
}

func (k *known) get(id namespace.Inode) (found inode) {
	k.with(id, func(i *inode) { found = *i })
	return found
}

// fetched takes attributes that were asked for at a time. It returns them, or later ones.
func (k *known) fetched(a namespace.Attr, asked time.Time) namespace.Attr {
	k.with(a.ID, func(i *inode) {
		overtaken := i.changed.After(asked) || i.fetched.After(asked)
		if !overtaken || a.Edits >= i.attr.Edits && a.Changed > i.attr.Changed {
			i.attr, i.fetched = a, asked
		}
		a = i.attr
	})
	return a
}

// changed takes the attributes after a change by this mount, which was asked for at a time.
func (k *known) changed(a namespace.Attr, asked time.Time) {
	k.with(a.ID, func(i *inode) {
		i.attr, i.fetched, i.changed = a, asked, time.Now()
		if a.Names > 0 {
			i.looked = versionOf(&a)
		}
	})
}

// retries are the threads whose open has just failed with ESTALE.
type retries struct {
	mu sync.Mutex
	at map[uint32]time.Time
}

// first reports whether a thread's open is not the retry, and then expects one.
func (r *retries) first(pid uint32) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if at, ok := r.at[pid]; ok && time.Since(at) < retryWindow {
		delete(r.at, pid)
		return false
	}
	if r.at == nil || len(r.at) >= maxRetrying {
		r.at = make(map[uint32]time.Time)
	}
	r.at[pid] = time.Now()
	return true
}

// extend notes that a thread is still resolving its path, however long that has taken.
func (r *retries) extend(pid uint32, since time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if at, ok := r.at[pid]; ok && since.Sub(at) < retryWindow {
		r.at[pid] = time.Now()
	}
}

// over notes that a thread's open has ended.
func (r *retries) over(pid uint32) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.at, pid)
}
