package state

import (
	"cmp"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

func (v *value) quotas() namespace.Quotas { return namespace.QuotasOf(v.names) }

func (v *value) dirNames() namespace.DirNames { return namespace.DirNamesOf(v.names) }

// roomOf returns wire.Result.Room.
func (v *value) roomOf(file namespace.Inode) *int64 {
	if room := v.quotas().RoomOf(file); room != namespace.Unlimited {
		return &room
	}
	return nil
}

// hasRoomToDefer reports whether a directory is so far from its quotas that a holder's queued creations can't exceed them.
func (v *value) hasRoomToDefer(dir namespace.Inode) bool {
	room := v.quotas().RoomIn(dir)
	return room.Files >= deferredFiles && room.Bytes >= wire.QuotaStep
}

// setQuota sets a directory's limits. The leader counts what this has not.
func (t txn) setQuota(c *wire.Command) *wire.Result {
	a, err := t.find(c.Path)
	if err != nil {
		return reply(a, err)
	}
	q, _ := t.quotas().Of(a.ID)
	q.Dir = a.ID
	q.Limit.Bytes = *cmp.Or(c.Quota.Bytes, &q.Limit.Bytes)
	q.Limit.Files = *cmp.Or(c.Quota.Files, &q.Limit.Files)
	return reply(a, t.quotas().Set(q.Quota, countBatch))
}

func checkSetQuota(c *wire.Command) error {
	if q := c.Quota; q == nil || q.Bytes != nil && *q.Bytes < 0 || q.Files != nil && *q.Files < 0 {
		return wire.Refused(wire.Invalid, "a quota needs limits that are not negative")
	}
	return checkPath(c)
}

// count sets More until the directory is complete.
func (t txn) count(c *wire.Command) *wire.Result {
	complete := namespace.CountsOf(t.names).Step(c.Inode, countBatch)
	if complete {
		t.trash().Counted(c.Inode)
	}
	return &wire.Result{More: !complete}
}

func (t txn) nameDirs(*wire.Command) *wire.Result {
	t.dirNames().Step(nameBatch)
	return &wire.Result{}
}

// uncountedMove returns a directory that a rename would take into a quota before its usage is known, or 0.
func (v *value) uncountedMove(c *wire.Command) namespace.Inode {
	from, to := namespace.Entry{Dir: c.Dir, Name: c.Name}, namespace.Entry{Dir: c.ToDir, Name: c.ToName}
	switch {
	case v.quotas().Len() == 0 || c.Op != wire.OpRename && c.Op != wire.OpRenameAt:
		return 0
	case c.Op == wire.OpRename:
		from.Dir, from.Name, _ = v.parent(c.Path)
		to.Dir, to.Name, _ = v.parent(c.To)
	}
	if a, err := v.names.Lookup(from.Dir, from.Name); err == nil && v.quotas().MustCount(a.ID, to.Dir) {
		return a.ID
	}
	if a, err := v.names.Lookup(to.Dir, to.Name); err == nil && c.Flags&wire.Exchange != 0 && v.quotas().MustCount(a.ID, from.Dir) {
		return a.ID
	}
	return 0
}

// NextCount returns the command that continues to name or count directories; nil if there is no work.
func (s *State) NextCount() *wire.Command {
	v := s.Read()
	defer v.Release()
	if v.dirNames().Pending() {
		return &wire.Command{Op: wire.OpNameDirs}
	}
	for q := range v.quotas().All {
		if a, _ := v.names.Stat(q.Dir); q.Counting && (a.Nlink > 0 || a.ID == namespace.Root) {
			return &wire.Command{Op: wire.OpCount, Inode: q.Dir}
		}
	}
	if dir := v.trash().Uncounted(); dir != 0 {
		return &wire.Command{Op: wire.OpCount, Inode: dir}
	}
	return nil
}
