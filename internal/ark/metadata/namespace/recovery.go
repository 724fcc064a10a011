package namespace

import "iter"

// EpochShift turns an epoch, or seconds since 1970, into its first inode number.
const EpochShift = 20

// Legacy reports whether an inode was made by version 0.2.0, which counted numbers from 1.
func (id Inode) Legacy() bool { return id < 1<<48 }

// Recovery has the tree operations for fsck and restores.
type Recovery struct{ t *Tree }

// RecoveryOf returns those operations for a tree.
func RecoveryOf(t *Tree) Recovery { return Recovery{t} }

// Last returns the highest inode number that was allocated or skipped.
func (r Recovery) Last() Inode { return r.t.totals.Last }

// Skip leaves all inode numbers up to to unused.
func (r Recovery) Skip(to Inode) { r.t.totals.Last = max(r.t.totals.Last, to) }

// Enable sets whether the tree behaves as from version 0.5.0 on: change times rise although the time has
// stepped back, and the trash keeps records, and restores nothing where more users could read it.
func (r Recovery) Enable(on bool) { r.t.recovers = on }

// Seal sets [Attr.Sealed] of a file that exists.
func (r Recovery) Seal(id Inode, sealed bool) { r.t.edit(id, func(a *Attr) { a.Sealed = sealed }) }

// Touch notes that up to limit files of a session, those that [Contents.CloseSession] closes next, may have been
// written until now.
func (r Recovery) Touch(now int64, s Session, limit int) {
	all, _ := r.t.openedBy(s, limit)
	for _, o := range all {
		r.t.edit(o.ID, func(a *Attr) { a.Changed = now })
	}
}

// CloseAll closes the files of all sessions. It deletes the inodes of those that have no name, but leaves their chunks: in a
// restored tree they may be files that were completed after the backup, and must not be collected. It does the same for
// the files among the first limit inodes of the garbage.
func (r Recovery) CloseAll(now int64, limit int) {
	unnamed := GarbageOf(r.t).All(0, limit)
	for _, p := range r.t.pins.Items() {
		PinsOf(r.t).Unpin(p.Session, p.ID)
		unnamed = append(unnamed, p.ID)
	}
	for _, l := range r.t.locks.Items() {
		r.t.locks.Delete(l)
	}
	for _, o := range r.t.opened.Items() {
		r.t.close(o, o.Count)
		r.t.edit(o.ID, func(a *Attr) { a.Changed = now })
		unnamed = append(unnamed, o.ID)
	}
	for _, id := range unnamed {
		_ = r.t.DeleteInode(id) // it refuses directories and linked files
	}
}

// Adopt creates a file from the chunks of an inode number that no file uses.
func (r Recovery) Adopt(now int64, dir Inode, name string, a Attr) error {
	other, taken := r.t.get(a.ID)
	if taken && other.DataID() == a.ID {
		return Exists
	}
	if a.ID > r.t.totals.Last || !a.Layout.valid() {
		return Invalid
	}
	if err := r.t.checkNameFree(dir, name); err != nil {
		return err
	}
	made := Attr{ID: a.ID, Mode: 0o600, Layout: a.Layout, Length: a.Length, Modified: a.Modified}
	if taken { // by a file that has other data by now
		r.t.totals.Last++
		made.ID, made.Content = r.t.totals.Last, a.ID
	}
	r.t.insert(&inode{Attr: made})
	r.t.addEntry(now, dir, name, made.ID)
	WrittenOf(r.t).Add(made.ID, Range{End: a.Length}) // it is unknown whether a gap was a hole
	return nil
}

// Files yields one regular file for each Attr.DataID, in order and from a number on. That includes unnamed files.
func (r Recovery) Files(from Inode) iter.Seq[StoredFile] {
	return func(yield func(StoredFile) bool) {
		next, stop := iter.Pull(Contents{Tree: r.t}.Shares().from(from))
		defer stop()
		other, more := next()
		yieldUpTo := func(id Inode) bool {
			for ; more && other.Content <= id; other, more = next() {
				if !yield(StoredFile{other.Attr, r.t, other.written}) {
					return false
				}
			}
			return true
		}
		_ = each(r.t.inodes(from), func(n *inode) bool {
			return yieldUpTo(n.ID) && (n.Kind != File || n.Content != 0 || yield(StoredFile{n.Attr, r.t, n.written}))
		}) && yieldUpTo(r.t.totals.Last)
	}
}

// Paths yields every path that leads to a wanted inode, depth first and by name.
func (r Recovery) Paths(wanted func(Inode) bool) iter.Seq2[Inode, string] {
	return func(yield func(Inode, string) bool) { r.walk(Root, nil, wanted, yield) }
}

func (r Recovery) walk(dir Inode, prefix []byte, wanted func(Inode) bool, yield func(Inode, string) bool) bool {
	for page := r.t.entriesAfter(dir, "", walkPage); len(page) > 0; page = r.t.entriesAfter(dir, page[len(page)-1].Name, walkPage) {
		for _, e := range page {
			path := append(append(prefix, '/'), e.Name...)
			if wanted(e.ID) && !yield(e.ID, string(path)) || e.Kind == Dir && !r.walk(e.ID, path, wanted, yield) {
				return false
			}
		}
		if len(page) < walkPage {
			break
		}
	}
	return true
}
