package namespace

import (
	"path"
	"strings"
)

// Restored is the outcome of restoring an entry of the trash.
type Restored uint8

// The outcomes. With the first three, the entry has left the trash.
const (
	RestoredWhole Restored = iota
	// RestoredMerged means that the directory exists again, and RestoredUnlike that it lacks attributes that it had.
	RestoredMerged
	RestoredUnlike
	// RestoredSplit means that the entries of the tree have become entries of the trash, and RestoredAgain that some are left.
	RestoredSplit
	RestoredAgain
	RestoredGone // it is no longer in the trash
	RestoredExists
	RestoredNotDir // something above it is not a directory
	RestoredOverQuota
)

// Restorer takes entries out of the trash. It replaces nothing, and follows no symbolic links.
type Restorer struct {
	Trash Trash
	Now   int64
	Work  int // entries of trees that it may still split off
	// Adopts gives a directory that exists again the attributes of the removed one. That of another user needs
	// Privileged.
	Adopts, Privileged bool
}

// Restore links an entry at a clean, absolute path other than the root. A tree that can't be linked whole is split.
func (r *Restorer) Restore(id TrashID, to string) Restored {
	t := r.Trash.t
	e, found := r.Trash.kept(id)
	if !found {
		return RestoredGone
	}
	above, name := path.Split(to)
	dir, err := r.makeDirs(above, e.Dir)
	if err == OverQuota {
		return RestoredOverQuota
	} else if err != nil {
		return RestoredNotDir
	}
	n, _ := t.get(e.Inode)
	there, err := t.Lookup(dir, name)
	switch exists := err == nil; {
	case exists && there.ID == e.Inode:
	case exists && (there.Kind != Dir || e.Kind != Dir || there.ReadOnly):
		return RestoredExists
	case exists:
		return r.merge(&e, &n, there.ID)
	case e.Tree && QuotasOf(t).MustCount(e.Inode, dir):
		return r.Split(id)
	case QuotasOf(t).admitInode(e.Inode, 0, dir, name) != nil:
		return RestoredOverQuota
	case e.Kind == Dir && !e.Tree:
		r.remake(&n, dir, name)
	default:
		t.addEntry(r.Now, dir, name, e.Inode)
	}
	r.Trash.Retire(r.Now, id, false, FateRestored)
	return RestoredWhole
}

// makeDirs returns the directory at a path. Of those that are missing, it makes the last like the one that an entry was in, and
// the others private to that one's owner.
func (r *Restorer) makeDirs(p string, last Owner) (Inode, error) {
	t := r.Trash.t
	dir, p := t.skipAncestors(Root, p[1:])
	names := strings.FieldsFunc(p, func(c rune) bool { return c == '/' })
	for i, name := range names {
		a, err := t.Lookup(dir, name)
		if err == NotFound {
			if a = (Attr{Kind: Dir, Mode: 0o700, UID: last.UID, GID: last.GID}); i == len(names)-1 {
				a.Mode = last.Mode
			}
			a, err = t.Make(r.Now, dir, name, a)
		}
		if err != nil {
			return 0, err
		}
		dir = a.ID
	}
	t.ancestor(dir) // for the next entry, which is usually nearby
	return dir, t.checkWritable(dir)
}

// remake makes a copy of an empty directory. It needs a new number: a kernel that has seen its rmdir refuses the old one for as
// long as a program uses it.
func (r *Restorer) remake(old *inode, dir Inode, name string) {
	t := r.Trash.t
	t.totals.Last++
	made := old.Attr
	made.ID, made.Xattrs = t.totals.Last, 0
	t.insert(&inode{Attr: made, counting: counting{tracked: old.tracked, complete: old.tracked}})
	t.addEntry(r.Now, dir, name, made.ID)
	if old.Xattrs > 0 {
		for _, x := range XattrsOf(t).All(old.ID) {
			_ = XattrsOf(t).Set(r.Now, Xattr{made.ID, x.Name, x.Value}) // they were within the limits
		}
	}
	if q, found := t.quotas.Get(Quota{Dir: old.ID}); found {
		t.quotas.Delete(q)
		q.Dir = made.ID
		t.quotas.Set(q)
	}
}

// Split turns the entries of a tree into entries of the trash, as if they had been removed one by one.
func (r *Restorer) Split(id TrashID) Restored {
	t := r.Trash.t
	e, found := r.Trash.kept(id)
	switch {
	case !found:
		return RestoredGone
	case r.Work <= 0:
		return RestoredAgain
	}
	r.Trash.delete(&e)
	before, _ := t.get(e.Inode)
	for _, one := range t.entriesAfter(e.Inode, e.SplitTo, r.Work) {
		e.SplitTo = one.Name
		t.totals.Trash.Last++
		part := TrashEntry{
			ID: TrashID{Seq: id.Seq, Part: t.totals.Trash.Last}, Path: e.Path + "/" + one.Name, By: e.By, Inode: one.ID,
		}
		if t.trashMarks {
			n, _ := t.get(one.ID)
			part.Changed = n.changedBefore(e.By.At)
		}
		r.Trash.keep(r.Now, one.Dir, one.Name, part)
		r.Work--
	}
	t.edit(e.Inode, func(a *Attr) { a.Modified, a.ModifiedNs = before.Modified, before.ModifiedNs })
	if r.Trash.insert(e); !t.isEmpty(e.Inode) {
		return RestoredAgain
	}
	return RestoredSplit
}
