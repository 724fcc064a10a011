package server

import (
	"sync"
	"sync/atomic"
)

// renewals batches the connections whose output waits for a lease, so that they need not wait for the housekeeper. Its
// goroutine, the renewer, exists only while there are any.
type renewals struct {
	inFlight atomic.Int32 // probes

	mu sync.Mutex
	// guarded by mu
	queued  []*conn // each at most once (lease.requested)
	running bool
}

// requestRenewal has c's lease renewed soon.
func (s *Server) requestRenewal(c *conn) {
	r := &s.contact.renewals
	r.mu.Lock()
	defer r.mu.Unlock()
	r.queued = append(r.queued, c)
	if !r.running && !s.Closed() {
		r.running = true
		s.Go(s.runRenewer)
	}
}

// runRenewer is the renewer.
func (s *Server) runRenewer() {
	r := &s.contact.renewals
	for more := true; more; more = s.Sleep(renewEvery) {
		if r.inFlight.Load() >= maxRenewals {
			continue
		}
		conns := r.take()
		if conns == nil {
			return
		}
		s.renew(conns)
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
func (s *Server) renew(conns []*conn) {
	p := s.newProbe(s.Age())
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
		s.contact.renewals.inFlight.Add(1)
		p.send(p.sessions)
	}
}
