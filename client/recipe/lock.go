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
	return l.waitQueue(useLock).enter(ctx, true)
}

// Try is like Acquire, but fails with [ErrHeld] instead of waiting if another contender holds or awaits the lock.
func (l *Lock) Try(ctx context.Context) (*Held, error) { return l.waitQueue(useLock).enter(ctx, false) }

func (l *Lock) waitQueue(u use) *waitQueue {
	return &waitQueue{c: l.Client, dir: l.Path, names: l.Names, use: u, data: l.Data, acl: l.ACL, parents: l.Names.parents()}
}

// RWLock is a distributed reader/writer lock, held by any number of readers or by one writer. Contenders are served in
// order of arrival, so a waiting writer blocks later readers.
type RWLock Lock

// Read acquires a shared lock. It blocks until all earlier writers are done, or ctx is done.
func (l *RWLock) Read(ctx context.Context) (*Held, error) {
	return (*Lock)(l).waitQueue(useRead).enter(ctx, true)
}

// Write acquires an exclusive lock. It blocks until all earlier readers and writers are done, or ctx is done.
func (l *RWLock) Write(ctx context.Context) (*Held, error) {
	return (*Lock)(l).waitQueue(useWrite).enter(ctx, true)
}

// waitQueue is a queue of contenders, in order of arrival.
type waitQueue struct {
	c     *client.Client
	dir   string
	names Names
	use   use
	data  []byte
	acl   []zk.ACL

	parents zk.CreateMode
}

// enter joins the queue, and waits until it reaches the head.
func (l *waitQueue) enter(ctx context.Context, blocking bool) (*Held, error) {
	if err := zk.ValidatePath(l.dir); err != nil {
		return nil, err
	}
	there, err := listContenders(ctx, l.c, l.dir)
	if err != nil {
		return nil, err
	}
	s, err := l.names.choose(l.use, there)
	if err != nil {
		return nil, err
	}
	if s.isSemaphore() {
		pool := leasePool{c: l.c, dir: l.dir, scheme: s, data: l.data, acl: l.acl}
		return pool.takeAll(ctx, blocking)
	}
	p := &ownNode{c: l.c, dir: l.dir, parents: l.parents}
	h, err := l.queue(ctx, p, s, blocking)
	if err != nil {
		return nil, errors.Join(err, p.leave())
	}
	return h, nil
}

// queue creates the contender's node, and holds it once it reaches the head.
func (l *waitQueue) queue(ctx context.Context, p *ownNode, s *scheme, blocking bool) (*Held, error) {
	var base string
	base, p.own = s.base(l.use)
	if err := p.create(ctx, base, l.data, client.CreateOptions{Mode: zk.ModeEphemeralSequential, ACL: l.acl}); err != nil {
		return nil, err
	}
	if err := l.wait(ctx, p, blocking); err != nil {
		return nil, err
	}
	return p.holdAmong(ctx, l.dir, s)
}

// wait returns when no conflicting contender is ahead.
func (l *waitQueue) wait(ctx context.Context, p *ownNode, blocking bool) error {
	for {
		all, err := listContenders(ctx, l.c, l.dir)
		if err != nil {
			return err
		}
		front, there := l.predecessor(all.waiters, p.name)
		switch {
		case !there:
			return ErrRemoved
		case front == "":
			return nil
		case !blocking:
			return ErrHeld
		}
		if err := awaitNodeChange(ctx, l.c, zk.Join(l.dir, front)); err != nil {
			return err
		}
	}
}

// predecessor returns the last conflicting contender ahead of name, or "". Watching only that one avoids a thundering
// herd.
func (l *waitQueue) predecessor(all []locknode.Waiter, name string) (front string, there bool) {
	own, _ := locknode.Parse(name)
	var last *locknode.Waiter
	for i := range all {
		w := &all[i]
		if w.Name == name {
			there = true
		} else if w.Before(&own) && !(l.use == useRead && w.Reads) && (last == nil || last.Before(w)) {
			last = w
		}
	}
	if last == nil {
		return "", there
	}
	return last.Name, there
}

// awaitNodeChange waits until the node is deleted or changed. It returns at once if the node does not exist.
func awaitNodeChange(ctx context.Context, c *client.Client, path string) error {
	_, there, w, err := c.ExistsW(ctx, path)
	switch {
	case connectionLost(c, err):
		return nil // the caller looks again
	case err != nil:
		return err
	}
	if !there {
		w.Stop()
		return nil
	}
	return awaitEvent(ctx, w)
}

// awaitEvent waits until the watch fires or ctx is done, and stops the watch.
func awaitEvent(ctx context.Context, w *client.Watch) error {
	defer w.Stop()
	select {
	case <-w.Events():
		return w.Err()
	case <-ctx.Done():
		return ctx.Err()
	}
}
