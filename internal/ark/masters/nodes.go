package masters

import (
	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/wire"
)

// makeNode creates a directory, a symbolic link or a special file with its attributes.
func (s *State) makeNode(now int64, c *wire.Command) (namespace.Attr, error) {
	if checkNode(c.Node) != nil { // Make must not fail after the old entry is removed
		return namespace.Attr{}, namespace.Invalid
	}
	dir, name, err := s.parent(c.Path)
	if err != nil {
		return namespace.Attr{}, err
	}
	if old, err := s.names.Lookup(dir, name); err == nil && c.Replace {
		if old.Kind == namespace.Dir {
			return namespace.Attr{}, namespace.IsDir
		}
		if err := s.names.Remove(now, dir, name, false); err != nil {
			return namespace.Attr{}, err
		}
	}
	n := c.Node
	a, err := s.names.Make(now, dir, name, namespace.Attr{Kind: n.Kind, Target: n.Target, Major: n.Major, Minor: n.Minor})
	if err != nil {
		return a, err
	}
	return s.names.Set(now, a.ID, c.Set.Apply)
}

// hardLink gives an inode another name.
func (s *State) hardLink(now int64, c *wire.Command) (namespace.Attr, error) {
	a, err := s.subject(c)
	if err != nil {
		return a, err
	}
	dir, name, err := s.parent(c.To)
	if err != nil {
		return namespace.Attr{}, err
	}
	if c.Replace && a.Names > 0 { // Link refuses a draft, which Place would publish
		return s.names.Place(now, a.ID, dir, name)
	}
	return s.names.Link(now, a.ID, dir, name)
}

func (s *State) setAttr(now int64, c *wire.Command) (namespace.Attr, error) {
	a, err := s.subject(c)
	if err != nil {
		return a, err
	}
	if a, err = s.names.Set(now, a.ID, c.Set.Apply); c.Level >= topology.LevelPOSIX {
		s.posix(now).Describe(&a)
	}
	return a, err
}

// subject is the inode that a command names by number or by path.
func (s *State) subject(c *wire.Command) (namespace.Attr, error) {
	return s.asked(&wire.Query{Inode: c.Inode, Path: c.Path, NoFollow: c.NoFollow, POSIX: c.Level >= topology.LevelPOSIX})
}
