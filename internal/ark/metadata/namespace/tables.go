package namespace

import (
	"iter"

	"github.com/tidwall/btree"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/kv"
)

// totals are the counts that would otherwise take a scan.
type totals struct {
	Last        Inode `cbor:"1,keyasint"` // highest inode number allocated
	Inodes      int   `cbor:"2,keyasint,omitempty"`
	Names       int   `cbor:"3,keyasint,omitempty"`
	Ranges      int   `cbor:"4,keyasint,omitempty"`
	Garbage     int   `cbor:"5,keyasint,omitempty"` // the records of garbageTable; likewise the next two
	GarbageDirs int   `cbor:"6,keyasint,omitempty"`
	Unsettled   int   `cbor:"7,keyasint,omitempty"`

	InlineBytes int64  `cbor:"8,keyasint,omitempty"`
	Serial      uint64 `cbor:"9,keyasint,omitempty"`  // the highest HeldLease.Recall or Delegation.Serial
	Recalls     uint64 `cbor:"10,keyasint,omitempty"` // see Tree.Recalls

	Naming  bool        `cbor:"11,keyasint,omitempty"` // see DirNames
	NamedTo string      `cbor:"12,keyasint,omitempty"` // the key of the last entry that it has visited; empty: all
	Trash   TrashTotals `cbor:"13,keyasint,omitzero"`
	Expired int         `cbor:"14,keyasint,omitempty"` // the records of expiredTable

	SharedBytes int64   `cbor:"15,keyasint,omitempty"` // see Shares.Bytes
	Copy        copyJob `cbor:"16,keyasint,omitzero"`
	Queued      int     `cbor:"17,keyasint,omitempty"` // the records of queueTable
}

// get returns an inode's record.
func (t *Tree) get(id Inode) (n inode, found bool) {
	value, found := t.store.Get(key(inodeTable, id))
	if found {
		t.fail(n.decode(id, value))
	}
	return n, found
}

// inodes yields the records from an inode number on. Each is valid until the next one.
func (t *Tree) inodes(from Inode) iter.Seq[*inode] {
	return func(yield func(*inode) bool) {
		var n inode
		for k, value := range t.store.Scan(rest(key(inodeTable, from))) {
			if t.fail(n.decode(inodeIn(k), value)); t.Err() != nil || !yield(&n) {
				return
			}
		}
	}
}

// rest returns the keys from one on to the end of its table.
func rest(from []byte) kv.Range { return kv.Range{From: from, To: []byte{from[0] + 1}} }

// insert adds an inode whose number is not in use.
func (t *Tree) insert(n *inode) {
	t.store.Insert(key(inodeTable, n.ID), n.encode())
	t.totals.Inodes++
	t.index(n.ID, membership{}, n.membership())
}

// update changes an inode's record, which the caller has seen. change must not change the tree's inodes.
func (t *Tree) update(id Inode, change func(n *inode)) {
	n, found := t.get(id)
	if !found { // the database has failed
		return
	}
	before, size, changed := n.membership(), n.size(), n.Changed
	t.noteChange(&n, itsAttributes)
	change(&n)
	t.dropStaleAncestor(&n)
	n.expired, n.Changed = n.expired && n.isGarbage(), t.nextCtime(changed, n.Changed)
	t.store.Set(key(inodeTable, id), n.encode())
	t.index(id, before, n.membership())
	if n.size() != size && n.isCounted() {
		CountsOf(t).resized(&n, n.size().minus(size))
	}
}

// nextCtime returns the change time that follows the last one of an inode. Clients order its attributes by that.
func (t *Tree) nextCtime(last, now int64) int64 {
	if t.recovers && now < last {
		return last + 1
	}
	return now
}

// edit is update for the attributes.
func (t *Tree) edit(id Inode, change func(a *Attr)) {
	t.update(id, func(n *inode) { change(&n.Attr) })
}

// deleteInode deletes an inode with all that belongs to it.
func (t *Tree) deleteInode(id Inode) {
	WrittenOf(t).Truncate(id, 0)
	n, found := t.get(id)
	if !found {
		return
	}
	t.store.Delete(key(inodeTable, id))
	t.totals.Inodes--
	t.index(id, n.membership(), membership{})
	if c := (Contents{Tree: t}); !c.Shares().release(&n.Attr) && n.Inline {
		c.Inline().drop(n.DataID())
	}
	if n.Xattrs > 0 {
		XattrsOf(t).deleteAll(id)
	}
	if n.tracked && !n.complete {
		CountsOf(t).dropCursor(id)
	}
	t.quotas.Delete(Quota{Dir: id})
	LocksOf(t).deleteAll(id)
}

// membership says which indexes list an inode.
type membership struct {
	garbage, garbageDir, unsettled, expired bool
	content                                 Inode
}

func (n *inode) membership() membership {
	garbage := n.isGarbage()
	return membership{garbage, garbage && n.Kind == Dir, n.Unsettled(), n.expired && n.Kind != Dir, n.Content}
}

func (t *Tree) index(id Inode, before, after membership) {
	set := func(table byte, count *int, was, is bool) {
		if is && !was {
			t.store.Insert(key(table, id), nil)
			*count++
		} else if was && !is {
			t.store.Delete(key(table, id))
			*count--
		}
	}
	set(garbageTable, &t.totals.Garbage, before.garbage, after.garbage)
	set(garbageDirsTable, &t.totals.GarbageDirs, before.garbageDir, after.garbageDir)
	set(unsettledTable, &t.totals.Unsettled, before.unsettled, after.unsettled)
	set(expiredTable, &t.totals.Expired, before.expired, after.expired)
	if before.content != after.content && before.content != 0 {
		t.store.Delete(key(contentTable, before.content, id))
	}
	if before.content != after.content && after.content != 0 {
		t.store.Insert(key(contentTable, after.content, id), nil)
	}
}

// indexed yields the inodes of an index that has count records, from a number on. An empty index is not scanned: it may
// have many deleted records that compaction has yet to drop.
func (t *Tree) indexed(table byte, count int, from Inode) iter.Seq[Inode] {
	return func(yield func(Inode) bool) {
		if count == 0 {
			return
		}
		for k := range t.store.Scan(rest(key(table, from))) {
			if !yield(inodeIn(k)) {
				return
			}
		}
	}
}

// entry returns an entry of a directory.
func (t *Tree) entry(dir Inode, name string) (e Entry, found bool) {
	t.conflicts.Add(dir)
	e = Entry{Dir: dir, Name: name}
	value, found := t.store.Get(nameKey(entryTable, dir, name))
	if found {
		t.fail(e.decode(value))
	}
	return e, found
}

// entries yields the entries in a range of keys.
func (t *Tree) entries(r kv.Range) iter.Seq[Entry] {
	return func(yield func(Entry) bool) {
		for k, value := range t.store.Scan(r) {
			e := Entry{Dir: inodeIn(k), Name: string(k[numberKeyBytes:])}
			if t.fail(e.decode(value)); t.Err() != nil || !yield(e) {
				return
			}
		}
	}
}

func entriesOf(dir Inode) kv.Range { return kv.Prefix(key(entryTable, dir)) }

// entriesAfter returns up to limit entries of a directory that come after a name.
func (t *Tree) entriesAfter(dir Inode, after string, limit int) []Entry {
	return first(limit, t.entries(kv.Range{From: nameKey(entryTable, dir, after+"\x00"), To: entriesOf(dir).To}))
}

// insertEntry adds an entry whose name is free, and counts it in its directory, to which it applies change.
func (t *Tree) insertEntry(e Entry, change func(*Attr)) {
	t.store.Insert(nameKey(entryTable, e.Dir, e.Name), e.encode())
	if tracked := t.countEntry(e, 1, change); tracked {
		CountsOf(t).linked(e)
	}
}

func (t *Tree) countEntry(e Entry, by int, change func(*Attr)) (tracked bool) {
	t.totals.Names += by
	t.update(e.Dir, func(d *inode) {
		if d.entries += uint64(by); e.Kind == Dir {
			d.subdirs += uint64(by)
		}
		change(&d.Attr)
		t.noteChange(d, e.Name)
		tracked = d.tracked
	})
	return tracked
}

// cached is a table that is also kept in memory, as its size depends only on what clients have open.
type cached[T any] struct {
	*btree.BTreeG[T] // for reading
	store            *kv.Store
	key              func(T) []byte
}

func loadCached[T any](store *kv.Store, table byte, key func(T) []byte, less func(a, b T) bool) cached[T] {
	c := cached[T]{btree.NewBTreeGOptions(less, btree.Options{NoLocks: true}), store, key}
	for _, value := range store.Scan(rest([]byte{table})) {
		var one T
		store.DB().Fail(codec.Decode(value, &one))
		c.BTreeG.Set(one)
	}
	return c
}

func (c cached[T]) view(store *kv.Store) cached[T] { return cached[T]{c.Copy(), store, c.key} }

// Set adds or replaces a record, and reports whether there was one.
func (c cached[T]) Set(one T) (had bool) {
	if _, had = c.BTreeG.Set(one); had {
		c.store.Set(c.key(one), codec.Append(nil, one))
	} else {
		c.store.Insert(c.key(one), codec.Append(nil, one))
	}
	return had
}

// Delete deletes a record, and reports whether there was one.
func (c cached[T]) Delete(one T) (had bool) {
	if _, had = c.BTreeG.Delete(one); had {
		c.store.Delete(c.key(one))
	}
	return had
}

// upTo returns up to limit records, starting at from and while belongs is true, and reports whether there are more.
func (c cached[T]) upTo(limit int, from T, belongs func(T) bool) (all []T, more bool) {
	c.Ascend(from, func(o T) bool {
		more = belongs(o) && len(all) == limit
		if !belongs(o) || more {
			return false
		}
		all = append(all, o)
		return true
	})
	return all, more
}
