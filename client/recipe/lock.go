package recipe

import (
	"context"
	"errors"

	"gopherwood/client"
	"gopherwood/internal/locknode"
	"gopherwood/zk"
)

// ErrHeld says that somebody else has a lock.
var ErrHeld = errors.New("recipe: held by another client")

// Lock is a lock that one at a time has. It is not reentrant. Its methods may be called from any goroutine, also at once:
// each call is a contender of its own.
type Lock struct {
	Client *client.Client
	Path   string   // the nodes of those who wait are below it; it is made if need be
	Names  Names    // who else uses it
	Data   []byte   // of one's node, for people who look; Curator writes an address there, kazoo an identifier
	ACL    []zk.ACL // of all nodes that are made; nil: open to everybody
}

// Acquire waits until the lock is one's own, or ctx ends.
func (l *Lock) Acquire(ctx context.Context) (*Held, error) { return l.line(useLock).enter(ctx, true) }

// Try fails with ErrHeld if somebody else has the lock, or waits for it.
func (l *Lock) Try(ctx context.Context) (*Held, error) { return l.line(useLock).enter(ctx, false) }

func (l *Lock) line(u use) *line {
	return &line{c: l.Client, dir: l.Path, names: l.Names, use: u, data: l.Data, acl: l.ACL, parents: l.Names.parents()}
}

// RWLock is a lock that several readers have, or one writer. Who comes later waits behind a writer who waits.
type RWLock Lock

// Read waits until no writer that came before has it, or waits for it.
func (l *RWLock) Read(ctx context.Context) (*Held, error) {
	return (*Lock)(l).line(useRead).enter(ctx, true)
}

// Write waits until nobody has it who came before.
func (l *RWLock) Write(ctx context.Context) (*Held, error) {
	return (*Lock)(l).line(useWrite).enter(ctx, true)
}

// line is those who wait for something, in the order in which they came.
type line struct {
	c     *client.Client
	dir   string
	names Names
	use   use
	data  []byte
	acl   []zk.ACL

	parents zk.CreateMode
}

// enter stands in the line, and waits until it is at its head.
func (l *line) enter(ctx context.Context, patient bool) (*Held, error) {
	if err := zk.ValidatePath(l.dir); err != nil {
		return nil, err
	}
	there, err := takeCensus(ctx, l.c, l.dir)
	if err != nil {
		return nil, err
	}
	s, err := l.names.choose(l.use, there)
	if err != nil {
		return nil, err
	}
	if s.isSemaphore() {
		pool := pool{c: l.c, dir: l.dir, scheme: s, data: l.data, acl: l.acl}
		return pool.takeAll(ctx, patient)
	}
	p := &place{c: l.c, dir: l.dir, parents: l.parents}
	h, err := l.queue(ctx, p, s, patient)
	if err != nil {
		return nil, errors.Join(err, p.leave())
	}
	return h, nil
}

// queue creates the node, and holds it when its turn has come.
func (l *line) queue(ctx context.Context, p *place, s *scheme, patient bool) (*Held, error) {
	var base string
	base, p.own = s.base(l.use)
	if err := p.create(ctx, base, l.data, client.CreateOptions{Mode: zk.ModeEphemeralSequential, ACL: l.acl}); err != nil {
		return nil, err
	}
	if err := l.wait(ctx, p, patient); err != nil {
		return nil, err
	}
	return p.holdAmong(ctx, l.dir, s)
}

// wait returns when nobody is in front any more.
func (l *line) wait(ctx context.Context, p *place, patient bool) error {
	for {
		all, err := takeCensus(ctx, l.c, l.dir)
		if err != nil {
			return err
		}
		front, there := l.front(all.waiters, p.name)
		switch {
		case !there:
			return ErrRemoved
		case front == "":
			return nil
		case !patient:
			return ErrHeld
		}
		if err := gone(ctx, l.c, zk.Join(l.dir, front)); err != nil {
			return err
		}
	}
}

// front is who has to go before it is one's turn, "" if it is; the last of them, so that not all wake at once.
func (l *line) front(all []locknode.Waiter, name string) (front string, there bool) {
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

// gone waits until there is no such node, or something has happened to it.
func gone(ctx context.Context, c *client.Client, path string) error {
	_, there, w, err := c.ExistsW(ctx, path)
	switch {
	case lost(c, err):
		return nil // the caller looks again
	case err != nil:
		return err
	}
	if !there {
		w.Stop()
		return nil
	}
	return fired(ctx, w)
}

// fired waits until a watch tells of something, or ctx ends, and stops it.
func fired(ctx context.Context, w *client.Watch) error {
	defer w.Stop()
	select {
	case <-w.Events():
		return w.Err()
	case <-ctx.Done():
		return ctx.Err()
	}
}
