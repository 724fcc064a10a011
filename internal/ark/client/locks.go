package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/concurrent"
)

// Locks are the advisory locks that are taken through a [File]. Owners are numbers that the caller chooses; they are the
// same in all files of a client.
//
// Commands run in order, and to completion even if their caller stops waiting: a lock must never be held without this
// client knowing.
type Locks struct {
	f        *File
	unlocked concurrent.Event // by a local owner

	mu      sync.Mutex         // guards the fields below
	session *session           // in which the owners hold their locks
	owners  map[LockOwner]bool // owners that hold locks, or may
	last    chan error         // closed when the latest command completes; nil if there was none
	claimed bool               // it has claimed the file, and has held byte-range locks ever since
}

// LockOwner tells the owners of locks apart. Those of flock(2) and of fcntl(2) have separate numbers.
type LockOwner struct {
	Flock bool
	ID    uint64
}

// OwnerOf returns the owner of a lock.
func OwnerOf(l namespace.Lock) LockOwner { return LockOwner{l.Flock, l.Owner} }

// All returns the request that releases all locks of the owner.
func (o LockOwner) All() namespace.Lock {
	return namespace.Lock{Flock: o.Flock, Owner: o.ID, End: math.MaxInt64}
}

// Lost reports whether locks were held when their session ended.
func (l *Locks) Lost() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.owners) > 0 && l.session.ended.Load()
}

// Holds reports whether an owner may have a lock.
func (l *Locks) Holds(o LockOwner) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.owners[o]
}

// holdsAnyLocked reports whether any owner may have a lock of one kind.
func (l *Locks) holdsAnyLocked(flock bool) bool {
	for o := range l.owners {
		if o.Flock == flock {
			return true
		}
	}
	return false
}

// Claimed reports whether a Claim is in effect.
func (l *Locks) Claimed() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.claimed
}

// Claim is namespace.Locks.Claim. It does nothing without a byte-range lock, or below topology.LevelLeases.
func (l *Locks) Claim(ctx context.Context) error {
	if l.Claimed() || l.f.c.Level() < topology.LevelLeases {
		return nil
	}
	result := make(chan error, 1)
	if !l.queue(func() { result <- l.claim() }) {
		return ErrClosed
	}
	ctx, cancel := l.f.c.opContext(ctx)
	defer cancel()
	return awaitOutcome(ctx, result)
}

func (l *Locks) claim() error {
	l.mu.Lock()
	s, needed := l.session, !l.claimed && l.holdsAnyLocked(false)
	l.mu.Unlock()
	if !needed {
		return nil
	}
	d, err := l.f.c.send(l.f.c.ctx, s, &wire.Command{Op: wire.OpClaimMapped, Inode: l.f.id})
	l.observe(d, err == nil)
	return err
}

// observe records a reply, which may be nil. claims means that the command has claimed a file of shared memory.
func (l *Locks) observe(d *wire.Result, claims bool) {
	if d == nil || len(d.Files) == 0 {
		return
	}
	l.f.Observe(d.Files[0])
	l.mu.Lock()
	defer l.mu.Unlock()
	l.claimed = l.claimed || (claims && d.Files[0].SharedMemory)
}

// Set locks or unlocks a range, or returns ErrLocked. After a lock the file knows all that earlier holders have reported.
func (l *Locks) Set(parent context.Context, want namespace.Lock) error {
	ctx, cancel := l.f.c.opContext(parent)
	defer cancel()
	result := make(chan error)
	if !l.queue(func() { l.set(ctx, want, result) }) {
		return ErrClosed
	}
	return awaitOutcome(ctx, result)
}

// queue runs a task after those before it, and reports false if the client is closed.
func (l *Locks) queue(task func()) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	before, done := l.last, make(chan error)
	ok := l.f.c.background(func() {
		defer close(done)
		if before != nil {
			<-before
		}
		task()
	})
	if ok {
		l.last = done
	}
	return ok
}

// set executes Set for a caller who waits for the result until ctx ends.
func (l *Locks) set(ctx context.Context, want namespace.Lock, result chan<- error) {
	o := OwnerOf(want)
	held := l.Holds(o)
	var err error
	switch {
	case want.Mode == namespace.Unlocked && !held:
	case want.Mode == namespace.Unlocked:
		err = l.send(want)
	case ctx.Err() != nil:
		return
	default:
		err = l.send(want)
		if err == nil {
			err = l.f.CatchUp(ctx)
		}
	}
	if err != nil && !held && l.Holds(o) {
		_ = l.send(o.All()) // it fails only when the session ends, and its locks with it
	}
	select {
	case result <- err:
	case <-ctx.Done():
		if !held && l.Holds(o) {
			_ = l.send(o.All()) // likewise
		}
	}
}

// send sends a command until it is answered.
func (l *Locks) send(want namespace.Lock) error {
	c, o := l.f.c, OwnerOf(want)
	if want.Mode != namespace.Exclusive && l.Holds(o) {
		l.prepareUnlock()
	}
	for range sessionTries {
		s, fresh, err := l.announce(o)
		if err != nil {
			return err
		}
		d, err := c.send(c.ctx, s, &wire.Command{Op: wire.OpSetLock, Inode: l.f.id, Lock: &want})
		l.observe(d, err == nil && !want.Flock && want.Mode != namespace.Unlocked)
		if d != nil && !d.More || d == nil && fresh {
			l.forget(o)
		}
		if want.Mode != namespace.Exclusive && err == nil {
			l.unlocked.Signal()
		}
		if !fresh || !errors.Is(err, ErrSession) {
			return err
		}
	}
	return ErrSession
}

// prepareUnlock runs before a lock is released or downgraded. The next holder must see the length of all written data,
// and no write may arrive later.
func (l *Locks) prepareUnlock() {
	f, c := l.f, l.f.c
	f.mu.Lock()
	wait := time.Until(f.uncertainUntil)
	f.mu.Unlock()
	c.sleep(wait)
	for f.Unreported() && errors.Is(f.Sync(c.ctx, nil), ErrUnknown) && c.ctx.Err() == nil {
	}
	if f.abandoned.Swap(false) {
		for c.resolving.Load() > 0 && c.ctx.Err() == nil {
			time.Sleep(closeDelay)
		}
		c.holds.drain(c.ctx)
	}
}

// announce records that an owner may hold a lock, and returns the session for it. fresh means that no owner held any.
func (l *Locks) announce(o LockOwner) (s *session, fresh bool, err error) {
	l.mu.Lock()
	s, fresh = l.session, len(l.owners) == 0
	l.mu.Unlock()
	if fresh {
		if s, err = l.f.c.ensureSession(l.f.c.ctx); err != nil {
			return nil, false, err
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.owners == nil {
		l.owners = make(map[LockOwner]bool)
	}
	l.session, l.owners[o] = s, true
	return s, fresh, nil
}

func (l *Locks) forget(o LockOwner) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.owners, o)
	l.claimed = l.claimed && l.holdsAnyLocked(false)
}

// Test returns another owner's lock that conflicts with want, or nil. Its PID is 0 if it belongs to another client.
func (l *Locks) Test(ctx context.Context, want namespace.Lock) (*namespace.Lock, error) {
	want.ID = l.f.id
	if s, _ := l.f.c.currentSession(); s != nil {
		want.Session = namespace.Session(s.id)
	}
	a, err := l.f.c.Ask(ctx, &wire.Query{Inode: l.f.id, Lock: &want})
	if err != nil {
		return nil, err
	}
	if a.Conflict != nil && a.Conflict.Session != want.Session {
		a.Conflict.PID = 0
	}
	return a.Conflict, nil
}

// Await waits until a lock was seen to be free, or ctx ends. It polls, with queries that the metadata servers need not
// log.
func (l *Locks) Await(ctx context.Context, want namespace.Lock) error {
	if want.Flock && l.Holds(OwnerOf(want)) { // as on Linux: two owners upgrading a shared lock would deadlock
		if err := l.Set(ctx, OwnerOf(want).All()); err != nil {
			return err
		}
	}
	for pause := firstWait; ; pause = min(2*pause, lockPoll) {
		changed := l.unlocked.After()
		if conflict, err := l.Test(ctx, want); conflict == nil {
			return err
		}
		select {
		case <-changed:
		case <-time.After(pause/2 + rand.N(pause/2)):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Wait waits until all queued commands have completed.
func (l *Locks) Wait(ctx context.Context) error {
	l.mu.Lock()
	last := l.last
	l.mu.Unlock()
	if last == nil {
		return nil
	}
	ctx, cancel := l.f.c.opContext(ctx)
	defer cancel()
	return awaitOutcome(ctx, last)
}

// releaseAll releases the locks of all owners, in the background.
func (l *Locks) releaseAll() {
	l.mu.Lock()
	used := l.last != nil
	l.mu.Unlock()
	if !used {
		return
	}
	l.queue(func() {
		l.mu.Lock()
		all := slices.Collect(maps.Keys(l.owners))
		l.mu.Unlock()
		for _, o := range all {
			_ = l.send(o.All()) // it fails only when the session ends, and its locks with it
		}
	})
}

// awaitOutcome returns the result of a queued command; nil if the channel is closed.
func awaitOutcome(ctx context.Context, result <-chan error) error {
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", ErrUnknown, ctx.Err())
	}
}
