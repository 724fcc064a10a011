package namespace

import (
	"iter"

	"gopherwood/internal/ark/common/kv"
)

// Part is one record of a tree in the snapshots of versions up to 0.3.0, which list the written ranges first.
// Exactly one field is set.
type Part struct {
	Last    Inode    `cbor:"1,keyasint,omitempty"` // the highest inode number allocated
	Inode   *Attr    `cbor:"2,keyasint,omitempty"`
	Entry   *Entry   `cbor:"3,keyasint,omitempty"`
	Removed *Removed `cbor:"4,keyasint,omitempty"`
	Opened  *Opened  `cbor:"5,keyasint,omitempty"`
	Xattr   *Xattr   `cbor:"6,keyasint,omitempty"`
	Pin     *Pin     `cbor:"7,keyasint,omitempty"`
	Lock    *Lock    `cbor:"8,keyasint,omitempty"`
}

// Parts yields all parts of the tree, in the order of Part's fields. Each is valid until the next one.
func (t *Tree) Parts(yield func(Part) bool) {
	_ = yield(Part{Last: t.totals.Last}) &&
		each(t.inodes(0), func(n *inode) bool { return yield(Part{Inode: &n.Attr}) }) &&
		each(t.entries(rest([]byte{entryTable})), func(e Entry) bool { return yield(Part{Entry: &e}) }) &&
		each(t.inodes(0), func(n *inode) bool {
			return !n.removed || yield(Part{Removed: &Removed{n.ID, n.removedAt, n.markedForGC}})
		}) &&
		each(t.opened.Scan, func(o Opened) bool { return yield(Part{Opened: &o}) }) &&
		each(XattrsOf(t).in(rest([]byte{xattrTable})), func(x Xattr) bool { return yield(Part{Xattr: &x}) }) &&
		each(t.pins.Scan, func(p Pin) bool { return yield(Part{Pin: &p}) }) &&
		each(t.locks.Scan, func(l Lock) bool { return yield(Part{Lock: &l}) })
}

// each reports whether visit has returned true for all.
func each[T any](all iter.Seq[T], visit func(T) bool) bool {
	for one := range all {
		if !visit(one) {
			return false
		}
	}
	return true
}

// allTables are the keys of a tree.
var allTables = kv.Range{From: []byte{totalsTable}, To: []byte{endOfTables}}

// Builder replaces the tree in a database by one that is given as written ranges and then as parts. That is not atomic.
type Builder struct{ t *Tree }

// NewBuilder deletes the tree in a database. Its views stay valid.
func NewBuilder(db kv.DB) Builder {
	clearTables(db)
	return Builder{load(db)}
}

func clearTables(db kv.DB) {
	b := db.NewBatch()
	b.Clear(allTables)
	_ = b.Commit() // the database keeps the error
}

// AddRange adds a written range. Its inode follows.
func (b Builder) AddRange(id Inode, r Range) {
	if _, found := b.t.get(id); !found {
		b.t.insert(&inode{Attr: Attr{ID: id}})
	}
	WrittenOf(b.t).Add(id, r)
	b.saveIfDue()
}

// AddPart adds a part. They come in the order of [Tree.Parts].
func (b Builder) AddPart(p Part) {
	switch t := b.t; {
	case p.Inode != nil:
		if _, found := t.get(p.Inode.ID); found {
			t.edit(p.Inode.ID, func(a *Attr) { *a = *p.Inode })
		} else {
			t.insert(&inode{Attr: *p.Inode})
		}
	case p.Entry != nil:
		e := *p.Entry
		n, _ := t.get(e.ID)
		e.Kind = n.Kind
		t.insertEntry(e, func(*Attr) {})
	case p.Removed != nil:
		t.update(p.Removed.ID, func(n *inode) { n.removed, n.removedAt, n.markedForGC = true, p.Removed.At, p.Removed.MarkedForGC })
	case p.Opened != nil:
		t.opened.Set(*p.Opened)
	case p.Xattr != nil:
		t.store.Insert(p.Xattr.key(), []byte(p.Xattr.Value))
	case p.Pin != nil:
		t.pins.Set(*p.Pin)
	case p.Lock != nil:
		t.locks.Set(*p.Lock)
	default:
		t.totals.Last = p.Last
	}
	b.saveIfDue()
}

func (b Builder) saveIfDue() {
	if b.t.SaveDue() {
		b.Tree()
	}
}

// Tree saves and returns the tree. The caller releases it.
func (b Builder) Tree() *Tree {
	saved, _ := b.t.Saved(b.t.store.DB().NewBatch()) // the database keeps the error
	b.t.Release()
	*b.t = *saved
	return b.t
}
