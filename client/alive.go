package client

import (
	"context"
	"errors"
	"sync"
	"time"

	"gopherwood/internal/coord/locks/lease"
	"gopherwood/zk"
)

// ErrInDoubt ends the contexts of Client.Alive: no answer has proven in time that the session is alive, so somebody else may
// get what it held.
var ErrInDoubt = errors.New("client: the session could not be confirmed alive in time; another client may now hold its locks")

// Alive returns a context for what lasts as long as the session does: a lock, leadership, an ephemeral node. It ends before
// the ensemble can let the session expire and give that to somebody else: when two thirds of the session's timeout are
// over since the client asked for something that only the leader answers. While there are such contexts the client asks
// twelve times in a timeout. context.Cause says what ended it: ErrInDoubt, the end of the client, or what was given to end.
//
// Err looks at the clock: code that asks it before each step also learns that the process was paused. Contexts made from
// this one don't look, and learn it a moment later. What is paused between asking and acting needs a token that grows with
// each holder, as package recipe has.
//
// A leader of ZooKeeper's that was cut off goes on answering for up to syncLimit ticks. If the others elect another one at once,
// and the session is short, the context may end too late by that: there only the token is certain. Gopherwood's leader asks
// a majority first.
//
// ctx matters until Alive returns, its values for longer. end has to be called when the context is of no use any more.
func (c *Client) Alive(ctx context.Context) (held context.Context, end context.CancelCauseFunc, err error) {
	a := &c.alive
	for a.proven() == 0 {
		asked := a.now()
		if err := c.Sync(ctx, zk.Root); err != nil {
			return nil, nil, err
		}
		a.answered(asked, c.SessionTimeout())
	}
	inner, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	l := &life{Context: inner, of: a, cancel: cancel}
	c.mu.Lock()
	ended := c.endErr
	if ended == nil && c.closing {
		ended = ErrClosed
	}
	if ended == nil && a.add(l) {
		c.wg.Go(c.prove) // under the lock: Close cannot be past its wait
	}
	c.mu.Unlock()
	if ended != nil {
		cancel(ended)
	}
	return l, func(cause error) {
		a.remove(l)
		cancel(cause)
	}, nil
}

// AliveFor is how long the contexts of Alive last if no further proof arrives; 0 if the session is in doubt. It is for a
// deadline that another process enforces, in case this one is paused.
func (c *Client) AliveFor() time.Duration { return c.alive.proven() }

// life is one context of Alive.
type life struct {
	context.Context
	of     *alive
	cancel context.CancelCauseFunc
}

// Err implements context.Context.
func (l *life) Err() error {
	if err := l.Context.Err(); err != nil {
		return err
	}
	if l.of.proven() == 0 {
		l.cancel(ErrInDoubt)
	}
	return l.Context.Err()
}

// alive knows for how long the session is alive for certain.
type alive struct {
	mu sync.Mutex
	// guarded by mu
	lease   lease.Lease
	lives   map[*life]bool
	running bool      // prove
	last    time.Time // when the clock was read last
	age     int64     // what it said
}

// now counts nanoseconds, also while the machine is suspended: then Go's monotonic clock stands still, and the wall clock
// does not.
func (a *alive) now() int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.nowLocked()
}

func (a *alive) nowLocked() int64 {
	t := time.Now()
	if !a.last.IsZero() {
		a.age += int64(max(t.Sub(a.last), t.Round(0).Sub(a.last.Round(0)), 0))
	}
	a.last = t
	return a.age
}

// proven is how long the session is alive for certain; 0 if it is in doubt.
func (a *alive) proven() time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	return time.Duration(a.lease.Left(a.nowLocked()))
}

func (a *alive) answered(asked int64, timeout time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.lease.Answered(asked, a.nowLocked(), int64(timeout))
}

// add notes a context, and says whether nobody sees to the proofs yet.
func (a *alive) add(l *life) (first bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.lives == nil {
		a.lives = make(map[*life]bool)
	}
	a.lives[l] = true
	first = !a.running
	a.running = true
	return first
}

func (a *alive) remove(l *life) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.lives, l)
}

// end ends all contexts: the client is over, or nothing has proven that the session is alive.
func (a *alive) end(cause error) {
	a.mu.Lock()
	lives := a.lives
	a.lives, a.running = nil, false
	a.mu.Unlock()
	for l := range lives { // in any order
		l.cancel(cause)
	}
}

// left is proven, for prove; false: nobody cares any more.
func (a *alive) left() (time.Duration, bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.lives) == 0 {
		a.running = false
		return 0, false
	}
	return time.Duration(a.lease.Left(a.nowLocked())), true
}

// prove asks for proofs while there are contexts.
func (c *Client) prove() {
	a := &c.alive
	for {
		left, wanted := a.left()
		switch {
		case !wanted:
			return
		case left == 0:
			a.end(ErrInDoubt)
			return
		}
		timeout := c.SessionTimeout()
		every := time.Duration(lease.Every(int64(timeout)))
		asked := a.now()
		ctx, cancel := context.WithTimeout(c.life, left)
		err := c.Sync(ctx, zk.Root)
		cancel()
		if err == nil {
			a.answered(asked, timeout)
		}
		if left, wanted = a.left(); !wanted || !c.pause(min(every, left/4)) { // an answer that came late leaves little time
			return // end has told them
		}
	}
}
