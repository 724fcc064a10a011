package recipe

import (
	"context"
	"errors"

	"gopherwood/client"
	"gopherwood/internal/coord/locks/locknode"
	"gopherwood/zk"
)

// ErrHeld means that another contender holds the lock, or is ahead in the queue.
var ErrHeld = errors.New("recipe: held by another client")

// Lock is a distributed mutex. It is not reentrant. It is safe for concurrent use: each call to Acquire or Try is a
// separate contender.
type Lock struct {
	Client *client.Client
	Path   string   // the parent of the contenders' nodes; created if missing
	Names  Names    // the naming convention shared with other users of the lock
	Data   []byte   // stored in the contender's node, for diagnosis; Curator stores an address, kazoo an identifier
	ACL    []zk.ACL // for all created nodes; nil means unrestricted access
}

// Acquire blocks until the lock is acquired, or ctx is done.
func (l *Lock) Acquire(ctx context.Context) (*Held, error) {
	return l.enter(ctx, useLock, true)
}

// Try is like Acquire, but fails with [ErrHeld] instead of waiting if another contender holds or awaits the lock.
func (l *Lock) Try(ctx context.Context) (*Held, error) { return l.enter(ctx, useLock, false) }

// RWLock is a distributed reader/writer lock, held by any number of readers or by one writer. Contenders are served in
// order of arrival, so a waiting writer blocks later readers.
type RWLock Lock

// Read acquires a shared lock. It blocks until all earlier writers are done, or ctx is done.
func (l *RWLock) Read(ctx context.Context) (*Held, error) {
	return (*Lock)(l).enter(ctx, useRead, true)
}

// Write acquires an exclusive lock. It blocks until all earlier readers and writers are done, or ctx is done.
func (l *RWLock) Write(ctx context.Context) (*Held, error) {
	return (*Lock)(l).enter(ctx, useWrite, true)
}

// enter joins the queue of contenders, and waits until it reaches the head.
func (l *Lock) enter(ctx context.Context, u use, blocking bool) (*Held, error) {
	if err := zk.ValidatePath(l.Path); err != nil {
		return nil, err
	}
	there, err := listContenders(ctx, l.Client, l.Path)
	if err != nil {
		return nil, err
	}
	s, err := l.Names.choose(u, there)
	if err != nil {
		return nil, err
	}
	if s.isSemaphore() {
		return newLeasePool(*l, s).takeAll(ctx, blocking)
	}
	return l.contend(ctx, l.Path, s, u, blocking)
}

// contend creates the contender's node in dir, and holds it: a lease at once, others when they reach the head.
func (l *Lock) contend(ctx context.Context, dir string, s *scheme, u use, blocking bool) (h *Held, err error) {
	o := client.CreateOptions{Mode: zk.ModeEphemeralSequential, ACL: l.ACL}
	if s == kazooSemaphore {
		o.Mode = zk.ModeEphemeral
	}
	base, own := s.base(u)
	p := &ownNode{c: l.Client, dir: dir, own: own, parents: l.Names.parents()}
	if err = p.create(ctx, base, l.Data, o); err == nil && u != useLease {
		err = l.wait(ctx, p, u, blocking)
	}
	if err == nil {
		h, err = p.holdAmong(ctx, l.Path, s)
	}
	if err != nil {
		return nil, errors.Join(err, p.leave())
	}
	return h, nil
}

// wait returns when no conflicting contender is ahead.
func (l *Lock) wait(ctx context.Context, p *ownNode, u use, blocking bool) error {
	for {
		all, err := listContenders(ctx, l.Client, l.Path)
		if err != nil {
			return err
		}
		front, there := predecessor(all.waiters, p.name, u)
		switch {
		case !there:
			return ErrRemoved
		case front == "":
			return nil
		case !blocking:
			return ErrHeld
		}
		if err := awaitNodeChange(ctx, l.Client, zk.Join(l.Path, front)); err != nil {
			return err
		}
	}
}

// predecessor returns the last conflicting contender ahead of name, or "". Watching only that one avoids a thundering
// herd.
func predecessor(all []locknode.Waiter, name string, u use) (front string, there bool) {
	own, _ := locknode.Parse(name)
	var last *locknode.Waiter
	for i := range all {
		w := &all[i]
		if w.Name == name {
			there = true
		} else if w.Before(&own) && !(u == useRead && w.Reads) && (last == nil || last.Before(w)) {
			last = w
		}
	}
	if last == nil {
		return "", there
	}
	return last.Name, there
}
