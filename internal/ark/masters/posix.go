package masters

import (
	"cmp"

	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/wire"
	"gopherwood/internal/planted"
)

const setgid = 0o2000

// posix carries out the commands of topology.LevelPOSIX, at one time.
type posix struct {
	s *State
	namespace.Contents
	pins namespace.Pins
}

func (s *State) posix(now int64) posix {
	stamp := max(uint64(now), s.fleet.Epoch*1000) * microseconds
	return posix{s, namespace.Contents{Tree: s.names, Written: s.written, Now: now, Stamp: stamp, Epoch: s.fleet.Epoch}, namespace.PinsOf(s.names)}
}

// do returns nil for a command of another level. The reply describes the inode, also after an error, and then the
// other inodes that the command has changed.
func (p posix) do(c *wire.Command) *wire.Done {
	d, id, replaced := &wire.Done{}, c.Inode, namespace.Inode(0)
	var err error
	switch c.Do {
	case wire.MakeAt:
		id, err = p.make(c)
	case wire.LinkAt:
		err = p.link(c)
	case wire.RemoveAt:
		id, err = p.remove(c)
	case wire.RenameAt:
		id, replaced, err = p.rename(c)
	case wire.Sync, wire.Truncate:
		d.Edits, err = p.resize(c)
	case wire.Reserve:
		d.Offset, err = p.reserve(c)
	case wire.Discard:
		if c.Flags&wire.MustExist != 0 {
			p.TrimAlone(namespace.Session(c.Session), id)
		} else {
			err = p.Discard(appenderOf(c), id)
		}
	case wire.Trimmed:
		err = p.Trimmed(id, c.Cuts)
	case wire.Recovered:
		err = p.Recovered(id, c.Cuts, c.ID, c.Written)
	case wire.SetXattr, wire.RemoveXattr:
		err = p.xattr(c)
	case wire.SetLock:
		d.More, err = p.lock(c)
	case wire.Hold:
		p.hold(namespace.Session(c.Session), c.Holds)
		d.Time, d.Lease = p.Now*microseconds, p.s.renew(p.Now, c.Session)
	case wire.Condemn:
		for _, id := range c.Inodes {
			if p.pins.Condemn(id) {
				d.Inodes = append(d.Inodes, id)
			}
		}
	default:
		return nil
	}
	for _, id := range []namespace.Inode{id, replaced, c.Dir, c.ToDir} {
		if id == 0 || err != nil && len(d.Files) > 0 {
			continue
		}
		if a, missing := p.Tree.Stat(id); missing == nil {
			p.Describe(&a)
			d.Files = append(d.Files, a)
		}
	}
	d.Error, d.Text = split(err)
	return d
}

// lookup returns an inode, or with a name an entry of it.
func (p posix) lookup(id namespace.Inode, name string) (namespace.Attr, error) {
	a, err := p.pins.Stat(id)
	switch {
	case err != nil || name == "":
		return a, err
	case len(name) > namespace.MaxName:
		return namespace.Attr{}, namespace.TooLong
	}
	return p.Tree.Lookup(id, name)
}

// complete adds to an answer what only this level has.
func (p posix) complete(q *wire.Query, r *wire.Answer) (err error) {
	p.Describe(&r.Attr)
	for i := range r.Attrs {
		p.Describe(&r.Attrs[i])
	}
	switch xattrs := namespace.XattrsOf(p.Tree); {
	case q.Xattr != "":
		r.Value, err = xattrs.Get(r.Attr.ID, q.Xattr)
	case q.Xattrs:
		for _, x := range xattrs.All(r.Attr.ID) {
			r.Names = append(r.Names, x.Name)
		}
	case q.Lock != nil:
		r.Conflict = namespace.LocksOf(p.Tree).Conflict(*q.Lock)
	}
	return err
}

func (p posix) make(c *wire.Command) (namespace.Inode, error) {
	dir, err := p.pins.Stat(c.Dir)
	if err != nil {
		return 0, err
	}
	n, session := c.Node, namespace.Session(c.Session)
	a := namespace.Attr{Kind: n.Kind, Target: n.Target, Major: n.Major, Minor: n.Minor}
	opens := n.Kind == namespace.File && c.Flags&wire.Opens != 0
	if n.Kind == namespace.File {
		if len(p.s.fleet.Tables) == 0 {
			return 0, errNoDisks
		}
		a.Layout = p.s.layout()
	}
	if c.Name == "" && opens {
		a, err = p.Tree.Draft(p.Now, session, a)
	} else if a, err = p.Tree.Make(p.Now, c.Dir, c.Name, a); err == nil && opens {
		_, err = p.Tree.Open(session, a.ID)
	}
	if err != nil {
		return 0, err
	}
	if n.Kind == namespace.File {
		p.s.files++
	}
	_, err = p.Tree.Set(p.Now, a.ID, func(a *namespace.Attr) {
		a.Accessed, a.HasAccessed = p.Now, true
		if c.Set.Apply(a); dir.Mode&setgid != 0 {
			if a.GID = dir.GID; a.Kind == namespace.Dir {
				a.Mode |= setgid
			}
		}
	})
	return a.ID, err
}

func (p posix) link(c *wire.Command) error {
	a, err := p.pins.Stat(c.Inode)
	if err != nil {
		return err
	}
	switch _, err = p.lookup(c.Dir, c.Name); err {
	case nil:
		return namespace.Exists
	case namespace.NotFound:
		_, err = p.Tree.Place(p.Now, a.ID, c.Dir, c.Name) // which also takes an open file without a name
	}
	return err
}

func (p posix) remove(c *wire.Command) (namespace.Inode, error) {
	a, err := p.lookup(c.Dir, c.Name)
	switch wantDir := c.Flags&wire.IsDir != 0; {
	case err != nil:
		return 0, err
	case wantDir && a.Kind != namespace.Dir:
		return 0, namespace.NotDir
	case !wantDir && a.Kind == namespace.Dir:
		return 0, namespace.IsDir
	}
	return a.ID, p.Tree.Remove(p.Now, c.Dir, c.Name, false)
}

func (p posix) rename(c *wire.Command) (moved, replaced namespace.Inode, err error) {
	a, err := p.lookup(c.Dir, c.Name)
	if err != nil {
		return 0, 0, err
	}
	old, err := p.lookup(c.ToDir, c.ToName)
	switch {
	case err != nil && err != namespace.NotFound:
	case c.Flags&wire.Exchange != 0:
		err = namespace.Exchange(p.Tree, p.Now, c.Dir, c.Name, c.ToDir, c.ToName)
	case c.Flags&wire.NoReplace != 0 && err == nil:
		err = namespace.Exists
	default:
		err = p.Tree.Rename(p.Now, c.Dir, c.Name, c.ToDir, c.ToName)
	}
	return a.ID, old.ID, err
}

// resize carries out Sync and Truncate, and returns the file's Edits before that.
func (p posix) resize(c *wire.Command) (edits uint64, err error) {
	a, err := p.pins.Stat(c.Inode)
	switch {
	case err != nil:
	case c.Do == wire.Truncate:
		err = p.Truncate(a.ID, c.Length, c.Bytes, uint32(c.Count))
	case c.Flags&wire.Edited != 0:
		err = p.Report(a.ID, c.Cuts, c.Length, c.Written)
	}
	if err == nil && c.Set != nil {
		_, err = p.Tree.Set(p.Now, a.ID, c.Set.Apply)
	}
	if err == nil && c.Flags&wire.Closes != 0 {
		err = p.Close(namespace.Session(c.Session), a.ID)
	}
	return a.Edits, err
}

func (p posix) xattr(c *wire.Command) error {
	if _, err := p.pins.Stat(c.Inode); err != nil {
		return err
	}
	xattrs := namespace.XattrsOf(p.Tree)
	_, missing := xattrs.Get(c.Inode, c.Name)
	switch {
	case c.Do == wire.RemoveXattr:
		return xattrs.Remove(p.Now, c.Inode, c.Name)
	case c.Flags&wire.NoReplace != 0 && missing == nil:
		return namespace.Exists
	case c.Flags&wire.MustExist != 0 && missing != nil:
		return missing
	}
	return xattrs.Set(p.Now, namespace.Xattr{ID: c.Inode, Name: c.Name, Value: c.Value})
}

func (p posix) lock(c *wire.Command) (holds bool, err error) {
	l := *c.Lock
	l.ID, l.Session = c.Inode, namespace.Session(c.Session)
	if _, stale := p.pins.Stat(c.Inode); stale != nil && l.Mode != namespace.Unlocked {
		return false, stale
	}
	return namespace.LocksOf(p.Tree).Set(l)
}

func (p posix) hold(s namespace.Session, h *wire.Holds) {
	h = cmp.Or(h, &wire.Holds{})
	for _, id := range h.Pin {
		if !planted.PinIgnored.On() {
			p.pins.Pin(s, id)
		}
	}
	for _, id := range h.Unpin {
		p.pins.Unpin(s, id)
	}
	for _, id := range h.Close {
		_ = p.Close(s, id) // then it is not open
	}
	for _, id := range h.Abandon {
		p.Abandon(s, id)
		_ = p.Close(s, id) // likewise
	}
}
