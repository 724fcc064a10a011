package server

import (
	"sync"
	"sync/atomic"

	"gopherwood/internal/platform/task"
)

// renewals batches the connections whose output waits for a lease, so that they need not wait for the housekeeper. Its
// goroutine, the renewer, exists only while there are any.
type renewals struct {
	// constant
	runner   *task.Runner
	newProbe func() *probe

	inFlight atomic.Int32 // probes

	mu sync.Mutex
	// guarded by mu
	queued  []*conn // each at most once (lease.requested)
	running bool
}

// request has c's lease renewed soon.
func (r *renewals) request(c *conn) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.queued = append(r.queued, c)
	if !r.running && !r.runner.Closed() {
		r.running = true
		r.runner.Go(r.run)
	}
}

// run is the renewer.
func (r *renewals) run() {
	for more := true; more; more = r.runner.Sleep(renewEvery) {
		if r.inFlight.Load() >= maxRenewals {
			continue
		}
		conns := r.take()
		if conns == nil {
			return
		}
		r.renew(conns)
	}
}

// take empties the queue. If it returns nil, the renewer has to end.
func (r *renewals) take() []*conn {
	r.mu.Lock()
	defer r.mu.Unlock()
	conns := r.queued
	r.queued, r.running = nil, conns != nil
	return conns
}

// renew sends one probe for the connections that still need it.
func (r *renewals) renew(conns []*conn) {
	p := r.newProbe()
	p.onDemand = true
	for _, c := range conns {
		c.mu.Lock()
		if c.dead || c.lease.held == nil {
			c.lease.requested.Store(false)
		} else {
			c.lease.reportAgain = c.heard.Swap(false) || c.lease.reportAgain
			p.addLocked(c)
		}
		c.mu.Unlock()
	}
	if len(p.conns) > 0 {
		r.inFlight.Add(1)
		p.send(p.sessions)
	}
}
