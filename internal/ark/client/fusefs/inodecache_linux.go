package fusefs

import (
	"cmp"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/common/recent"
	"gopherwood/internal/ark/metadata/namespace"
)

// inodeCache holds the state of recently used inodes. An eviction only costs time.
type inodeCache struct {
	root atomic.Uint64 // the subdirectory that is mounted, or 0

	mu     sync.Mutex
	all    recent.Map[namespace.Inode, *inode]
	pinned map[namespace.Inode]*inode // of open files
}

type inode struct {
	attr    namespace.Attr // as the metadata servers have sent it
	fetched time.Time      // attr was current at some time after this
	changed time.Time      // last change by this mount; results requested earlier may be older than attr

	shown      shownAttr
	resizing   resizing
	unverified bool // of a file: a lookup has been answered from the cache, and the servers have not been asked since
	volatile   bool // an open has found such an answer out of date, so lookups ask the servers
	listed     bool // attr came with a listing, and has saved no lookup yet
	ahead      aheadCredit
	pins       int

	accessChanges uint64       // of shown.access
	invalidated   invalidation // the last one that has returned

	dir  namespace.Inode // dir and name are the entry that this mount last saw
	name string
}

// shownAttr is what the kernel was last told about an inode.
type shownAttr struct {
	modified timestamp
	length   int64 // or the end of a later write
	access   access
}

// invalidation has made the kernel drop a node's attributes, after a number of changes of its mode or owner.
type invalidation struct{ node, accessChanges uint64 }

// access is what the kernel checks before an open.
type access struct{ mode, uid, gid uint32 }

func accessRights(a *namespace.Attr) access { return access{a.Mode, a.UID, a.GID} }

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
	i := k.pinned[id]
	if i == nil {
		i, _ = k.all.Get(id)
	}
	if i == nil {
		i = &inode{}
		k.all.Set(id, i)
	}
	use(i)
}

// pin keeps an inode's record until unpin has been called as often.
func (k *inodeCache) pin(id namespace.Inode) {
	k.with(id, func(i *inode) {
		if k.pinned == nil {
			k.pinned = make(map[namespace.Inode]*inode)
		}
		i.pins++
		k.pinned[id] = i
	})
}

func (k *inodeCache) unpin(id namespace.Inode) {
	k.with(id, func(i *inode) {
		i.pins--
		if i.pins == 0 {
			delete(k.pinned, id)
			k.all.Set(id, i)
		}
	})
}

func (k *inodeCache) get(id namespace.Inode) (found inode) {
	k.with(id, func(i *inode) { found = *i })
	return found
}

// fetched records attributes that were requested at the given time. It returns the newest known attributes.
func (k *inodeCache) fetched(a namespace.Attr, requested time.Time) namespace.Attr {
	k.with(a.ID, func(i *inode) {
		i.noteFetched(&a, requested)
		a = i.attr
	})
	return a
}

func (i *inode) noteFetched(a *namespace.Attr, requested time.Time) {
	overtaken := i.changed.After(requested) || i.fetched.After(requested)
	if !overtaken || newer(a, &i.attr) {
		i.attr, i.fetched = *a, requested
	}
}

// changed records the attributes after a change that this mount requested at the given time.
func (k *inodeCache) changed(a namespace.Attr, requested time.Time) {
	k.with(a.ID, func(i *inode) {
		if overtaken := i.changed.After(requested) || i.fetched.After(requested); !overtaken || !newer(&i.attr, &a) {
			i.attr, i.fetched = a, requested
		}
		i.changed = time.Now()
	})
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
