package routing

import (
	"context"
	"slices"
	"sync"
	"time"

	"gopherwood/internal/ark/wire"
)

// prober pings one server.
type prober struct {
	addr string
	stop context.CancelFunc

	mu      sync.Mutex
	err     error   // of the last ping; nil if the server was reached
	redials int     // that have failed in a row
	trips   []int64 // the last round trips, in milliseconds
}

func (p *prober) run(ctx context.Context, c *Router) {
	link := c.Link(p.addr)
	for round := 0; ctx.Err() == nil; round++ {
		var redial sync.WaitGroup
		if round%redialEvery == 0 || p.redials > 0 { // only this goroutine's redials change it
			redial.Go(func() { p.redial(ctx, c.dialer) })
		}
		p.note(link.Ping(ctx), link.RoundTrip())
		redial.Wait()
		select {
		case <-time.After(probeEvery):
		case <-ctx.Done():
		}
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

func (p *prober) redial(ctx context.Context, d *wire.Dialer) {
	link := wire.NewLink(p.addr, d)
	defer link.Close()
	failed := wire.IsUnreachable(link.Ping(ctx))
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.redials++; !failed {
		p.redials = 0
	}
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
	f := finding{unreachable: p.err != nil || p.redials >= redialTries, measured: len(p.trips) == keptTrips && p.redials == 0}
	if f.measured {
		f.tripMs = slices.Min(p.trips)
	}
	return f
}
