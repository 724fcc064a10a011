package fusefs

import (
	"context"
	"errors"
	"math"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/metadata/namespace"
)

// locks serves flock(2) and the locks of fcntl(2).
type locks struct{ m *mount }

var lockTypes = [...]uint32{namespace.Unlocked: syscall.F_UNLCK, namespace.Shared: syscall.F_RDLCK, namespace.Exclusive: syscall.F_WRLCK}

// lockOf converts a request. The kernel's ranges are inclusive; the last possible byte is treated as the one before it.
func lockOf(in *fuse.LkIn) namespace.Lock {
	l := namespace.Lock{
		Flock: in.LkFlags&fuse.LK_FLOCK != 0, Owner: in.Owner, PID: in.Lk.Pid,
		Start: int64(min(in.Lk.Start, math.MaxInt64-1)), End: int64(min(in.Lk.End, math.MaxInt64-1)) + 1,
	}
	for mode, typ := range lockTypes {
		if typ == in.Lk.Typ {
			l.Mode = namespace.LockMode(mode)
		}
	}
	return l
}

func (l locks) GetLk(cancel <-chan struct{}, in *fuse.LkIn, out *fuse.LkOut) fuse.Status {
	return l.m.withHandle(cancel, &in.InHeader, in.Fh, func(ctx context.Context, h *handle) error {
		out.Lk = fuse.FileLock{Typ: syscall.F_UNLCK}
		other, err := h.Locks().Test(ctx, lockOf(in))
		if other != nil {
			out.Lk = fuse.FileLock{Start: uint64(other.Start), End: uint64(other.End - 1), Typ: lockTypes[other.Mode], Pid: other.PID}
			if other.End == math.MaxInt64 {
				out.Lk.End = math.MaxInt64
			}
		}
		return err
	})
}

func (l locks) SetLk(cancel <-chan struct{}, in *fuse.LkIn) fuse.Status {
	return l.set(cancel, in, func(ctx context.Context, h *handle, want namespace.Lock) error {
		err := h.Lock(ctx, want)
		for try := 1; want.Flock && try < flockTries && errors.Is(err, client.ErrLocked); try++ {
			time.Sleep(flockPause)
			err = h.Lock(ctx, want)
		}
		return err
	})
}

// SetLkw ends with any signal, as on a local file system. The kernel restarts it if the handler asks for that.
func (l locks) SetLkw(signaled <-chan struct{}, in *fuse.LkIn) fuse.Status {
	return l.set(signaled, in, func(ctx context.Context, h *handle, want namespace.Lock) error {
		for {
			if err := h.Lock(ctx, want); !errors.Is(err, client.ErrLocked) {
				return err
			}
			switch err := h.AwaitLock(ctx, want, signaled); {
			case errors.Is(err, context.Canceled):
				return syscall.EINTR
			case err != nil:
				return err
			}
		}
	})
}

func (l locks) set(cancel <-chan struct{}, in *fuse.LkIn, lock func(context.Context, *handle, namespace.Lock) error) fuse.Status {
	return l.m.withHandle(cancel, &in.InHeader, in.Fh, func(ctx context.Context, h *handle) error {
		want, requested := lockOf(in), time.Now()
		err := l.m.beforeLock(ctx, h, &want)
		if err == nil && want.Mode == namespace.Unlocked {
			h.file.maps.noteLock(&want)
			return h.Unlock(ctx, want)
		}
		claimed := h.Locks().Claimed()
		if err == nil {
			err = lock(ctx, h, want)
		}
		takesOver := l.m.mayTakeOver(h) || (h.Locks().Claimed() && !claimed)
		if errors.Is(err, namespace.TooMany) {
			return syscall.ENOLCK
		} else if err != nil {
			return l.m.explainClaim(h, err)
		}
		h.file.maps.noteLock(&want)
		l.m.inodes.fetched(h.Reported(), requested)
		ctx = l.m.client.Context() // not interrupted: the lock is held
		if takesOver {
			return l.m.revalidateDatabase(ctx, h)
		}
		return l.m.revalidate(ctx, h)
	})
}
