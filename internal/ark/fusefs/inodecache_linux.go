package fusefs

import (
	"cmp"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/namespace"
)

// inodeCache holds the state of recently used inodes, in two generations. An eviction only costs time.
type inodeCache struct {
	limit int           // of each generation
	root  atomic.Uint64 // the subdirectory that is mounted, or 0

	mu       sync.Mutex
	now, old map[namespace.Inode]*inode
}

type inode struct {
	attr    namespace.Attr // as the metadata servers have sent it
	fetched time.Time      // attr was current at some time after this
	changed time.Time      // last change by this mount; results requested earlier may be older than attr

	looked   version // at the kernel's last lookup
	lookedAt time.Time
	length   int64 // reported in that lookup

	pages      uint64 // the Attr.Edits for which the kernel's pages are valid, if hasPages
	hasPages   bool
	generation uint64 // of the cluster, when it was last opened

	dir  namespace.Inode // dir and name are the entry that this mount last saw
	name string

	cached []cachedName // see paths; copy-on-write
}

// version differs after any change of a file or its names.
type version struct {
	names   uint32
	changed int64
	edits   uint64
	access  access
}

// access is what the kernel checks before an open.
type access struct{ mode, uid, gid uint32 }

func versionOf(a *namespace.Attr) version {
	return version{a.Nlink, a.Changed, a.Edits, access{a.Mode, a.UID, a.GID}}
}

// newer reports whether the metadata servers have certainly sent a after b.
func newer(a, b *namespace.Attr) bool {
	return a.Edits > b.Edits || a.Edits == b.Edits && a.Changed > b.Changed
}

func (k *inodeCache) rootID() namespace.Inode {
	return cmp.Or(namespace.Inode(k.root.Load()), namespace.Root)
}

// with calls use with an inode's record, which is empty if there was none.
func (k *inodeCache) with(id namespace.Inode, use func(*inode)) {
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

func (k *inodeCache) get(id namespace.Inode) (found inode) {
	k.with(id, func(i *inode) { found = *i })
	return found
}

// fetched records attributes that were requested at the given time. It returns the newest known attributes.
func (k *inodeCache) fetched(a namespace.Attr, requested time.Time) namespace.Attr {
	k.with(a.ID, func(i *inode) {
		overtaken := i.changed.After(requested) || i.fetched.After(requested)
		if !overtaken || newer(&a, &i.attr) {
			i.attr, i.fetched = a, requested
		}
		a = i.attr
	})
	return a
}

// changed records the attributes after a change that this mount requested at the given time.
func (k *inodeCache) changed(a namespace.Attr, requested time.Time) {
	k.with(a.ID, func(i *inode) {
		if overtaken := i.changed.After(requested) || i.fetched.After(requested); !overtaken || !newer(&i.attr, &a) {
			i.attr, i.fetched = a, requested
		}
		if i.changed = time.Now(); a.Nlink > 0 {
			i.looked = versionOf(&a)
		}
	})
}

// unlinked records a deferred removal of one of an inode's names. The next use fetches its attributes.
func (k *inodeCache) unlinked(id namespace.Inode) {
	k.with(id, func(i *inode) { i.attr.Nlink, i.fetched, i.changed = max(i.attr.Nlink, 1)-1, time.Time{}, time.Now() })
}

// path returns the path under which this mount last saw an inode. It starts with "..." if a directory was forgotten, and
// is empty if the inode's own name was.
func (k *inodeCache) path(id namespace.Inode) (path string) {
	for depth := 0; id != k.rootID(); depth++ {
		i := k.get(id)
		switch {
		case i.name == "" && depth == 0:
			return ""
		case i.name == "" || depth == maxLoggedDepth:
			return "..." + path
		}
		id, path = i.dir, "/"+i.name+path
	}
	return cmp.Or(path, "/")
}
