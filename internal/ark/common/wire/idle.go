package wire

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"
)

// Progress records when something last made progress. The zero value means never. It is safe for concurrent use.
type Progress struct{ last atomic.Pointer[time.Time] }

// Mark records progress now.
func (p *Progress) Mark() { p.last.Store(new(time.Now())) }

// after returns the later of t and the last progress. p may be nil.
func (p *Progress) after(t time.Time) time.Time {
	if p != nil {
		if last := p.last.Load(); last != nil && last.After(t) {
			return *last
		}
	}
	return t
}

// IdleContext is a context that expires after a time without progress. Calls of a [Link] report their progress to every
// IdleContext that their context derives from. Progress is:
//
//   - bytes of the call, or of calls that it is queued behind, moving;
//   - for a call that sends data, or whose data have begun to arrive, any sign of life from the server.
//
// On a congested network the limit is extended by twice the measured queueing delay.
type IdleContext struct {
	context.Context
	cancel context.CancelCauseFunc
	outer  *IdleContext
	limit  time.Duration

	mu     sync.Mutex
	timer  *time.Timer
	last   time.Time     // time of the last progress
	moved  time.Time     // when bytes last moved
	grace  time.Duration // for congestion
	behind *Progress     // counts as this context's progress
	shared *Progress     // is told of this context's progress
	sent   func()        // see WhenSent
}

type idleKey struct{}

// WithIdleTimeout returns a context that expires after limit without progress. The caller must call Cancel.
func WithIdleTimeout(parent context.Context, limit time.Duration) *IdleContext {
	c := &IdleContext{outer: idleOf(parent), limit: limit, last: time.Now()}
	c.Context, c.cancel = context.WithCancelCause(parent)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.timer = time.AfterFunc(limit, c.check)
	return c
}

// Cancel ends the context.
func (c *IdleContext) Cancel() { c.CancelCause(nil) }

// CancelCause ends the context with a cause.
func (c *IdleContext) CancelCause(cause error) {
	c.cancel(cause)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.timer.Stop()
}

// Err implements context.Context. It is context.DeadlineExceeded after a timeout.
func (c *IdleContext) Err() error {
	err := c.Context.Err()
	if err != nil && errors.Is(context.Cause(c.Context), context.DeadlineExceeded) {
		return context.DeadlineExceeded
	}
	return err
}

// Value implements context.Context.
func (c *IdleContext) Value(key any) any {
	if key == (idleKey{}) {
		return c
	}
	return c.Context.Value(key)
}

// Idle returns the time since the last progress, less the allowance for congestion.
func (c *IdleContext) Idle() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.idleLocked()
}

// MovedWithin reports whether bytes have moved within d, plus the allowance for congestion. Unlike for Idle, waiting for a
// live server does not count.
func (c *IdleContext) MovedWithin(d time.Duration) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Since(c.moved) < d+c.grace
}

// QueueBehind makes p's progress count as this context's, until the next call. nil ends that.
func (c *IdleContext) QueueBehind(p *Progress) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last, c.behind = c.behind.after(c.last), p
}

// ReportTo passes this context's progress on to p.
func (c *IdleContext) ReportTo(p *Progress) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.shared = p
}

// WhenSent has f called if the data of a bulk upload are found to have reached the server before its response. It
// replaces the previous function, and must not block.
func (c *IdleContext) WhenSent(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sent = f
}

// reportSent may be called on nil.
func (c *IdleContext) reportSent() {
	if c == nil {
		return
	}
	c.mu.Lock()
	f := c.sent
	c.mu.Unlock()
	if f != nil {
		f()
	}
}

func (c *IdleContext) idleLocked() time.Duration { return time.Since(c.behind.after(c.last)) - c.grace }

func (c *IdleContext) check() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if left := c.limit - c.idleLocked(); left > 0 && c.Context.Err() == nil {
		c.timer.Reset(left)
		return
	}
	c.cancel(context.DeadlineExceeded)
}

// activity is the state of a call in one sample.
type activity uint8

const (
	inactive activity = iota
	waiting           // for a live server, in a way that counts as progress
	moving
)

// report passes a monitor's sample to c, which may be nil, and to its enclosing contexts.
func (c *IdleContext) report(a activity, grace time.Duration) {
	for ; c != nil; c = c.outer {
		c.mu.Lock()
		c.grace = grace
		if a == moving {
			c.moved = time.Now()
		}
		if a != inactive {
			c.last = time.Now()
			if c.shared != nil {
				c.shared.Mark()
			}
		}
		c.mu.Unlock()
	}
}

func idleOf(ctx context.Context) *IdleContext {
	c, _ := ctx.Value(idleKey{}).(*IdleContext)
	return c
}
