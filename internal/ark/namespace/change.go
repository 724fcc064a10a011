package namespace

import (
	"strings"

	"github.com/tidwall/btree"
)

// Make makes an inode of any kind: a has its kind, mode, owner, target, device numbers and layout.
func (t *Tree) Make(now int64, dir Inode, name string, a Attr) (Attr, error) {
	if err := t.free(dir, name); err != nil {
		return Attr{}, err
	}
	switch {
	case a.Kind > BlockDevice, a.Kind == File && !a.Layout.valid():
		return Attr{}, Invalid
	case len(a.Target) > MaxTarget:
		return Attr{}, TooLong
	}
	t.last++
	made := Attr{ID: t.last, Kind: a.Kind, Mode: a.Mode, UID: a.UID, GID: a.GID, Target: a.Target, Layout: a.Layout, Modified: now}
	made.Major, made.Minor = a.Major, a.Minor
	t.inodes.Set(&made)
	t.texts += len(made.Target)
	t.enter(now, dir, name, made.ID)
	return t.Stat(made.ID)
}

// Draft makes a file without a name, which a session has open: it is there for others when it gets one. If the session
// ends before that the file goes.
func (t *Tree) Draft(now int64, s Session, a Attr) (Attr, error) {
	if a.Kind != File || !a.Layout.valid() {
		return Attr{}, Invalid
	}
	t.last++
	t.inodes.Set(&Attr{ID: t.last, Mode: a.Mode, UID: a.UID, GID: a.GID, Layout: a.Layout, Modified: now, Changed: now})
	t.removed.Set(Removed{ID: t.last, At: now})
	t.open(s, t.last)
	return t.Stat(t.last)
}

// Place gives a file a name, in place of a file that has it.
func (t *Tree) Place(now int64, id, dir Inode, name string) (Attr, error) {
	a, err := t.noDirectory(id)
	switch {
	case err != nil:
		return a, err
	case a.Names == 0 && a.Open == 0:
		return a, NotFound
	}
	if err := t.takes(dir, name); err != nil {
		return a, err
	}
	switch old, err := t.Lookup(dir, name); {
	case err != nil:
	case old.ID == id:
		return a, nil
	case old.Kind == Dir:
		return a, IsDir
	default:
		t.leave(now, dir, name, old.ID)
	}
	t.enter(now, dir, name, id)
	return t.Stat(id)
}

// noDirectory is Stat of anything else.
func (t *Tree) noDirectory(id Inode) (Attr, error) {
	a, err := t.Stat(id)
	if err == nil && a.Kind == Dir {
		err = IsDir
	}
	return a, err
}

// Link gives a file another name.
func (t *Tree) Link(now int64, id, dir Inode, name string) (Attr, error) {
	a, err := t.noDirectory(id)
	switch {
	case err != nil:
		return a, err
	case a.Names == 0:
		return a, NotFound
	}
	if err := t.free(dir, name); err != nil {
		return a, err
	}
	t.enter(now, dir, name, id)
	return t.Stat(id)
}

// Remove removes a name. A directory has to be empty unless all is to go with it.
func (t *Tree) Remove(now int64, dir Inode, name string, all bool) error {
	a, err := t.Lookup(dir, name)
	if err != nil {
		return err
	}
	if a.Kind == Dir && !all && !t.isEmpty(a.ID) {
		return NotEmpty
	}
	t.leave(now, dir, name, a.ID)
	return nil
}

// Rename gives what has a name another one, in place of what had that. A directory can replace an empty one only.
func (t *Tree) Rename(now int64, dir Inode, name string, to Inode, newName string) error {
	a, err := t.Lookup(dir, name)
	if err != nil {
		return err
	}
	if err := t.takes(to, newName); err != nil {
		return err
	}
	if a.Kind == Dir && t.inside(to, a.ID) {
		return Invalid
	}
	if old, err := t.Lookup(to, newName); err == nil {
		switch {
		case old.ID == a.ID:
			return nil // both are names of one file, and stay
		case a.Kind == Dir && old.Kind != Dir:
			return NotDir
		case a.Kind != Dir && old.Kind == Dir:
			return IsDir
		case old.Kind == Dir && !t.isEmpty(old.ID):
			return NotEmpty
		}
		t.leave(now, to, newName, old.ID)
	}
	t.entries.Delete(Entry{Dir: dir, Name: name})
	t.texts -= len(name)
	t.edit(a.ID, func(a *Attr) { a.Names-- })
	t.edit(dir, func(d *Attr) { d.touch(now) })
	t.enter(now, to, newName, a.ID)
	return nil
}

// Set changes the mode, the owner and the time of the data.
func (t *Tree) Set(now int64, id Inode, change func(a *Attr)) (Attr, error) {
	old, err := t.Stat(id)
	if err != nil {
		return old, err
	}
	a := old
	change(&a)
	old.Mode, old.UID, old.GID, old.Modified, old.Changed = a.Mode, a.UID, a.GID, a.Modified, now
	old.ModifiedNs = a.ModifiedNs
	old.Accessed, old.AccessedNs, old.HasAccessed = a.Accessed, a.AccessedNs, a.HasAccessed
	t.inodes.Set(&old)
	return old, nil
}

// Grow notes that a file is at least so long, as a writer says that knew of so many cuts.
func (t *Tree) Grow(now int64, id Inode, length int64, cuts uint64) (Attr, error) {
	a, err := t.file(id)
	if err == nil && cuts == a.Cuts {
		t.edit(id, func(a *Attr) {
			a.Length = max(a.Length, length)
			a.touch(now)
		})
		return t.Stat(id)
	}
	return a, err
}

// Open keeps a file for a session, whatever happens to its names.
func (t *Tree) Open(s Session, id Inode) (Attr, error) {
	a, err := t.file(id)
	if err != nil {
		return a, err
	}
	if a.Names == 0 && a.Open == 0 {
		return a, NotFound // its chunks are being removed
	}
	t.open(s, id)
	return t.Stat(id)
}

// Close takes one Open back.
func (t *Tree) Close(s Session, id Inode) error {
	o, ok := t.opened.Get(Opened{Session: s, ID: id})
	if !ok {
		return NotFound
	}
	t.close(o, 1)
	return nil
}

// End closes up to limit files of a session that is over, and says whether there are more.
func (t *Tree) End(s Session, limit int) (more bool) {
	all, more := upTo(limit, t.opened, Opened{Session: s}, func(o Opened) bool { return o.Session == s })
	for _, o := range all {
		t.close(o, o.Times)
	}
	return more
}

// openedBy returns those files of a session that End closes next.
func (t *Tree) openedBy(s Session, limit int) []Opened {
	all, _ := upTo(limit, t.opened, Opened{Session: s}, func(o Opened) bool { return o.Session == s })
	return all
}

// upTo collects so many items from one on, as long as they belong to it, and says whether there are more.
func upTo[T any](limit int, tree *btree.BTreeG[T], from T, belongs func(T) bool) (all []T, more bool) {
	tree.Ascend(from, func(o T) bool {
		more = belongs(o) && len(all) == limit
		if !belongs(o) || more {
			return false
		}
		all = append(all, o)
		return true
	})
	return all, more
}

func (t *Tree) open(s Session, id Inode) {
	o, _ := t.opened.Get(Opened{Session: s, ID: id})
	t.opened.Set(Opened{s, id, o.Times + 1, o.Buffered})
	t.edit(id, func(a *Attr) { a.Open++ })
}

func (t *Tree) close(o Opened, times uint32) {
	t.edit(o.ID, func(a *Attr) {
		if a.Open -= times; a.Writers() == 0 {
			a.Reserved = 0
		}
		if o.Times == times {
			a.endTurn(func(one Appender) bool { return one.Session == o.Session })
		}
	})
	if o.Times -= times; o.Times == 0 {
		t.opened.Delete(o)
	} else {
		t.opened.Set(o)
	}
}

// Empty takes up to limit entries out of a removed directory, and says whether there are more. An empty one is gone.
func (t *Tree) Empty(now int64, id Inode, limit int) (more bool, err error) {
	a, err := t.Stat(id)
	switch {
	case err != nil:
		return false, err
	case a.Kind != Dir:
		return false, NotDir
	case a.Names > 0 || id == Root:
		return false, Exists
	}
	list, more := upTo(limit, t.entries, Entry{Dir: id}, func(e Entry) bool { return e.Dir == id })
	for _, e := range list {
		t.leave(now, id, e.Name, e.ID)
	}
	if !more {
		t.forget(id)
	}
	return more, nil
}

// Forget ends a removed file whose chunks are gone.
func (t *Tree) Forget(id Inode) error {
	a, err := t.Stat(id)
	switch {
	case err != nil:
		return err
	case a.Kind == Dir:
		return IsDir
	case a.Names > 0 || a.Open > 0:
		return Exists
	}
	t.forget(id)
	return nil
}

func (t *Tree) forget(id Inode) {
	if a, ok := t.inodes.Delete(&Attr{ID: id}); ok {
		t.texts -= len(a.Target)
	}
	t.removed.Delete(Removed{ID: id})
	t.unsettled.Delete(id)
	XattrsOf(t).forget(id)
	LocksOf(t).forget(id)
}

// enter adds an entry for an inode; the name is free.
func (t *Tree) enter(now int64, dir Inode, name string, id Inode) {
	t.entries.Set(Entry{dir, name, id})
	t.texts += len(name)
	t.removed.Delete(Removed{ID: id})
	t.edit(dir, func(d *Attr) { d.touch(now) })
	t.edit(id, func(a *Attr) {
		a.Names++
		a.Changed = now
		if a.Kind == Dir {
			a.Parent = dir
		}
	})
}

// leave takes an entry away, and notes when it was an inode's last.
func (t *Tree) leave(now int64, dir Inode, name string, id Inode) {
	t.entries.Delete(Entry{Dir: dir, Name: name})
	t.texts -= len(name)
	t.edit(dir, func(d *Attr) { d.touch(now) })
	t.edit(id, func(a *Attr) {
		a.Names--
		a.Changed = now
		if a.Kind == Dir {
			a.Parent = 0
		}
	})
	if a, _ := t.Stat(id); a.Names == 0 {
		t.removed.Set(Removed{ID: id, At: now})
	}
}

// file returns a file.
func (t *Tree) file(id Inode) (Attr, error) {
	a, err := t.noDirectory(id)
	if a.Kind.Special() {
		return a, NotRegular
	}
	if err == nil && a.Kind != File {
		err = Invalid
	}
	return a, err
}

// free says whether a directory can take a new name.
func (t *Tree) free(dir Inode, name string) error {
	if err := t.takes(dir, name); err != nil {
		return err
	}
	if _, ok := t.entries.Get(Entry{Dir: dir, Name: name}); ok {
		return Exists
	}
	return nil
}

// takes says whether a directory can have an entry of that name. In one that was removed with all above it the entry
// would go with the rest.
func (t *Tree) takes(dir Inode, name string) error {
	if _, err := t.dir(dir); err != nil {
		return err
	}
	if !t.inside(dir, Root) {
		return NotFound
	}
	return valid(name)
}

func valid(name string) error {
	switch {
	case len(name) > MaxName:
		return TooLong
	case name == "", name == ".", name == "..", strings.ContainsAny(name, "/\x00"):
		return Invalid
	}
	return nil
}

func (t *Tree) isEmpty(dir Inode) bool {
	empty := true
	t.entries.Ascend(Entry{Dir: dir}, func(e Entry) bool {
		empty = e.Dir != dir
		return false
	})
	return empty
}

// inside says whether a directory is another one, or somewhere in it.
func (t *Tree) inside(id, other Inode) bool {
	for id != 0 {
		if id == other {
			return true
		}
		a, _ := t.Stat(id) // a directory's parent is there as long as the directory has a name
		id = a.Parent
	}
	return false
}
