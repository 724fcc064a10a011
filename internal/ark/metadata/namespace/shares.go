package namespace

import (
	"cmp"
	"encoding/binary"
	"iter"
	"slices"

	"gopherwood/internal/ark/common/kv"
)

// Shares lets files have the same data. Chunks and inline data are stored under a number, which is that of the file
// unless it has Attr.Content. Data that are Attr.Shared never change. A file gets data of its own before a change, and
// leaves the old ones to an unnamed file, so they are collected like any others, with their last file.
//
// A file does not become shared while it has a writer, so a writer learns of it when it opens the file.
type Shares struct{ c Contents }

// Shares returns the shared data of the files.
func (c Contents) Shares() Shares { return Shares{c} }

// DataID returns the number under which a file's chunks or inline data are stored.
func (a *Attr) DataID() Inode { return cmp.Or(a.Content, a.ID) }

// KnowsHoles reports whether everything but the file's written ranges is a hole.
func (a *Attr) KnowsHoles() bool { return a.Mapped && !a.ID.Legacy() && !a.DataID().Legacy() }

// Bytes returns the lengths of the files that take no space, because another file has their data.
func (s Shares) Bytes() int64 { return s.c.Tree.totals.SharedBytes }

// Users yields the files that have the data of a file, the oldest first.
func (s Shares) Users(a *Attr) iter.Seq[Inode] {
	return func(yield func(Inode) bool) {
		if !a.Shared {
			yield(a.ID)
			return
		}
		for k := range s.c.Tree.store.Scan(kv.Prefix(key(contentTable, a.Content))) {
			if !yield(userIn(k)) {
				return
			}
		}
	}
}

func userIn(key []byte) Inode { return Inode(binary.BigEndian.Uint64(key[numberKeyBytes:])) }

// Outlive reports whether a file's data remain if it is deleted.
func (s Shares) Outlive(a *Attr) bool { return a.Shared && len(first(2, s.Users(a))) > 1 }

// from yields one file for each Attr.Content, from a number on. It prefers one that has a name.
func (s Shares) from(number Inode) iter.Seq[inode] {
	return func(yield func(inode) bool) {
		var best inode
		for k := range s.c.Tree.store.Scan(rest(key(contentTable, number))) {
			if best.Content == inodeIn(k) && best.Nlink > 0 {
				continue
			}
			if best.ID != 0 && best.Content != inodeIn(k) && !yield(best) {
				return
			}
			best, _ = s.c.Tree.get(userIn(k))
		}
		if best.ID != 0 {
			yield(best)
		}
	}
}

// isDisturbed reports whether it is too early to share a file, because a write of a failed writer may arrive, or to
// unshare it, because readers that bypass their caches may not know yet that its chunks can be replaced.
func (c Contents) isDisturbed(id Inode) bool {
	n, _ := c.Tree.get(id)
	return c.Now < n.quietAt && n.quietAt-c.Now <= lateWriteMs // the clock may have been set back
}

// borrow makes an inode another user of a file's data.
func (n *inode) borrow(a *Attr) {
	n.Content, n.Shared, n.borrowed = a.DataID(), true, true
	n.Layout, n.Length, n.Inline, n.Mapped, n.Sealed = a.Layout, a.Length, a.Inline, a.Mapped, a.Sealed
	n.Truncations, n.Reach = max(n.Truncations, a.Truncations), a.Extent()
}

// share gives the record of an empty file the data of another file, which the caller marks as shared if this one then
// is. The inline data of a file that is being written are copied instead.
func (s Shares) share(from, to *inode) {
	t := s.c.Tree
	to.written = from.written
	for _, r := range slices.Collect(WrittenOf(t).from(from.ID, from.written, 0)) {
		t.totals.Ranges++
		if r.Start > 0 {
			t.store.Insert(rangeKey(to.ID, r.End), binary.AppendUvarint(nil, uint64(r.Start)))
		}
	}
	if from.Writers() > 0 && !from.Shared {
		to.Length, to.Inline, to.Mapped = from.Length, true, true
		s.c.Inline().set(to.DataID(), nil, s.c.Inline().Read(from.DataID()))
		return
	}
	to.borrow(&from.Attr)
	t.totals.SharedBytes += from.Length
}

// exchange gives a file the number of an unnamed one for its data, and that one its present data. With 0 it makes the
// unnamed file.
func (s Shares) exchange(a *Attr, unnamed Inode) {
	t := s.c.Tree
	if unnamed == 0 {
		t.totals.Last++
		unnamed = t.totals.Last
		t.insert(&inode{Attr: Attr{ID: unnamed}, removed: true, removedAt: s.c.Now})
	}
	for _, writer := range first(1, s.Users(a)) { // readers of this file may go on with the old data for any time
		t.update(writer, func(n *inode) { n.borrowed = true })
	}
	t.update(unnamed, func(n *inode) { n.borrow(a) })
	t.update(a.ID, func(n *inode) {
		n.Content, n.Shared, n.borrowed, n.Sealed = unnamed, false, false, false
		n.Truncations, n.Reach, n.Edits = s.c.next(n.Truncations), 1, s.c.next(n.Edits)
	})
}

// clear makes a file empty, without changing the data that it has had.
func (s Shares) clear(a *Attr) {
	s.exchange(a, 0)
	WrittenOf(s.c.Tree).Truncate(a.ID, 0)
	s.c.Tree.edit(a.ID, func(a *Attr) { a.Length, a.Inline, a.Mapped = 0, false, true })
}

// Unshare gives a file data of its own, if it can: its inline data, or the chunks of an unnamed file that a session has
// open, which may be 0. Those must be a copy of the file as of a value of Attr.Edits.
func (s Shares) Unshare(id Inode, by Session, copied Inode, edits uint64) error {
	t := s.c.Tree
	a, err := s.c.file(id, 0)
	_, open := t.opened.Get(Opened{Session: by, ID: copied})
	switch temp, _ := t.get(copied); {
	case err != nil:
	case !a.Shared:
		s.c.Edited(id) // so that the client can tell this state from an earlier one
	case a.Inline:
		s.exchange(&a, 0)
		s.c.Inline().set(t.totals.Last, nil, s.c.Inline().Read(a.DataID()))
	case s.c.isDisturbed(id):
		return Busy
	case open && temp.removed && temp.Content == 0 && temp.Length == 0 && temp.Layout == a.Layout && a.Edits == edits:
		s.exchange(&a, copied)
		if !a.KnowsHoles() {
			WrittenOf(t).Add(id, Range{End: a.Length})
		}
	}
	return err
}

// release follows the deletion of a file, and reports whether its data remain. If only the file that has written them
// is left, it may change them again.
func (s Shares) release(deleted *Attr) (remain bool) {
	if !deleted.Shared {
		return false
	}
	users := first(2, s.Users(deleted))
	if len(users) == 1 {
		s.c.Tree.update(users[0], func(n *inode) {
			n.Shared = n.borrowed
			if !n.Shared && n.Content == n.ID {
				n.Content = 0
			}
		})
	}
	if len(users) > 0 {
		s.c.Tree.totals.SharedBytes -= deleted.Length
	}
	return len(users) > 0
}
