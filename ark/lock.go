package ark

import (
	"context"
	"errors"
	"io/fs"
	"math"

	"gopherwood/internal/ark/client/unixmode"
	"gopherwood/internal/ark/metadata/namespace"
)

// Lock is an advisory lock. The zero value is an exclusive lock on the whole file.
//
// A lock is owned by a [File], and conflicts with the locks of every other File and of processes on mounts. It lasts
// until Unlock, Close, or the end of the client's session. Once the session has expired, the File returns [ErrSession]
// and none of its pending writes can take effect.
type Lock struct {
	Offset int64
	Length int64 // 0 means to the end of the file, however much it grows
	Shared bool
	// Flock selects a whole-file lock as in flock(2), instead of a byte-range lock as in fcntl(2). The two kinds do not
	// conflict with each other.
	Flock bool
}

// TryLock acquires a lock without waiting, or returns [ErrLocked]. The lock replaces any that f holds in the same
// range. After it succeeds, reads see everything that earlier holders wrote.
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

// Unlock syncs the file and then releases a range. Both continue in the background if ctx is canceled. If a write has
// returned [ErrUnknown], the release is delayed by up to a minute, until that write can no longer take effect.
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

// checkLock refuses a byte-range lock for which the caller could not have opened the file, as fcntl(2) requires.
func (f *File) checkLock(want namespace.Lock) error {
	needs := [...]uint32{namespace.Unlocked: 0, namespace.Shared: unixmode.Read, namespace.Exclusive: unixmode.Write}
	lacks := needs[want.Mode] &^ f.access
	if want.Flock || lacks == 0 {
		return nil
	}
	return f.c.user().Check(new(f.core.Attr()), lacks)
}

func (f *File) setLock(ctx context.Context, want namespace.Lock) error {
	if !want.Valid() || want.Flock && (want.Start != 0 || want.End != math.MaxInt64) {
		return fs.ErrInvalid
	}
	if err := f.usable(); err != nil {
		return err
	}
	if err := f.checkLock(want); err != nil {
		return err
	}
	err := f.buffer.Flush()
	if err != nil && want.Mode != namespace.Unlocked {
		return err
	}
	defer f.buffer.Invalidate()
	return errors.Join(err, f.core.Locks().Set(ctx, want))
}
