package masters

import (
	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/wire"
)

// noteWritten records what a command that has succeeded says about a file's data.
func (s *State) noteWritten(now int64, c *wire.Command, d *wire.Done) {
	if c.Session != 0 && c.Do != wire.Hold && c.Do != wire.SetLock {
		s.lineage.Changes++
	}
	switch c.Do {
	case wire.Place:
		s.written.Add(c.Inode, namespace.Range{End: c.Length})
		namespace.RecoveryOf(s.names).Seal(c.Inode, true)
	case wire.Open:
		namespace.RecoveryOf(s.names).Seal(d.Files[0].ID, false)
	case wire.Grow, wire.Close:
		if d.Files[0].Cuts != c.Cuts {
			return
		}
		if s.fleet.Level >= topology.LevelPOSIX {
			s.posix(now).Edited(c.Inode)
		}
		for _, r := range c.Written {
			s.written.Add(c.Inode, r)
		}
		if c.Level < topology.LevelIntegrity && c.Length > 0 && !s.written.Covers(c.Inode, namespace.Range{End: c.Length}) {
			s.unmapped++
		}
	case wire.Forget:
		for _, id := range c.Inodes {
			if _, err := s.names.Stat(id); err != nil {
				s.written.Forget(id)
			}
		}
	}
}

// explainGap completes the answer to a client that has found no data in a file.
func (s *State) explainGap(q *wire.Query, a *wire.Answer) error {
	if q.Inode == 0 || a.Error != 0 || a.Attr.Kind != namespace.File || q.POSIX && q.Range == nil {
		return nil
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	now, err := s.names.Stat(q.Inode)
	if err != nil { // it has just been collected
		a.Error = namespace.NotFound
		return nil
	}
	if q.Range != nil {
		a.Attr, a.WrittenTo, a.Mapped = now, s.written.End(q.Inode, *q.Range), now.Mapped || s.written.Has(q.Inode)
		return nil
	}
	// Clients of the initial level ask this way about an absent chunk, and take it for a hole unless they get an error.
	if a.Attr.Open == 0 && s.written.Covers(q.Inode, namespace.Range{End: a.Attr.Length}) {
		return wire.Refused(wire.Invalid, "data is missing from this file: run gopherwood ark fsck")
	}
	return nil
}
