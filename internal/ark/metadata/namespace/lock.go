package namespace

import (
	"cmp"
	"math"
)

// LockMode is the type of a lock.
type LockMode uint8

// The modes.
const (
	Unlocked LockMode = iota
	Shared
	Exclusive
)

// Lock is an advisory lock on the bytes of a file from Start up to, but not including, End.
type Lock struct {
	ID      Inode    `cbor:"1,keyasint,omitempty"`
	Flock   bool     `cbor:"2,keyasint,omitempty"` // as by flock(2); such locks and those of fcntl(2) ignore each other
	Session Session  `cbor:"3,keyasint,omitempty"`
	Owner   uint64   `cbor:"4,keyasint,omitempty"` // within the session
	Start   int64    `cbor:"5,keyasint,omitempty"`
	End     int64    `cbor:"6,keyasint,omitempty"` // math.MaxInt64: however long the file gets
	Mode    LockMode `cbor:"7,keyasint,omitempty"`
	PID     uint32   `cbor:"8,keyasint,omitempty"` // on the owner's host; for information

	// MappedBy is the session that has claimed the file, or 0; see Locks.Claim. It needs topology.LevelLeases.
	MappedBy Session `cbor:"9,keyasint,omitempty"`
}

// Valid reports whether the range and the mode are possible.
func (l *Lock) Valid() bool { return l.Start >= 0 && l.Start < l.End && l.Mode <= Exclusive }

func (l *Lock) sameOwner(o *Lock) bool {
	return l.ID == o.ID && l.Flock == o.Flock && l.Session == o.Session && l.Owner == o.Owner
}

func lockKey(l Lock) []byte {
	return key(lockTable, uint64(l.ID), bit(l.Flock), uint64(l.Session), l.Owner, uint64(l.Start))
}

// lockLess orders an owner's locks by their ends. They do not overlap, so that is also the order of their keys.
func lockLess(a, b Lock) bool {
	if a.ID == b.ID && a.Flock != b.Flock {
		return b.Flock
	}
	return cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(a.Session, b.Session), cmp.Compare(a.Owner, b.Owner),
		cmp.Compare(a.End, b.End), cmp.Compare(a.Start, b.Start)) < 0
}

// beyond returns the point from which the owner's locks end after an offset.
func (l Lock) beyond(offset int64) Lock {
	l.Start, l.End = math.MaxInt64, offset
	return l
}

// Locks are the locks on a tree's files. Those of one owner do not overlap, and touch only if their modes differ.
type Locks struct{ t *Tree }

// LocksOf returns the locks of a tree.
func LocksOf(t *Tree) Locks { return Locks{t} }

func (l Locks) of(id Inode) []Lock {
	all, _ := l.t.locks.upTo(math.MaxInt, Lock{ID: id}, func(o Lock) bool { return o.ID == id })
	return all
}

// All yields all locks.
func (l Locks) All(yield func(Lock) bool) { l.t.locks.Scan(yield) }

// Conflict returns another owner's lock that conflicts with want; nil if there is none.
func (l Locks) Conflict(want Lock) *Lock {
	it := l.t.locks.Iter()
	defer it.Release()
	var last Lock
	for more := want.Mode != Unlocked && it.Seek(Lock{ID: want.ID, Flock: want.Flock}); more; {
		o := it.Item()
		overlaps := !o.sameOwner(&want) && o.Start < want.End && want.Start < o.End
		switch {
		case o.ID != want.ID || o.Flock != want.Flock:
			return nil
		case overlaps && max(o.Mode, want.Mode) == Exclusive:
			return new(o)
		case overlaps || !o.sameOwner(&last): // most owners have one lock, and a step costs less than a search
			more = it.Next()
		case o.End <= want.Start:
			more = it.Seek(o.beyond(want.Start))
		default:
			more = it.Seek(o.beyond(math.MaxInt64))
		}
		last = o
	}
	return nil
}

// Set sets the mode of an owner's range, replacing its locks there, and reports whether the owner has any lock on the
// file afterwards. Unlocking never fails.
func (l Locks) Set(want Lock) (holds bool, err error) {
	if !want.Flock {
		want.MappedBy = l.claimant(want.ID, want.Session)
	}
	switch {
	case l.Conflict(want) != nil:
		err = Locked
	case want.Mode != Unlocked && want.MappedBy != 0 && want.MappedBy != want.Session:
		err = MappedElsewhere
	case want.Mode != Unlocked && l.t.locks.Len() >= MaxLocks && len(l.of(want.ID)) >= MaxLocks:
		err = TooMany
	default:
		l.replace(want)
	}
	_, holds = l.t.locks.upTo(0, want.beyond(0), func(o Lock) bool { return o.sameOwner(&want) })
	return holds, err
}

// replace is Set without its checks.
func (l Locks) replace(want Lock) {
	touches := func(o Lock) bool { return o.sameOwner(&want) && o.Start <= want.End }
	own, _ := l.t.locks.upTo(math.MaxInt, want.beyond(want.Start-1), touches)
	merged := want
	for _, o := range own {
		l.t.locks.Delete(o)
		if o.Mode == want.Mode {
			merged.Start, merged.End = min(merged.Start, o.Start), max(merged.End, o.End)
			continue
		}
		before, after := o, o
		before.End, after.Start = want.Start, want.End
		for _, rest := range []Lock{before, after} {
			if rest.Valid() {
				l.t.locks.Set(rest)
			}
		}
	}
	if want.Mode != Unlocked {
		l.t.locks.Set(merged)
	}
}

// Claim records that a session uses a file as shared memory, which no other host can share. Other sessions then get no
// byte-range lock on it, until all its byte-range locks have been released. That includes those which they hold, as
// databases take a lock of another process to mean that the file's contents are valid.
//
// From then on, the first session to take a byte-range lock claims the file by that. A program that joins an existing
// database may commit before its host has seen the map.
func (l Locks) Claim(id Inode, s Session) error {
	if _, err := l.t.file(id); err != nil {
		return err
	}
	if other := l.claimant(id, s); other != 0 && other != s {
		return MappedElsewhere
	}
	l.t.edit(id, func(a *Attr) { a.SharedMemory = true })
	for _, o := range l.of(id) {
		if !o.Flock {
			o.MappedBy = s
			l.t.locks.Set(o)
		}
	}
	return nil
}

// claimant returns the session whose claim a byte-range lock of s would be subject to, or 0. All byte-range locks of a
// file name the same one.
func (l Locks) claimant(id Inode, s Session) Session {
	first, _ := l.t.locks.upTo(1, Lock{ID: id}, func(o Lock) bool { return o.ID == id && !o.Flock })
	if len(first) > 0 {
		return first[0].MappedBy
	}
	if a, _ := l.t.Stat(id); a.SharedMemory {
		return s
	}
	return 0
}

// CloseSession releases the locks of a session.
func (l Locks) CloseSession(s Session) {
	for _, o := range l.t.locks.Items() {
		if o.Session == s {
			l.t.locks.Delete(o)
		}
	}
}

func (l Locks) deleteAll(id Inode) {
	for _, o := range l.of(id) {
		l.t.locks.Delete(o)
	}
}
