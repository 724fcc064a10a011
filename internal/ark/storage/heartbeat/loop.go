package heartbeat

import (
	"context"
	"sync"
	"time"

	"gopherwood/internal/ark/common/routing"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/platform/concurrent"
)

// Config describes a server to its Loop.
type Config struct {
	Router          *routing.Router
	Now             func() int64 // the clock of the leases, in milliseconds
	Lease, MaxLease time.Duration
	// Collect returns a heartbeat without reports, the reports as for Sender.Compose, and the handler of the response.
	Collect func() (*wire.Heartbeat, [][]topology.Report, Handler)
	// Introduce, if not nil, completes a heartbeat that searches for the leader, who may not know this server.
	Introduce func(*wire.Heartbeat)
}

// Handler takes the response to a heartbeat that was sent at a time.
type Handler func(sent int64, a *wire.HeartbeatResponse, grants []Grant)

// Loop sends a server's heartbeats. A slow leader gets fewer and smaller ones than a fast one:
//   - Heartbeats go to the known leader only. Few are in flight, and only one of those has reports.
//   - While the leader is unknown or overdue, one heartbeat without reports searches for it.
type Loop struct {
	cfg    Config
	sender Sender
	wakeup chan struct{}
	tasks  sync.WaitGroup

	mu        sync.Mutex // guards the fields below
	trips     roundTrips
	leader    string // that the heartbeats in flight were sent to
	term      context.Context
	endTerm   context.CancelFunc // abandons them
	lost      bool               // the last one has failed
	inFlight  int
	progress  time.Time // when one was last answered, or the first in flight was sent
	reporting bool      // one of them has reports
	searching bool
	urgent    bool // the next one is to be sent as soon as none is in flight
}

// NewLoop returns a loop that is not running yet.
func NewLoop(cfg Config) *Loop {
	return &Loop{cfg: cfg, wakeup: make(chan struct{}, 1), lost: true, endTerm: func() {}}
}

// Trigger has the next heartbeat sent early.
func (l *Loop) Trigger() { concurrent.Notify(l.wakeup) }

// Age returns the time since the leader has last answered.
func (l *Loop) Age() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Duration(l.cfg.Now()-l.trips.answered) * time.Millisecond
}

// Run sends heartbeats until ctx ends.
func (l *Loop) Run(ctx context.Context) {
	defer l.tasks.Wait()
	clock := time.NewTimer(0)
	defer clock.Stop()
	for {
		l.mu.Lock()
		lease := l.cfg.Lease + time.Duration(l.trips.extraLease)*time.Millisecond
		l.mu.Unlock()
		select {
		case <-clock.C:
			clock.Reset(max(Interval, lease/beatsPerLease))
			l.step(ctx, lease, false)
		case <-l.wakeup:
			l.step(ctx, lease, true)
		case <-ctx.Done():
			return
		}
		time.Sleep(minGap)
	}
}

func (l *Loop) step(ctx context.Context, lease time.Duration, early bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if leader := l.cfg.Router.Leader(); leader != l.leader {
		l.endTerm()
		l.term, l.endTerm = context.WithCancel(ctx)
		l.leader, l.inFlight, l.reporting = leader, 0, false
	}
	overdue := time.Since(l.progress) > overdueAfter+2*time.Duration(l.trips.last)*time.Millisecond
	if !l.searching && !early && (l.lost || (l.inFlight > 0 && overdue)) {
		l.searching = true
		l.tasks.Go(func() { l.search(ctx) })
	}
	limit := maxInFlight
	if lease >= l.cfg.MaxLease {
		limit = beatsPerLease
	}
	if l.urgent = l.urgent || early; l.lost || l.inFlight >= limit || (early && l.inFlight > 0) {
		return
	}
	if l.inFlight++; l.inFlight == 1 {
		l.progress = time.Now()
	}
	term, link, brief := l.term, l.cfg.Router.Link(l.leader), l.reporting
	l.urgent, l.reporting = l.urgent && brief, true
	l.tasks.Go(func() { l.send(term, link, brief) })
}

// send sends a heartbeat to the known leader.
func (l *Loop) send(term context.Context, link *wire.Link, brief bool) {
	mayReport := !brief
	again, err := l.beat(brief, func(p *wire.Heartbeat, a *wire.HeartbeatResponse) error {
		if mayReport && len(p.Reports) == 0 {
			mayReport = false
			l.update(term, func() { l.reporting = false })
		}
		ctx := wire.WithIdleTimeout(term, 2*l.cfg.MaxLease)
		defer ctx.Cancel()
		_, err := link.Call(ctx, wire.KindHeartbeat, p, nil, a, nil)
		return err
	})
	l.update(term, func() {
		l.inFlight, l.progress, l.lost, l.reporting = l.inFlight-1, time.Now(), err != nil, l.reporting && !mayReport
		if l.urgent = l.urgent || again; l.urgent && !l.lost && l.inFlight == 0 {
			l.Trigger()
		}
	})
}

// update runs change with the lock held, unless the leader has changed.
func (l *Loop) update(term context.Context, change func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if term.Err() == nil {
		change()
	}
}

// search sends a brief heartbeat to whichever server leads.
func (l *Loop) search(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 2*l.cfg.MaxLease)
	defer cancel()
	_, err := l.beat(true, func(p *wire.Heartbeat, a *wire.HeartbeatResponse) error {
		if l.cfg.Introduce != nil {
			l.cfg.Introduce(p)
		}
		return l.cfg.Router.CallLeader(ctx, wire.KindHeartbeat, p, a)
	})
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.searching = false; err == nil {
		l.lost, l.progress = false, time.Now()
		l.Trigger()
	}
}

// beat sends one heartbeat through call, and reports whether the next should follow at once.
func (l *Loop) beat(brief bool, call func(*wire.Heartbeat, *wire.HeartbeatResponse) error) (again bool, err error) {
	p, reports, handle := l.cfg.Collect()
	l.mu.Lock()
	l.trips.expire(l.cfg.Now() - 2*l.cfg.MaxLease.Milliseconds())
	p.DelayMs = l.trips.last
	l.mu.Unlock()
	sent, a := l.cfg.Now(), &wire.HeartbeatResponse{}
	b := l.sender.Compose(sent, p, reports, brief)
	if err := call(p, a); err != nil {
		return false, err
	}
	l.mu.Lock()
	l.trips.add(sent, l.cfg.Now(), a.ExtraLeaseMs)
	l.mu.Unlock()
	grants, again := l.sender.HandleResponse(b, a)
	handle(sent, a, grants)
	return again, nil
}
