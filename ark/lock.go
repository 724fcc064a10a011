package ark

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"math"

	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/topology"
)

// Lock is an advisory lock. The zero value is an exclusive lock on the whole file.
//
// Its owner is a [File]. It conflicts with the locks of every other File and of programs on mounts, and lasts until
// Unlock, Close, or the end of the client's session; after the latter the File returns [ErrSession], and no write of it
// takes effect any more.
type Lock struct {
	Offset int64
	Length int64 // 0: to the end, however long the file gets
	Shared bool
	// Flock makes it a lock as by flock(2), without a range. Otherwise it is one as by fcntl(2). The two kinds ignore each
	// other.
	Flock bool
}

// TryLock takes a lock, in place of what the file holds in that range, or returns [ErrLocked]. Afterwards the file shows
// all that earlier holders have written.
func (f *File) TryLock(ctx context.Context, l Lock) error {
	return pathError("lock", f.name, f.setLock(ctx, f.lockOf(l)))
}

// Lock is like TryLock, but waits until the lock is free or ctx ends. Waiters are not served in order, and deadlocks are
// not detected.
func (f *File) Lock(ctx context.Context, l Lock) error {
	for want := f.lockOf(l); ; {
		err := f.setLock(ctx, want)
		if !errors.Is(err, ErrLocked) {
			return pathError("lock", f.name, err)
		}
		if err := f.core.Locks().Await(ctx, want); err != nil {
			return pathError("lock", f.name, err)
		}
	}
}

// Unlock syncs the file and then releases a range. Both go on if ctx ends. After a write that returned [ErrUnknown] the
// range is released only when that can no longer take effect, a minute later.
func (f *File) Unlock(ctx context.Context, l Lock) error {
	want := f.lockOf(l)
	want.Mode = namespace.Unlocked
	return pathError("unlock", f.name, f.setLock(ctx, want))
}

func (f *File) lockOf(l Lock) namespace.Lock {
	want := namespace.Lock{Flock: l.Flock, Owner: f.owner, Start: l.Offset, End: l.Offset + l.Length, Mode: namespace.Exclusive}
	if l.Length == 0 {
		want.End = math.MaxInt64
	}
	if l.Shared {
		want.Mode = namespace.Shared
	}
	return want
}

func (f *File) setLock(ctx context.Context, want namespace.Lock) error {
	if !want.Valid() || want.Flock && (want.Start != 0 || want.End != math.MaxInt64) {
		return fs.ErrInvalid
	}
	if err := cmp.Or(f.usable(), f.c.core.Require(ctx, topology.LevelPOSIX)); err != nil {
		return err
	}
	err := f.out.flush()
	if err != nil && want.Mode != namespace.Unlocked {
		return err
	}
	defer f.edits.Add(1)
	return errors.Join(err, f.following(func() error { return f.core.Locks().Set(ctx, want) }))
}
