package namespace

import (
	"cmp"
	"iter"

	"gopherwood/internal/ark/codec"
)

// TrashID orders the entries of the trash by age. Those that were split from a tree have its Seq.
type TrashID struct {
	_         struct{} `cbor:",toarray"`
	Seq, Part uint64
}

// Compare is like [cmp.Compare].
func (id TrashID) Compare(o TrashID) int {
	return cmp.Or(cmp.Compare(id.Seq, o.Seq), cmp.Compare(id.Part, o.Part))
}

func (id TrashID) key() []byte { return key(trashTable, id.Seq, id.Part) }

// Process is a program on a client's host, as that client describes it.
type Process struct {
	UID     uint32 `cbor:"1,keyasint,omitempty"`
	PID     uint32 `cbor:"2,keyasint,omitempty"`
	Program string `cbor:"3,keyasint,omitempty"`
}

// Remover says who has removed something, and when.
type Remover struct {
	At      int64    `cbor:"1,keyasint"` // in milliseconds
	Session Session  `cbor:"2,keyasint,omitempty"`
	Client  string   `cbor:"3,keyasint,omitempty"` // for people
	Process *Process `cbor:"4,keyasint,omitempty"` // nil: the client does not tell
}

// Owner is the mode and the owner of an inode.
type Owner struct {
	_              struct{} `cbor:",toarray"`
	Mode, UID, GID uint32
}

func (a *Attr) owner() Owner { return Owner{Mode: a.Mode, UID: a.UID, GID: a.GID} }

// TrashEntry is a name that was removed or replaced. It keeps its inode from being collected.
type TrashEntry struct {
	ID    TrashID `cbor:"1,keyasint"`
	Path  string  `cbor:"2,keyasint"`
	By    Remover `cbor:"3,keyasint"`
	Inode Inode   `cbor:"4,keyasint"`
	Kind  Kind    `cbor:"5,keyasint,omitempty"`
	UID   uint32  `cbor:"6,keyasint,omitempty"` // of the inode
	Dir   Owner   `cbor:"7,keyasint"`           // of the directory that it was in
	Size  Usage   `cbor:"8,keyasint"`           // with all that is below it
	Frees int64   `cbor:"9,keyasint,omitempty"` // about the bytes in chunks that only the trash keeps

	Tree     bool   `cbor:"10,keyasint,omitempty"` // it is a directory that still has its entries
	Counting bool   `cbor:"11,keyasint,omitempty"` // Size and Frees of that tree are not known yet
	SplitTo  string `cbor:"12,keyasint,omitempty"` // the last name that was split from it
}

// TrashTotals are the sums over all entries.
type TrashTotals struct {
	Last     uint64 `cbor:"1,keyasint,omitempty"` // the highest Seq or Part
	Entries  int64  `cbor:"2,keyasint,omitempty"`
	Size     Usage  `cbor:"3,keyasint,omitzero"`
	Frees    int64  `cbor:"4,keyasint,omitempty"`
	Counting int    `cbor:"5,keyasint,omitempty"`
}

// Trash has what was removed from a tree while a [Remover] was set. It needs [DirNames.Complete].
type Trash struct{ t *Tree }

// TrashOf returns the trash of a tree.
func TrashOf(t *Tree) Trash { return Trash{t} }

// SetRemover makes the following removals go to the trash; nil makes them final.
func (tr Trash) SetRemover(by *Remover) { tr.t.remover = by }

// Totals returns the sums over all entries.
func (tr Trash) Totals() TrashTotals { return tr.t.totals.Trash }

// After yields the entries after an ID, oldest first.
func (tr Trash) After(id TrashID) iter.Seq[TrashEntry] {
	return func(yield func(TrashEntry) bool) {
		if tr.Totals().Entries == 0 { // see Tree.indexed
			return
		}
		for _, value := range tr.t.store.Scan(rest(append(id.key(), 0))) {
			var e TrashEntry
			if tr.t.fail(codec.Decode(value, &e)); tr.t.Err() != nil || !yield(e) {
				return
			}
		}
	}
}

func (tr Trash) get(id TrashID) (e TrashEntry, found bool) {
	value, found := tr.t.store.Get(id.key())
	if found {
		tr.t.fail(codec.Decode(value, &e))
	}
	return e, found
}

// pathFor returns the path under which an entry would go to the trash; "" if it would be removed for good.
func (tr Trash) pathFor(dir Inode, name string) (p string) {
	if tr.t.remover != nil {
		p, _ = DirNamesOf(tr.t).Path(dir, name)
	}
	return p
}

// discard removes an entry of a directory. p is from [Trash.pathFor].
func (t *Tree) discard(now int64, dir Inode, name string, id Inode, p string) {
	if p == "" {
		t.removeEntry(now, dir, name, id)
		return
	}
	t.totals.Trash.Last++
	TrashOf(t).keep(now, dir, name, TrashEntry{ID: TrashID{Seq: t.totals.Trash.Last}, Path: p, By: *t.remover, Inode: id})
}

// keep moves an entry of a directory to the trash.
func (tr Trash) keep(now int64, dir Inode, name string, e TrashEntry) {
	tr.t.unlink(now, Entry{Dir: dir, Name: name, ID: e.Inode}, true)
	d, _ := tr.t.get(dir)
	e.Dir = d.owner()
	tr.insert(e)
}

// insert stores an entry with its inode's present size.
func (tr Trash) insert(e TrashEntry) {
	t := tr.t
	n, _ := t.get(e.Inode)
	e.Kind, e.UID, e.Size, e.Tree, e.Counting = n.Kind, n.UID, n.weight(), n.entries > 0, n.needsCount()
	if e.Frees = n.used.Bytes; n.Kind == File && n.Nlink == 0 && !n.Inline {
		Contents{Tree: t}.Describe(&n.Attr)
		e.Frees = n.Length - n.Holes
	}
	if t.store.Insert(e.ID.key(), codec.Append(nil, e)); e.Counting {
		t.store.Insert(key(uncountedTable, e.Inode), codec.Append(nil, e.ID))
	}
	tr.total(&e, 1)
}

func (tr Trash) delete(e *TrashEntry) {
	if tr.t.store.Delete(e.ID.key()); e.Counting {
		tr.t.store.Delete(key(uncountedTable, e.Inode))
	}
	tr.total(e, -1)
}

func (tr Trash) total(e *TrashEntry, sign int64) {
	all := &tr.t.totals.Trash
	all.Entries, all.Frees, all.Size = all.Entries+sign, all.Frees+sign*e.Frees, all.Size.plus(Usage{sign * e.Size.Bytes, sign * e.Size.Files})
	if e.Counting {
		all.Counting += int(sign)
	}
}

// Drop deletes an entry, if it exists. expired means that the removal is so long ago that no reader can still pin the inode.
func (tr Trash) Drop(id TrashID, expired bool) {
	if e, found := tr.get(id); found {
		tr.delete(&e)
		tr.t.update(e.Inode, func(n *inode) {
			n.trashed--
			n.expired = expired && n.isGarbage()
		})
	}
}

// Uncounted returns a tree whose size is not known, or 0.
func (tr Trash) Uncounted() Inode {
	for id := range tr.t.indexed(uncountedTable, tr.Totals().Counting, 0) {
		return id
	}
	return 0
}

// Counted records the size of a directory that has been counted, if it is in the trash.
func (tr Trash) Counted(dir Inode) {
	value, found := tr.t.store.Get(key(uncountedTable, dir))
	if !found {
		return
	}
	var id TrashID
	tr.t.fail(codec.Decode(value, &id))
	if e, found := tr.get(id); found {
		tr.delete(&e)
		tr.insert(e)
	}
}
