package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/common/routing"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
)

// retry paces and limits the attempts of one chunk read or write. The operation's context expires only without
// progress. Attempts that make progress and then fail would repeat forever, so their total time is limited as well.
type retry struct {
	c     *Client
	spent time.Duration // on failed attempts and pauses
	wait  time.Duration
	last  error
	chain topology.Chain // of the last attempt, if known
	began time.Time      // of the first attempt or pause
}

// attempt runs try when the window has room for n bytes. try returns how many it has delivered. It should look up the
// chain itself, because the wait may be long.
func (r *retry) attempt(ctx *wire.IdleContext, w *window, n int, try func() int) error {
	p, err := w.acquire(ctx, n)
	if err != nil {
		return r.timedOut()
	}
	start := time.Now()
	r.began = cmp.Or(r.began, start)
	w.release(p, try())
	r.spent += min(time.Since(start), r.c.cfg.Timeout/slowAttempts)
	return nil
}

// backoff waits before a retry: until the topology changes, or for an exponentially growing time. At the longest wait
// it also refreshes the topology.
func (r *retry) backoff(ctx context.Context, changed <-chan struct{}, why error) error {
	if errors.Is(why, ErrEvicted) { // no wait changes that
		return why
	}
	if why != nil {
		r.last = why
	}
	start := time.Now()
	r.began = cmp.Or(r.began, start)
	r.logWait()
	r.wait = min(max(2*r.wait, firstWait), max(longWait, r.spent/8), longestWait)
	// Other errors leave the topology unchanged.
	if r.wait >= longWait && r.c.refresher.refresh(ctx, r.c.router) {
		return routing.ErrReplaced
	}
	select {
	case <-changed:
		r.wait = 0 // the chain's servers learn of the change shortly, too
	case <-time.After(r.wait + rand.N(r.wait)):
	case <-ctx.Done():
	}
	if r.spent += time.Since(start); ctx.Err() != nil || r.spent > r.c.cfg.Timeout {
		return r.timedOut()
	}
	return nil
}

func (r *retry) timedOut() error {
	if r.c.ctx.Err() != nil {
		return ErrClosed
	}
	return fmt.Errorf("%w (%w)", ErrUnknown, cmp.Or(r.last, errNoReplica))
}

// logWait names the servers of the chain that can't be reached or don't serve; if there are none, all of them.
func (r *retry) logWait() {
	if time.Since(r.began) < time.Second {
		return
	}
	f := r.c.Cluster()
	var all, missing []string
	for _, m := range r.chain.Members {
		s, _ := f.Server(m.Target.Slot().Server())
		link := r.c.router.Link(s.Addr)
		if all = append(all, routing.Name(s)); m.State != topology.Serving || link.Suspect() ||
			link.DialFailed(time.Second) {
			missing = append(missing, routing.Name(s))
		}
	}
	if len(missing) == 0 {
		missing = all
	}
	slices.Sort(missing)
	whom := cmp.Or(strings.Join(missing, ", "), "the servers of a file")
	r.c.router.NoteWait(whom, time.Since(r.began), cmp.Or(r.last, errNoReplica))
}

// refresher lets all waiting operations of a client share the refreshes of the topology.
type refresher struct {
	running  atomic.Bool
	ended    atomic.Pointer[time.Time]
	replaced atomic.Bool // the last refresh has returned routing.ErrReplaced
}

// refresh refreshes the topology, unless another operation is doing that or has just done it. It reports whether
// the cluster has been replaced.
func (f *refresher) refresh(ctx context.Context, router *routing.Router) (replaced bool) {
	if at := f.ended.Load(); (at == nil || time.Since(*at) >= longWait) && f.running.CompareAndSwap(false, true) {
		f.replaced.Store(errors.Is(router.Refresh(ctx), routing.ErrReplaced))
		f.ended.Store(new(time.Now()))
		f.running.Store(false)
	}
	return f.replaced.Load()
}
