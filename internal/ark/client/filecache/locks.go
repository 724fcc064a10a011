package filecache

import (
	"cmp"
	"context"
	"errors"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/concurrent"
)

// Lock takes a lock, or returns client.ErrLocked. Afterwards reads see all that earlier holders have written.
func (h *Handle) Lock(ctx context.Context, l namespace.Lock) error {
	f := h.f
	if err := f.locking.Acquire(ctx); err != nil {
		return err
	}
	defer f.locking.Unlock()
	if f.core.Locks().Lost() {
		return client.ErrSession
	}
	if l.Mode == namespace.Shared && f.core.Locks().Holds(client.OwnerOf(l)) { // it may let readers in
		if _, err := f.sync(ctx, nil); err != nil {
			return err
		}
	}
	f.mu.Lock()
	if f.lockers == nil {
		f.lockers = make(map[client.LockOwner]*Handle)
	}
	f.lockers[client.OwnerOf(l)] = h
	f.mu.Unlock()
	h.locked.Store(true)
	return f.core.Locks().Set(ctx, l)
}

// AwaitLock waits until a lock was seen to be free. It returns context.Canceled when stop is closed.
func (h *Handle) AwaitLock(ctx context.Context, l namespace.Lock, stop <-chan struct{}) error {
	if l.Flock { // waiting gives up the shared lock that is being converted
		if err := h.Unlock(ctx, l); err != nil {
			return err
		}
	}
	wait, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		_ = concurrent.Await(wait, stop) // either way the wait is over
		cancel()
	}()
	if err := h.f.core.Locks().Await(wait, l); err != nil {
		return cmp.Or(wait.Err(), err)
	}
	return nil
}

// Unlock syncs the file and then releases a range, if the owner has any lock. Both continue if ctx ends.
func (h *Handle) Unlock(ctx context.Context, l namespace.Lock) error {
	f := h.f
	if !f.core.Locks().Holds(client.OwnerOf(l)) {
		return nil
	}
	l.Mode = namespace.Unlocked
	return concurrent.Call(ctx, func() error {
		if err := f.locking.Acquire(f.c.ctx); err != nil {
			return err
		}
		defer f.locking.Unlock()
		return f.unlock(l)
	})
}

// unlock requires file.locking. It syncs first, so that the next holder sees all written data.
func (f *file) unlock(l namespace.Lock) error {
	_, err := f.sync(f.c.ctx, nil)
	return errors.Join(err, f.core.Locks().Set(f.c.ctx, l))
}

// releaseLocks releases the locks whose owners have last used the handle: the kernel does not say when an open file
// description that owns locks goes away.
func (h *Handle) releaseLocks() {
	f := h.f
	if !h.locked.Load() || f.locking.Acquire(f.c.ctx) != nil {
		return
	}
	defer f.locking.Unlock()
	var owners []client.LockOwner
	f.mu.Lock()
	for o, by := range f.lockers {
		if by == h {
			owners = append(owners, o)
			delete(f.lockers, o)
		}
	}
	f.mu.Unlock()
	for _, o := range owners {
		if f.core.Locks().Holds(o) {
			_ = f.unlock(o.All()) // it goes on after a timeout
		}
	}
}
