package namespace

import (
	"cmp"
	"iter"
	"path"

	"gopherwood/internal/ark/common/codec"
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

// UID returns the user; root if that is unknown.
func (r *Remover) UID() uint32 { return cmp.Or(r.Process, &Process{}).UID }

// Owner is the mode and the owner of an inode.
type Owner struct {
	_              struct{} `cbor:",toarray"`
	Mode, UID, GID uint32
}

func (a *Attr) owner() Owner { return Owner{Mode: a.Mode, UID: a.UID, GID: a.GID} }

// Fate says why an entry has left the trash.
type Fate uint8

// The fates.
const (
	FateKept Fate = iota // it has not
	FateExpired
	FateEmptied
	FateEarly // it was deleted before its time, for its space
	FateRestored
	FateSkipped // it stands for the contents of a removed directory that did without the trash
)

// TrashEntry is a name that was removed or replaced. It keeps its inode from being collected. With a Fate it is only a
// record, by which a restore knows what its removal lacks.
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

	Changed int64 `cbor:"13,keyasint,omitempty"` // the inode's last change before the removal; 0: unknown
	Fate    Fate  `cbor:"14,keyasint,omitempty"`

	Placed int64 `cbor:"15,keyasint,omitempty"` // as in Attr; unlike Changed, it is not affected by other removals
}

// Concerns reports whether a user is root, has removed the entry, or owns it or the directory that it was in.
func (e *TrashEntry) Concerns(uid uint32) bool {
	return uid == 0 || uid == e.UID || uid == e.Dir.UID || uid == e.By.UID()
}

// TrashGroup is what a user has removed at or below a directory.
type TrashGroup struct {
	UID   uint32
	Dir   string
	Files bool // only the files in that directory
}

// Groups returns those that have the entry, the outermost first.
func (e *TrashEntry) Groups() (all []TrashGroup) {
	for i, c := range []byte(e.Path) {
		if c == '/' {
			all = append(all, TrashGroup{UID: e.By.UID(), Dir: e.Path[:max(i, 1)]})
		}
	}
	if e.Kind == Dir {
		return append(all, TrashGroup{UID: e.By.UID(), Dir: e.Path})
	}
	return append(all, TrashGroup{e.By.UID(), path.Dir(e.Path), true})
}

// TrashTotals are the sums over all entries without a Fate.
type TrashTotals struct {
	Last     uint64 `cbor:"1,keyasint,omitempty"` // the highest Seq or Part
	Entries  int64  `cbor:"2,keyasint,omitempty"`
	Size     Usage  `cbor:"3,keyasint,omitzero"`
	Frees    int64  `cbor:"4,keyasint,omitempty"`
	Counting int    `cbor:"5,keyasint,omitempty"`

	Records int64 `cbor:"6,keyasint,omitempty"` // the entries with a Fate
	Early   Usage `cbor:"7,keyasint,omitzero"`  // all that has ever had FateEarly
	EarlyAt int64 `cbor:"8,keyasint,omitempty"` // when that last happened, in milliseconds
}

// Trash has what was removed from a tree while a [Remover] was set. It needs [DirNames.Complete].
type Trash struct{ t *Tree }

// TrashOf returns the trash of a tree.
func TrashOf(t *Tree) Trash { return Trash{t} }

// TrashXattr is the extended attribute that is "off" if a directory does without the trash, as does all below it.
const TrashXattr = "user.ark.trash"

// SetRemover makes the following removals go to the trash; nil makes them final. marks makes TrashXattr count,
// records Attr.Placed, and gives the parts of a tree TrashEntry.Changed.
func (tr Trash) SetRemover(by *Remover, marks bool) { tr.t.remover, tr.t.trashMarks = by, marks }

// Totals returns the sums over all entries.
func (tr Trash) Totals() TrashTotals { return tr.t.totals.Trash }

// After yields the entries after an ID, with the records, oldest first.
func (tr Trash) After(id TrashID) iter.Seq[TrashEntry] {
	return func(yield func(TrashEntry) bool) {
		if all := tr.Totals(); all.Entries+all.Records == 0 { // see Tree.indexed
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

// kept returns an entry or a record, and whether it is an entry that has not left the trash.
func (tr Trash) kept(id TrashID) (e TrashEntry, kept bool) {
	value, found := tr.t.store.Get(id.key())
	if found {
		tr.t.fail(codec.Decode(value, &e))
	}
	return e, found && e.Fate == FateKept
}

// pathFor returns the path under which an entry would go to the trash; "" if it would be removed for good.
func (tr Trash) pathFor(dir Inode, name string) (p string) {
	if tr.t.remover != nil && !tr.isOff(dir) {
		p, _ = DirNamesOf(tr.t).Path(dir, name)
	}
	return p
}

// isOff reports whether a directory does without the trash.
func (tr Trash) isOff(dir Inode) bool {
	for a := tr.t.ancestor(dir); tr.t.trashMarks && a != nil; a = a.up {
		if CachesOf(tr.t).Is(a.ID) {
			return true
		}
		if a.hasXattrs {
			if value, err := XattrsOf(tr.t).Get(a.ID, TrashXattr); err == nil && value == "off" {
				return true
			}
		}
	}
	return false
}

// discard removes an entry of a directory. p is from [Trash.pathFor].
func (t *Tree) discard(now int64, dir Inode, name string, id Inode, p string) {
	if p == "" {
		t.removeEntry(now, dir, name, id)
		return
	}
	t.totals.Trash.Last++
	e := TrashEntry{ID: TrashID{Seq: t.totals.Trash.Last}, Path: p, By: *t.remover, Inode: id}
	n, _ := t.get(id)
	if t.recovers {
		e.Changed = n.changedBefore(now)
	}
	if n.Kind == Dir && (n.Xattrs > 0 || CachesOf(t).Is(id)) && TrashOf(t).isOff(id) {
		record := TrashEntry{ID: e.ID, Path: p + "/*", By: e.By, UID: n.UID, Dir: n.owner(), Fate: FateSkipped}
		t.store.Insert(e.ID.key(), codec.Append(nil, record))
		t.totals.Trash.Records++
		if n.entries > 0 {
			t.removeEntry(now, dir, name, id)
			return
		}
		t.totals.Trash.Last++
		e.ID.Seq++
	}
	TrashOf(t).keep(now, dir, name, e)
}

// changedBefore returns TrashEntry.Changed for a removal at some time. A removal itself changes a file that has other
// names, and a directory that it empties.
func (n *inode) changedBefore(removal int64) int64 {
	if n.Changed <= removal && n.trashed == 0 && (n.Kind != Dir || n.entries > 0) {
		return n.Changed
	}
	return 0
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
	e.Frees, e.Placed = n.used.Bytes-n.used.Shared, n.Placed
	if n.Kind == File && n.Nlink == 0 && !n.Inline && !n.Shared {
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
	all.Entries, all.Frees, all.Size = all.Entries+sign, all.Frees+sign*e.Frees, all.Size.plus(e.Size.times(sign))
	if e.Counting {
		all.Counting += int(sign)
	}
}

// Forget deletes a record, if it exists.
func (tr Trash) Forget(id TrashID) {
	if e, _ := tr.kept(id); e.Fate != FateKept {
		tr.t.store.Delete(id.key())
		tr.t.totals.Trash.Records--
	}
}

// Retire takes an entry out of the trash, and reports whether it was there. With a fate, it leaves a record from
// version 0.5.0 on. expired means that the removal is so long ago that no reader can still pin the inode.
func (tr Trash) Retire(now int64, id TrashID, expired bool, fate Fate) bool {
	e, found := tr.kept(id)
	if !found {
		return false
	}
	tr.delete(&e)
	tr.t.update(e.Inode, func(n *inode) {
		n.trashed--
		n.expired = expired && n.isGarbage()
	})
	if fate == FateKept || !tr.t.recovers {
		return true
	}
	e.Fate, e.Inode, e.Frees, e.SplitTo = fate, 0, 0, ""
	tr.t.store.Set(id.key(), codec.Append(nil, e))
	all := &tr.t.totals.Trash
	if all.Records++; fate == FateEarly {
		all.Early, all.EarlyAt = all.Early.plus(e.Size), now
	}
	return true
}

// File returns the inode of an entry that has not left the trash, and the number of entries that keep it.
func (tr Trash) File(e *TrashEntry) (a Attr, entries int64) {
	n, _ := tr.t.get(e.Inode)
	return n.Attr, int64(max(n.trashed, 1))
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
	if e, found := tr.kept(id); found {
		tr.delete(&e)
		tr.insert(e)
	}
}
