package namespace

import (
	"cmp"
	"strings"
)

// Make creates an inode of any kind, with the kind, mode, owner, target, device numbers and layout of a.
func (t *Tree) Make(now int64, dir Inode, name string, a Attr) (Attr, error) {
	if err := t.checkNameFree(dir, name); err != nil {
		return Attr{}, err
	}
	switch {
	case a.Kind > BlockDevice, a.Kind == File && !a.Layout.valid():
		return Attr{}, Invalid
	case len(a.Target) > MaxTarget:
		return Attr{}, TooLong
	}
	if err := QuotasOf(t).AdmitFile(dir, name, 0); err != nil {
		return Attr{}, err
	}
	t.totals.Last++
	made := Attr{ID: t.totals.Last, Kind: a.Kind, Mode: a.Mode, UID: a.UID, GID: a.GID, Target: a.Target, Layout: a.Layout, Modified: now}
	made.Major, made.Minor = a.Major, a.Minor
	t.insert(&inode{Attr: made})
	t.addEntry(now, dir, name, made.ID)
	return t.Stat(made.ID)
}

// CreateTemp creates an unnamed file that a session has open, like O_TMPFILE. Others see it once it is linked. If the
// session ends first, the file is deleted.
func (t *Tree) CreateTemp(now int64, s Session, a Attr) (Attr, error) {
	if a.Kind != File || !a.Layout.valid() {
		return Attr{}, Invalid
	}
	t.totals.Last++
	made := Attr{ID: t.totals.Last, Mode: a.Mode, UID: a.UID, GID: a.GID, Layout: a.Layout, Modified: now, Changed: now}
	t.insert(&inode{Attr: made, removed: true, removedAt: now})
	t.open(s, made.ID)
	return t.Stat(made.ID)
}

// LinkReplace links a file into a directory, replacing any file with that name.
func (t *Tree) LinkReplace(now int64, id, dir Inode, name string) (Attr, error) {
	return t.link(now, id, dir, name, true)
}

// Link creates a hard link.
func (t *Tree) Link(now int64, id, dir Inode, name string) (Attr, error) {
	return t.link(now, id, dir, name, false)
}

func (t *Tree) link(now int64, id, dir Inode, name string, replace bool) (Attr, error) {
	a, err := t.statNonDir(id)
	switch {
	case err != nil:
		return a, err
	case a.Nlink == 0 && (a.Open == 0 || !replace):
		return a, NotFound
	case a.ReadOnly:
		return a, ReadOnly
	}
	if err := t.checkEntry(dir, name); err != nil {
		return a, err
	}
	switch old, err := t.Lookup(dir, name); {
	case err == nil && !replace:
		return a, Exists
	case old.ID == id:
		return a, nil
	case old.Kind == Dir:
		return a, IsDir
	case QuotasOf(t).admitInode(id, 0, dir, name) != nil:
		return a, OverQuota
	case err == nil:
		t.discard(now, dir, name, old.ID, TrashOf(t).pathFor(dir, name))
	}
	t.addEntry(now, dir, name, id)
	return t.Stat(id)
}

// statNonDir is Stat, but returns IsDir for a directory.
func (t *Tree) statNonDir(id Inode) (Attr, error) {
	a, err := t.Stat(id)
	if err == nil && a.Kind == Dir {
		err = IsDir
	}
	return a, err
}

// LinkTemp gives an open, unnamed file a name that is free, whatever the quotas.
func (t *Tree) LinkTemp(now int64, id, dir Inode, name string) (Attr, error) {
	a, err := t.file(id)
	if err == nil && (a.Nlink > 0 || a.Open == 0) {
		err = NotFound
	}
	if err = cmp.Or(err, t.checkNameFree(dir, name)); err != nil {
		return a, err
	}
	t.addEntry(now, dir, name, id)
	return t.Stat(id)
}

// Remove unlinks a name. A directory must be empty unless all is set.
func (t *Tree) Remove(now int64, dir Inode, name string, all bool) error {
	a, err := t.Lookup(dir, name)
	if err != nil {
		return err
	}
	if a.ReadOnly || all && t.hasSnapshot(&a) {
		return ReadOnly
	}
	if a.Kind == Dir && !all && !t.isEmpty(a.ID) {
		return NotEmpty
	}
	p := TrashOf(t).pathFor(dir, name)
	if t.remover != nil && p == "" && !t.Inside(dir, Root) { // it is in the trash
		return NotFound
	}
	t.discard(now, dir, name, a.ID, p)
	return nil
}

// Rename renames an entry, replacing any existing destination. A directory can replace only an empty directory.
func (t *Tree) Rename(now int64, dir Inode, name string, to Inode, newName string) error {
	a, err := t.Lookup(dir, name)
	if err != nil {
		return err
	}
	if err := t.checkEntry(to, newName); err != nil {
		return err
	}
	if a.ReadOnly && t.checkWritable(dir) != nil { // the top of a snapshot may move
		return ReadOnly
	}
	if a.Kind == Dir && t.Inside(to, a.ID) {
		return Invalid
	}
	switch old, err := t.Lookup(to, newName); {
	case old.ID == a.ID:
		return nil // hard links to one file: both stay
	case err == nil && a.Kind == Dir && old.Kind != Dir:
		return NotDir
	case a.Kind != Dir && old.Kind == Dir:
		return IsDir
	case old.Kind == Dir && !t.isEmpty(old.ID):
		return NotEmpty
	case old.ReadOnly:
		return ReadOnly
	case CachesOf(t).endangers(&a, to):
		return IntoCache
	case QuotasOf(t).admitInode(a.ID, dir, to, newName) != nil:
		return OverQuota
	case err == nil:
		t.discard(now, to, newName, old.ID, TrashOf(t).pathFor(to, newName))
	}
	t.removeEntry(now, dir, name, a.ID)
	t.addEntry(now, to, newName, a.ID)
	return nil
}

// Set changes the mode, the owner and the times.
func (t *Tree) Set(now int64, id Inode, change func(a *Attr)) (Attr, error) {
	old, err := t.Stat(id)
	if err = cmp.Or(err, old.checkWritable()); err != nil {
		return old, err
	}
	a := old
	change(&a)
	old.Mode, old.UID, old.GID, old.Changed = a.Mode, a.UID, a.GID, t.nextCtime(old.Changed, now)
	old.Modified, old.ModifiedNs = a.Modified, a.ModifiedNs
	old.Accessed, old.AccessedNs, old.HasAccessed = a.Accessed, a.AccessedNs, a.HasAccessed
	t.edit(id, func(a *Attr) { *a = old })
	return old, nil
}

// Extend raises a file's length to at least length, unless the writer's truncation counter is out of date.
func (t *Tree) Extend(now int64, id Inode, length int64, truncations uint64) (Attr, error) {
	a, err := t.file(id)
	if err == nil && truncations == a.Truncations {
		t.edit(id, func(a *Attr) {
			a.Length = max(a.Length, length)
			a.touch(now)
		})
		return t.Stat(id)
	}
	return a, err
}

// Open opens a file for a session, which keeps it alive even if it is unlinked.
func (t *Tree) Open(s Session, id Inode) (Attr, error) {
	a, err := t.file(id)
	if err = cmp.Or(err, a.checkWritable()); err != nil {
		return a, err
	}
	if a.Nlink == 0 && a.Open == 0 {
		return a, NotFound // its chunks are being removed
	}
	t.open(s, id)
	return t.Stat(id)
}

// Close undoes one Open.
func (t *Tree) Close(s Session, id Inode) error {
	o, ok := t.opened.Get(Opened{Session: s, ID: id})
	if !ok {
		return NotFound
	}
	t.close(o, 1)
	return nil
}

// openedBy returns the files that [Contents.CloseSession] closes next, and reports whether there are more.
func (t *Tree) openedBy(s Session, limit int) (all []Opened, more bool) {
	return t.opened.upTo(limit, Opened{Session: s}, func(o Opened) bool { return o.Session == s })
}

func (t *Tree) open(s Session, id Inode) {
	o, _ := t.opened.Get(Opened{Session: s, ID: id})
	t.opened.Set(Opened{s, id, o.Count + 1, o.Buffered})
	t.edit(id, func(a *Attr) { a.Open++ })
}

func (t *Tree) close(o Opened, times uint32) {
	if o.ID == t.totals.Copy.Top {
		t.totals.Copy = copyJob{}
	}
	t.edit(o.ID, func(a *Attr) {
		if a.Open -= times; a.Writers() == 0 {
			a.Reserved = 0
		}
		if o.Count == times {
			a.releaseAppendLock(func(one Appender) bool { return one.Session == o.Session })
		}
	})
	if o.Count -= times; o.Count == 0 {
		t.opened.Delete(o)
	} else {
		t.opened.Set(o)
	}
}

// PurgeDir removes up to limit entries from a removed directory, and reports whether there are more. It deletes the
// directory once it is empty.
func (t *Tree) PurgeDir(now int64, id Inode, limit int) (more bool, err error) {
	d, found := t.get(id)
	switch {
	case !found:
		return false, NotFound
	case d.Kind != Dir:
		return false, NotDir
	case d.Nlink > 0 || id == Root || d.trashed > 0:
		return false, Exists
	}
	for _, t.purged = range t.NextPurged(id, limit) {
		if t.removeEntry(now, id, t.purged.Name, t.purged.ID); d.expired {
			t.update(t.purged.ID, func(n *inode) { n.expired = true })
		}
	}
	if more = !t.isEmpty(id); !more {
		t.deleteInode(id)
	}
	return more, nil
}

// NextPurged returns the entries that PurgeDir removes next.
func (t *Tree) NextPurged(id Inode, limit int) []Entry {
	switch {
	case t.isEmpty(id):
		return nil
	case t.purged.Dir == id: // a removed directory gets no new entries
		return t.entriesAfter(id, t.purged.Name, limit)
	}
	return t.entriesAfter(id, "", limit)
}

// DeleteInode deletes a removed file whose chunks are gone.
func (t *Tree) DeleteInode(id Inode) error {
	n, found := t.get(id)
	switch {
	case !found:
		return NotFound
	case n.Kind == Dir:
		return IsDir
	case n.Nlink > 0 || n.Open > 0 || n.trashed > 0:
		return Exists
	}
	t.deleteInode(id)
	return nil
}

// addEntry links an inode into a directory. The name must be free.
func (t *Tree) addEntry(now int64, dir Inode, name string, id Inode) {
	e := Entry{Dir: dir, Name: name, ID: id}
	t.update(id, func(n *inode) {
		if t.trashMarks && (n.Kind == Dir || n.Nlink > 0) {
			n.Placed = now
		}
		n.Nlink++
		n.Changed, n.removed, n.removedAt, n.markedForGC = now, false, 0, false
		if e.Kind = n.Kind; n.Kind == Dir {
			n.Parent = dir
		}
		if t.totals.Naming && n.Kind == Dir {
			n.name = name
		} else if t.totals.Naming && n.Kind == File {
			n.lastDir = dir
		}
	})
	t.insertEntry(e, func(d *Attr) { d.touch(now) })
}

// removeEntry unlinks an entry, and marks the inode as removed if that was its last link.
func (t *Tree) removeEntry(now int64, dir Inode, name string, id Inode) {
	t.unlink(now, Entry{Dir: dir, Name: name, ID: id}, false)
}

// unlink is removeEntry. With toTrash, the inode gets a reference for an entry of the trash.
func (t *Tree) unlink(now int64, e Entry, toTrash bool) {
	var counted bool
	t.update(e.ID, func(n *inode) {
		if n.Changed, counted = now, n.isCounted(); toTrash {
			n.trashed++
		}
		if n.Nlink--; n.Nlink == 0 {
			n.removed, n.removedAt = true, now
		}
		if e.Kind = n.Kind; n.Kind == Dir {
			n.Parent = 0
		}
	})
	if counted {
		CountsOf(t).unlinking(e)
	}
	t.store.Delete(nameKey(entryTable, e.Dir, e.Name))
	t.countEntry(e, -1, func(d *Attr) { d.touch(now) })
}

// file returns the attributes of a regular file.
func (t *Tree) file(id Inode) (Attr, error) {
	a, err := t.statNonDir(id)
	if a.Kind.Special() {
		return a, NotRegular
	}
	if err == nil && a.Kind != File {
		err = Invalid
	}
	return a, err
}

// checkNameFree is checkEntry, and also fails if the name exists.
func (t *Tree) checkNameFree(dir Inode, name string) error {
	if err := t.checkEntry(dir, name); err != nil {
		return err
	}
	if _, ok := t.entry(dir, name); ok {
		return Exists
	}
	return nil
}

// checkEntry returns an error unless dir can hold an entry of that name. It refuses a directory in a removed subtree,
// where the entry would be deleted with the rest.
func (t *Tree) checkEntry(dir Inode, name string) error {
	if err := t.checkWritable(dir); err != nil {
		return err
	}
	if !t.Inside(dir, Root) {
		return NotFound
	}
	return CheckName(name)
}

// checkWritable returns an error unless an inode is a directory outside of snapshots.
func (t *Tree) checkWritable(dir Inode) error {
	a, err := t.dir(dir)
	return cmp.Or(err, a.checkWritable())
}

func (a *Attr) checkWritable() error {
	if a.ReadOnly {
		return ReadOnly
	}
	return nil
}

// CheckName returns an error unless a directory can have an entry of that name.
func CheckName(name string) error {
	switch {
	case len(name) > MaxName:
		return TooLong
	case name == "", name == ".", name == "..", strings.ContainsAny(name, "/\x00"):
		return Invalid
	}
	return nil
}

func (t *Tree) isEmpty(dir Inode) bool {
	n, _ := t.get(dir)
	return n.entries == 0
}

// inTrash reports whether an inode may be restored.
func (t *Tree) inTrash(id Inode) bool {
	n, _ := t.get(id)
	return n.trashed > 0
}
