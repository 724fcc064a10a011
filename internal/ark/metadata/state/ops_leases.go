package state

import (
	"slices"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

func (s *State) nameLeases() namespace.Leases { return namespace.LeasesOf(s.names) }

// updateLeases releases and grants leases on names.
func (t txn) updateLeases(c *wire.Command) *wire.Result {
	for _, l := range c.Leases.Release {
		t.nameLeases().Release(t.now, sessionOf(c), l)
	}
	return &wire.Result{Leases: t.nameLeases().Grant(t.now, sessionOf(c), c.Leases.Acquire)}
}

func checkLeases(c *wire.Command) error {
	if c.Leases == nil || max(len(c.Leases.Acquire), len(c.Leases.Release)) > namespace.MaxSessionLeases {
		return wire.Refused(wire.Invalid, "a command acquires or releases up to %d leases", namespace.MaxSessionLeases)
	}
	return nil
}

func (t txn) revokeLeases(c *wire.Command) *wire.Result {
	for _, recalled := range c.Expired {
		t.nameLeases().Revoke(t.now, recalled)
	}
	return &wire.Result{}
}

// recallLeases recalls the leases that a session's command conflicts with, and returns the recalls that have to end
// before the command is applied.
//
// A client updates its own cache for a command that names entries or inodes by number. It can't tell which directories
// leave a subtree, or what a path refers to.
func (t txn) recallLeases(c *wire.Command) (pending []namespace.HeldLease) {
	leases := t.nameLeases()
	if !leases.Held() {
		return nil
	}
	var own namespace.Session
	if c.Path == "" && c.To == "" && c.Op != wire.OpRestore {
		own = sessionOf(c)
	}
	for _, e := range t.entriesAtStake(c) {
		isDir, except := e.Kind == namespace.Dir, own
		if isDir {
			pending = append(pending, leases.Recall(t.now, namespace.Lease{Dir: e.Dir}, own)...)
		}
		if isDir && c.Op == wire.OpRenameAt {
			except = 0
		}
		pending = append(pending, leases.RecallSubtrees(t.now, e.Dir, except)...)
		if isDir && c.Op == wire.OpRemove { // all below it goes with it
			pending = append(pending, leases.RecallBelow(t.now, e.ID)...)
		}
	}
	return pending
}

// entriesAtStake returns the entries that a command may remove or replace, and that of a directory whose mode or owner
// it sets.
func (t txn) entriesAtStake(c *wire.Command) (all []namespace.Entry) {
	add := func(dir namespace.Inode, name string) {
		if a, err := t.names.Lookup(dir, name); err == nil {
			all = append(all, namespace.Entry{Dir: dir, ID: a.ID, Kind: a.Kind})
		}
	}
	addPath := func(p string) {
		if dir, name, err := t.parent(p); err == nil {
			add(dir, name)
		}
	}
	switch {
	case c.RemovesEntry():
		add(c.Dir, c.Name)
		add(c.ToDir, c.ToName)
	case c.Op == wire.OpBatch:
		for _, one := range c.Batch {
			all = append(all, t.entriesAtStake(one)...)
		}
	case c.Op == wire.OpRestore && c.Replace: // a directory that is there adopts the mode and owner of the removed one
		for _, item := range c.Items {
			addPath(item.To)
		}
	case (c.Op == wire.OpSetAttr || c.Op == wire.OpSync) && c.Set.ChangesAccess():
		if a, err := t.subject(c); err == nil && a.Kind == namespace.Dir {
			all = append(all, namespace.Entry{Dir: a.Parent, ID: a.ID, Kind: a.Kind})
		}
	case c.Op == wire.OpRemove, c.Op == wire.OpRename, c.Op == wire.OpCreate, c.Op == wire.OpLinkTemp, c.Replace:
		addPath(c.Path)
		addPath(c.To)
	}
	return all
}

// PendingRecalls filters recalls in place.
func (s *State) PendingRecalls(recalled []namespace.HeldLease) []namespace.HeldLease {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return slices.DeleteFunc(recalled, func(h namespace.HeldLease) bool { return !s.nameLeases().Pending(h) })
}

// LeasesOf returns a session's leases, and a channel that is closed when any lease is recalled.
func (s *State) LeasesOf(id namespace.Session) (*wire.LeasesResponse, <-chan struct{}) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	held, recalled := s.nameLeases().Of(id)
	return &wire.LeasesResponse{Held: held, Recalled: recalled}, s.leaseRecalled.After()
}
