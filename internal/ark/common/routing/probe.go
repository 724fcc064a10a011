package routing

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/platform/concurrent"
)

// prober pings one server.
type prober struct {
	id        uint16
	addr      string
	testBytes atomic.Int64 // of each speed test; 0: none is wanted
	nextTest  time.Time    // only run uses it
	stop      context.CancelFunc

	mu      sync.Mutex
	err     error   // of the last ping; nil if the server was reached
	redials int     // that have failed in a row
	trips   []int64 // the last round trips, in milliseconds
}

func (p *prober) run(ctx context.Context, c *Router) {
	link := c.Link(p.addr)
	for round := 0; ctx.Err() == nil; round++ {
		err := link.Ping(ctx)
		p.note(err, link.RoundTrip())
		due := round%redialEvery == 0 || p.redials > 0 // only this goroutine changes it
		if err == nil && due && !p.redial(ctx, c.dialer, link.Delay()) && p.redials < redialTries {
			continue
		}
		if n := p.testBytes.Load(); n > 0 && err == nil && p.redials == 0 && time.Now().After(p.nextTest) &&
			!c.Uploads.isCurrent(p.id) {
			p.test(ctx, c, int(n))
		}
		concurrent.Sleep(ctx, probeEvery)
	}
}

func (p *prober) note(err error, trip time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case err == nil:
		p.err, p.trips = nil, append(p.trips[max(0, len(p.trips)+1-keptTrips):], trip.Milliseconds())
	case !wire.IsUnreachable(err):
		p.err = nil
	default:
		p.err, p.trips = err, nil
	}
}

// redial sends a large ping on a new connection. A firewall may refuse only those, and a path lose only large packets.
func (p *prober) redial(ctx context.Context, d *wire.Dialer, delay time.Duration) (ok bool) {
	link, limited := wire.NewLink(p.addr, d), wire.WithIdleTimeout(ctx, redialTime+delay)
	defer link.Close()
	defer limited.Cancel()
	err := link.PingLarge(limited)
	ok = !wire.IsUnreachable(err) && !errors.Is(err, context.DeadlineExceeded)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.redials++; ok {
		p.redials = 0
	}
	return ok
}

// test measures the link with n bytes. It then leaves the link alone for much longer than that has taken.
func (p *prober) test(ctx context.Context, c *Router, n int) {
	ctx, cancel := context.WithTimeout(ctx, testTimeout)
	defer cancel()
	began, measured := time.Now(), c.Uploads.Begin(p.id, n)
	measured.End(c.link(linkKey{addr: p.addr, background: true}).PingWith(ctx, make([]byte, n)) == nil)
	p.nextTest = time.Now().Add(testRest * time.Since(began))
}

// finding is what a prober has found.
type finding struct {
	unreachable bool
	measured    bool // the server has responded to the last pings
	tripMs      int64
}

func (p *prober) finding() finding {
	p.mu.Lock()
	defer p.mu.Unlock()
	f := finding{
		unreachable: p.err != nil || p.redials >= redialTries, measured: len(p.trips) == keptTrips && p.redials == 0,
	}
	if f.measured {
		f.tripMs = slices.Min(p.trips)
	}
	return f
}
