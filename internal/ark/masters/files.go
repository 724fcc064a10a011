package masters

import (
	"errors"
	"path"
	"strings"

	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/wire"
)

// file carries out a command about files and directories. It returns nil for an unknown one.
func (s *State) file(now int64, c *wire.Command) *wire.Done {
	var a namespace.Attr
	var err error
	d := &wire.Done{}
	session := namespace.Session(c.Session)
	switch c.Do {
	case wire.MakeDir:
		a, err = s.makeDir(now, c.Path, c.Mode, c.All)
	case wire.Create, wire.Draft:
		return s.drafts(now, c)
	case wire.Place:
		a, err = s.place(now, c)
	case wire.Open:
		a, err = s.open(c)
	case wire.Grow, wire.Close:
		a, err = s.names.Grow(now, c.Inode, c.Length, c.Cuts)
		if c.Do == wire.Close && err == nil {
			err = s.posix(now).Close(session, c.Inode)
		}
		if err == nil && a.Cuts != c.Cuts && c.Length > 0 && s.fleet.Level >= topology.LevelPOSIX {
			err = errTruncated
		}
	case wire.Remove:
		var dir namespace.Inode
		var name string
		if dir, name, err = s.parent(c.Path); err == nil {
			err = s.names.Remove(now, dir, name, c.All)
		}
	case wire.Rename:
		err = s.rename(now, c.Path, c.To)
	case wire.MakeNode:
		a, err = s.makeNode(now, c)
	case wire.HardLink:
		a, err = s.hardLink(now, c)
	case wire.SetAttr:
		a, err = s.setAttr(now, c)
	case wire.Empty:
		d.More, err = s.names.Empty(now, c.Inode, emptyNames)
	case wire.Forget:
		for _, id := range c.Inodes {
			_ = s.names.Forget(id) // it may have been forgotten before
		}
	default:
		return nil
	}
	if a.ID != 0 {
		d.Files = []namespace.Attr{a}
	}
	d.Error, d.Text = split(err)
	return d
}

// split returns an error as the one or the other.
func split(err error) (namespace.Error, string) {
	var e namespace.Error
	if errors.As(err, &e) {
		return e, ""
	}
	return 0, text(err)
}

var errNoDisks = errors.New("the file system has no disks yet: gopherwood ark status shows what it is waiting for")

// What clients are told that know nothing of truncation.
var (
	errTruncated = errors.New("another client has truncated the file, so that what was written since it was opened may be lost: open it again")
	errTrimming  = errors.New("another client is truncating the file: try again")
)

// open opens a file for writing.
func (s *State) open(c *wire.Command) (namespace.Attr, error) {
	if c.Level >= topology.LevelPOSIX && c.Inode != 0 {
		return namespace.PinsOf(s.names).Open(namespace.Session(c.Session), c.Inode)
	}
	a, err := s.find(c.Path)
	switch {
	case err != nil:
		return a, err
	case a.TrimTo != 0 && c.Level < topology.LevelPOSIX:
		return a, errTrimming
	}
	return s.names.Open(namespace.Session(c.Session), a.ID)
}

// drafts makes files without a name. Create gives the one that it makes a name at once.
func (s *State) drafts(now int64, c *wire.Command) *wire.Done {
	if len(s.fleet.Tables) == 0 {
		return &wire.Done{Text: errNoDisks.Error()}
	}
	d := &wire.Done{}
	for range min(max(c.Count, 1), MaxDrafts) {
		a, err := s.names.Draft(now, namespace.Session(c.Session), namespace.Attr{Mode: c.Mode, Layout: s.layout()})
		if err == nil && c.Do == wire.Create {
			var dir namespace.Inode
			var name string
			if dir, name, err = s.parent(c.Path); err == nil {
				var made namespace.Attr
				if made, err = s.names.Place(now, a.ID, dir, name); err == nil {
					a = made
				}
			}
			if err != nil {
				_ = s.names.Close(namespace.Session(c.Session), a.ID) // it is open
			}
		}
		if err != nil {
			d.Error, d.Text = split(err)
			return d
		}
		s.files++
		d.Files = append(d.Files, a)
	}
	return d
}

// place gives a draft that is whole its name.
func (s *State) place(now int64, c *wire.Command) (namespace.Attr, error) {
	dir, name, err := s.parent(c.Path)
	if err != nil {
		return namespace.Attr{}, err
	}
	if _, err = s.names.Place(now, c.Inode, dir, name); err != nil {
		return namespace.Attr{}, err
	}
	a, err := s.names.Grow(now, c.Inode, c.Length, 0)
	if err == nil && c.Set != nil {
		a, err = s.names.Set(now, c.Inode, c.Set.Apply)
	}
	if err == nil {
		err = s.names.Close(namespace.Session(c.Session), c.Inode)
	}
	return a, err
}

func (s *State) makeDir(now int64, p string, mode uint32, parents bool) (namespace.Attr, error) {
	if p = strings.Trim(p, "/"); p == "" {
		a, _ := s.names.Stat(namespace.Root) // it is there
		if !parents {
			return a, namespace.Exists
		}
		return a, nil
	}
	at, made := namespace.Root, namespace.Attr{}
	parts := strings.Split(p, "/")
	for i, name := range parts {
		a, err := s.names.Lookup(at, name)
		last := i == len(parts)-1
		if a.Kind == namespace.Link && (!last || parents) {
			if a, err = s.names.Resolve(at, name); err != nil {
				return a, err
			}
		}
		switch {
		case errors.Is(err, namespace.NotFound) && (last || parents):
			if a, err = s.names.Make(now, at, name, namespace.Attr{Kind: namespace.Dir, Mode: mode}); err != nil {
				return a, err
			}
		case err != nil:
			return a, err
		case last && !parents:
			return a, namespace.Exists
		case a.Kind != namespace.Dir:
			return a, namespace.NotDir
		}
		at, made = a.ID, a
	}
	return made, nil
}

func (s *State) rename(now int64, from, to string) error {
	dir, name, err := s.parent(from)
	if err != nil {
		return err
	}
	toDir, toName, err := s.parent(to)
	if err != nil {
		return err
	}
	return s.names.Rename(now, dir, name, toDir, toName)
}

// find returns what a path leads to.
func (s *State) find(p string) (namespace.Attr, error) { return s.names.Resolve(namespace.Root, p) }

// parent returns the directory of a path, and the name in it. The root has neither.
func (s *State) parent(p string) (namespace.Inode, string, error) {
	dir, name := path.Split(p)
	if name == "" {
		return 0, "", namespace.Invalid
	}
	a, err := s.find(dir)
	return a.ID, name, err
}

// asked is what a query is about.
func (s *State) asked(q *wire.Query) (namespace.Attr, error) {
	if q.Inode == 0 && q.NoFollow {
		return s.names.ResolveNoFollow(namespace.Root, q.Path)
	}
	if q.Inode == 0 {
		return s.find(q.Path)
	}
	if q.POSIX {
		return s.posix(0).lookup(q.Inode, q.Name)
	}
	a, err := s.names.Stat(q.Inode)
	if err == nil && a.ID != namespace.Root && a.Names == 0 && a.Open == 0 {
		return namespace.Attr{}, namespace.NotFound
	}
	return a, err
}

// answer looks up what a query asks for.
func (s *State) answer(q *wire.Query) *wire.Answer {
	s.mu.RLock()
	defer s.mu.RUnlock()
	r := &wire.Answer{Moved: s.moved(q.Via), Generation: s.lineage.Generation}
	a, err := s.asked(q)
	if a.Kind.Special() && q.Inode == 0 && !q.Special && !q.List {
		return &wire.Answer{Error: namespace.NotRegular}
	}
	if err == nil && q.List {
		var list []namespace.Entry
		list, err = s.names.List(a.ID, q.After, min(max(q.Count, 1), MaxList))
		for _, e := range list {
			one, _ := s.names.Stat(e.ID) // it is there
			r.Names, r.Attrs = append(r.Names, e.Name), append(r.Attrs, one)
		}
	}
	if r.Attr = a; err == nil && q.POSIX {
		err = s.posix(0).complete(q, r)
	}
	r.Error, _ = split(err)
	return r
}
