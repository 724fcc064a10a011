package namespace

import (
	"cmp"

	"github.com/tidwall/btree"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/kv"
)

// Session is a client that has files open.
type Session uint64

// Tree is the namespace, in a database. One goroutine at a time may use it; others read a [Tree.View].
//
// After an error of the database, inodes and entries seem to be absent. Check [Tree.Err] before acting on a result.
type Tree struct {
	store    *kv.Store
	totals   totals
	ancestry ancestry

	opened cached[Opened]
	pins   cached[Pin]
	locks  cached[Lock]

	delegations cached[Delegation]
	conflicts   *Conflicts // nil unless searches are being watched

	leases  cached[HeldLease]
	holders *btree.BTreeG[HeldLease] // the leases that have a session, by lease

	quotas     cached[Quota]
	remover    *Remover // nil: removals are final
	trashMarks bool     // see Trash.SetRemover

	recovers bool // see Recovery.Enable

	purged Entry // the last that PurgeDir has removed, so that it need not skip the deleted records before it again
}

// Entry is a name in a directory.
type Entry struct {
	Dir  Inode  `cbor:"1,keyasint"`
	Name string `cbor:"2,keyasint"`
	ID   Inode  `cbor:"3,keyasint"`
	Kind Kind   `cbor:"-"`

	counted bool // see Counts
}

// Removed is an inode without links.
type Removed struct {
	ID Inode `cbor:"1,keyasint"`
	At int64 `cbor:"2,keyasint"`
	// MarkedForGC means that its chunks are being deleted, so it can't be pinned or opened.
	MarkedForGC bool `cbor:"3,keyasint,omitempty"`
}

// Opened is a session's open count for an inode.
type Opened struct {
	Session Session `cbor:"1,keyasint"`
	ID      Inode   `cbor:"2,keyasint"`
	Count   uint32  `cbor:"3,keyasint"`

	Buffered bool `cbor:"4,keyasint,omitempty"` // see Contents.Buffer
}

func openedKey(o Opened) []byte { return key(openedTable, uint64(o.Session), uint64(o.ID)) }

func openedLess(a, b Opened) bool {
	return cmp.Or(cmp.Compare(a.Session, b.Session), cmp.Compare(a.ID, b.ID)) < 0
}

// Open returns the tree in a database; it has only an empty root if there is none. The caller releases it.
func Open(db kv.DB) *Tree {
	t := load(db)
	if t.totals.Last == 0 {
		t.totals.Last = Root
		t.insert(&inode{Attr: Attr{ID: Root, Kind: Dir, Mode: initialRootMode}})
	}
	return t
}

func load(db kv.DB) *Tree {
	store := kv.NewStore(db)
	t := &Tree{
		store: store, opened: loadCached(store, openedTable, openedKey, openedLess), pins: loadCached(store, pinTable, pinKey, pinLess),
		locks: loadCached(store, lockTable, lockKey, lockLess), delegations: loadCached(store, delegationTable, delegationKey, delegationLess),
		quotas: loadCached(store, quotaTable, quotaKey, quotaLess),
	}
	LeasesOf(t).load()
	if value, found := store.Get([]byte{totalsTable}); found {
		t.fail(codec.Decode(value, &t.totals))
	}
	return t
}

// View returns a cheap snapshot that can be read while the tree changes. The caller releases it.
func (t *Tree) View() *Tree {
	store := t.store.View()
	return &Tree{
		store: store, totals: t.totals, opened: t.opened.view(store), pins: t.pins.view(store), locks: t.locks.view(store),
		delegations: t.delegations.view(store), quotas: t.quotas.view(store), purged: t.purged,
	}
}

// Release releases a tree or a view, and discards the changes that were not saved.
func (t *Tree) Release() { t.store.Close() }

// SaveDue reports whether enough has changed for [Tree.Saved]. Until then the changes are in memory.
func (t *Tree) SaveDue() bool { return t.store.Full() }

// Saved commits the changes to the database, atomically with those in b, and returns the tree that takes the place of t.
// That may wait for the disk, so it only reads t: views can be taken meanwhile. The caller then releases t.
func (t *Tree) Saved(b kv.Batch) (*Tree, error) {
	b.Set([]byte{totalsTable}, codec.Append(nil, t.totals))
	store, err := t.store.Spilled(b)
	saved := *t
	saved.store, saved.opened.store, saved.pins.store, saved.locks.store, saved.delegations.store = store, store, store, store, store
	saved.quotas.store, saved.leases.store = store, store
	return &saved, err
}

// Err returns the error of the database, or nil.
func (t *Tree) Err() error { return t.store.DB().Err() }

func (t *Tree) fail(err error) { t.store.DB().Fail(err) }

// Len returns the number of inodes, including removed ones that await deletion.
func (t *Tree) Len() int { return t.totals.Inodes }

// Names returns the number of directory entries.
func (t *Tree) Names() int { return t.totals.Names }

// Recalls returns a number that changes when a recalled lease ends, and when a delegation is recalled or a recalled one
// changes.
func (t *Tree) Recalls() uint64 { return t.totals.Recalls }

// Stat returns an inode's attributes.
func (t *Tree) Stat(id Inode) (Attr, error) {
	if n, found := t.get(id); found {
		return n.Attr, nil
	}
	return Attr{}, NotFound
}

// Lookup returns the attributes of a directory entry's inode.
func (t *Tree) Lookup(dir Inode, name string) (Attr, error) {
	if _, err := t.dir(dir); err != nil {
		return Attr{}, err
	}
	e, found := t.entry(dir, name)
	if !found {
		return Attr{}, NotFound
	}
	return t.Stat(e.ID)
}

// Has reports whether a directory that is not removed has an entry. Unlike Lookup, it does not read the entry's inode.
func (t *Tree) Has(e Entry) bool {
	if now, found := t.entry(e.Dir, e.Name); !found || now.ID != e.ID {
		return false
	}
	_, err := t.dir(e.Dir)
	return err == nil
}

// List returns up to limit entries of a directory, in order, that come after a name. It reads no inode of theirs.
func (t *Tree) List(dir Inode, after string, limit int) ([]Entry, error) {
	t.conflicts.Add(dir)
	if _, err := t.dir(dir); err != nil || limit <= 0 || t.isEmpty(dir) {
		return nil, err
	}
	return t.entriesAfter(dir, after, limit), nil
}

// dir returns a directory that is not removed.
func (t *Tree) dir(id Inode) (Attr, error) {
	a, err := t.Stat(id)
	switch {
	case err != nil:
		return a, err
	case a.Kind != Dir:
		return a, NotDir
	case a.Nlink == 0 && id != Root:
		return a, NotFound
	}
	return a, nil
}
