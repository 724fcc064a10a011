package fusefs

import (
	"context"
	"errors"
	"maps"
	"sync"
	"sync/atomic"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/metadata/namespace"
)

// mappedLocks reconciles a file's locks with its shared maps, of which the kernel reveals only the write-back.
//
// Pages that were modified under an exclusive lock are written back before it is released.
//
// Databases such as SQLite in WAL mode and LMDB use a file as shared memory. Each process shows its presence with a
// shared lock on a single byte, and modifies that byte's page through a map. That can't work between hosts, so the
// mount then claims the file, and other hosts get no lock on it.
type mappedLocks struct {
	logged atomic.Bool // another host's claim

	mu      sync.Mutex
	owners  map[client.LockOwner]lockedRanges
	written namespace.Range // encloses the pages that were written back while there have been owners
}

// lockedRanges encloses what an owner has locked since it last had no lock.
type lockedRanges struct {
	exclusive namespace.Range
	shared    namespace.Range // of its shared locks on single bytes
}

func enclose(a, b namespace.Range) namespace.Range {
	switch {
	case a.Start == a.End:
		return b
	case b.Start == b.End:
		return a
	}
	return namespace.Range{Start: min(a.Start, b.Start), End: max(a.End, b.End)}
}

func rangeOf(l *namespace.Lock) namespace.Range { return namespace.Range{Start: l.Start, End: l.End} }

// contains reports whether inner is not empty, and lies within outer.
func contains(outer, inner namespace.Range) bool {
	return outer.Start <= inner.Start && inner.Start < inner.End && inner.End <= outer.End
}

func showsPresence(l *namespace.Lock) bool {
	return !l.Flock && l.Mode == namespace.Shared && l.End-l.Start == 1
}

// noteLock records a lock that has been taken or released.
func (ml *mappedLocks) noteLock(l *namespace.Lock) {
	ml.mu.Lock()
	defer ml.mu.Unlock()
	if ml.owners == nil {
		ml.owners = make(map[client.LockOwner]lockedRanges)
	}
	owner := client.OwnerOf(*l)
	r := ml.owners[owner]
	if showsPresence(l) {
		r.shared = enclose(r.shared, rangeOf(l))
	} else if contains(rangeOf(l), r.shared) {
		r.shared = namespace.Range{}
	}
	if l.Mode == namespace.Exclusive {
		r.exclusive = enclose(r.exclusive, rangeOf(l))
	}
	ml.owners[owner] = r
}

// pruneLocked forgets the owners that hold no lock.
func (ml *mappedLocks) pruneLocked(h *handle) {
	maps.DeleteFunc(ml.owners, func(o client.LockOwner, _ lockedRanges) bool { return !h.Locks().Holds(o) })
	if len(ml.owners) == 0 {
		ml.written = namespace.Range{}
	}
}

// rangesOf returns what an owner has locked, and mappedLocks.written.
func (ml *mappedLocks) rangesOf(h *handle, owner client.LockOwner) (r lockedRanges, written namespace.Range) {
	ml.mu.Lock()
	defer ml.mu.Unlock()
	ml.pruneLocked(h)
	return ml.owners[owner], ml.written
}

// sharedRange encloses lockedRanges.shared of all owners.
func (ml *mappedLocks) sharedRange(h *handle) (all namespace.Range) {
	ml.mu.Lock()
	defer ml.mu.Unlock()
	ml.pruneLocked(h)
	for _, r := range ml.owners {
		all = enclose(all, r.shared)
	}
	return all
}

// mayClaim reports whether a modified page would lead to a claim.
func (ml *mappedLocks) mayClaim(h *handle) bool {
	r := ml.sharedRange(h)
	return r.Start < r.End && r.Start < h.Attr().Length && h.file.state().writers > 0 && !h.Locks().Claimed()
}

// noteWriteBack records the write-back of mapped pages, and reports whether the file is used as shared memory.
func (ml *mappedLocks) noteWriteBack(h *handle, written namespace.Range) bool {
	ml.mu.Lock()
	defer ml.mu.Unlock()
	ml.written = enclose(ml.written, written)
	ml.pruneLocked(h)
	for _, r := range ml.owners {
		if max(r.shared.Start, written.Start) < min(r.shared.End, written.End) {
			return true
		}
	}
	return false
}

// beforeLock precedes any change of an owner's locks. Before a release or a downgrade, it has the kernel write back the
// mapped pages that the owner has locked.
func (m *mount) beforeLock(ctx context.Context, h *handle, want *namespace.Lock) error {
	owner := client.OwnerOf(*want)
	r, _ := h.file.maps.rangesOf(h, owner)
	switch {
	case want.Mode == namespace.Exclusive:
		return nil
	case !want.Flock && h.Locks().Claimed():
		if want.Mode == namespace.Unlocked && contains(rangeOf(want), r.shared) {
			m.syncDatabase(ctx, h)
		}
		return nil
	}
	if err := m.writeBackMapped(ctx, h, enclose(r.exclusive, r.shared)); err != nil {
		return err
	}
	_, written := h.file.maps.rangesOf(h, owner)
	if showsPresence(want) && contains(r.exclusive, rangeOf(want)) && contains(written, rangeOf(want)) {
		return h.Locks().Claim(ctx) // before the downgrade lets another host in
	}
	return nil
}

// probeMaps finds a program that uses a file as shared memory without changing its locks.
func (m *mount) probeMaps(ctx context.Context, h *handle) error {
	if !h.file.maps.mayClaim(h) {
		return nil
	}
	return m.writeBackMapped(ctx, h, h.file.maps.sharedRange(h))
}

func (m *mount) writeBackMapped(ctx context.Context, h *handle, r namespace.Range) error {
	r.End = min(r.End, h.Attr().Length)
	if r.Start >= r.End || h.file.state().writers == 0 {
		return nil
	}
	return m.invalidate(ctx, h.id, r.Start, r.End-r.Start)
}

// explainClaim logs once why a file's locks are refused, as programs show only the errno. It returns err.
func (m *mount) explainClaim(h *handle, err error) error {
	if errors.Is(err, namespace.MappedElsewhere) && !h.file.maps.logged.Swap(true) {
		m.cache.LoggerOf(h.id).Warn("refusing a lock: another host uses the file as shared memory, as SQLite in " +
			"WAL mode and LMDB do. Use such a database from one host at a time, or SQLite with a rollback journal")
	}
	return err
}
