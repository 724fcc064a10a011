package server

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/coord/state/leadership"
)

// probe is a report of active sessions, followed by a barrier. It proves that a session is alive for its timeout from
// askedNs on once two responses have arrived, in either order and with no change of the leader or the term:
//
//   - The leader has acknowledged the session, so that leader does not expire it earlier.
//   - A quorum has confirmed the barrier, so any other leader begins later, and restarts all timeouts.
//
// Neither needs a disk.
type probe struct {
	// constant once it is sent
	s         *Server
	age       time.Duration // of the server, as the sender was told it
	askedNs   int64         // Nanos() before anything was sent
	epoch     uint64        // Readiness.LeaderChanges then
	onDemand  bool
	following bool // ZooKeeper owns the sessions
	conns     []*conn
	sessions  []int64 // of conns
	number    uint64  // a request about the sessions from index i on has number + i

	// guarded by contact.mu
	acked     []*conn // whose leases are yet to be extended
	answered  bool    // the leader has acknowledged the probe, or is not expected to
	confirmed bool
	doneNs    int64 // Nanos() plus one when the barrier ended
}

// addLocked adds the session of c, whose mu the caller holds.
func (p *probe) addLocked(c *conn) {
	p.conns, p.sessions = append(p.conns, c), append(p.sessions, c.session)
	c.lease.reportedNs = max(c.lease.reportedNs, p.askedNs)
}

// send reports the sessions in heard, which begins with the probe's own, and requests the proof.
func (p *probe) send(heard []int64) {
	s, c := p.s, &p.s.contact
	c.stall.probed(p.age)
	hasLeader := s.Attached.Load() && s.LeaderID.Load() != 0
	if hasLeader {
		s.report(heard)
	}
	if !p.onDemand && c.open.Load() >= maxContacts {
		return
	}
	c.open.Add(1)
	c.register(p, s.reportEvery())
	if hasLeader && !p.following {
		p.requestAcks()
	}
	s.migration.Barrier(0, p)
}

// requestAcks asks the leader to acknowledge the sessions.
func (p *probe) requestAcks() {
	rep, count := p.s.rep, len(p.sessions)
	for i := 0; i == 0 || i < count; i += leadership.MaxRenewIDs {
		rep.ToLeader(leadership.RenewMessage(p.number+uint64(i), p.sessions[i:min(count, i+leadership.MaxRenewIDs)]))
	}
}

// Confirmed implements node.Confirmer. It does not count during a migration: the entries that this server lacks may
// hand the sessions to ZooKeeper.
func (p *probe) Confirmed() {
	s, c := p.s, &p.s.contact
	if !s.migration.IsActive() {
		c.confirmedNs.Store(max(c.confirmedNs.Load(), int64(p.age)))
		p.update(func() { p.confirmed = true })
	}
}

// Done implements replica.Waiter. Without an error it is called on the loop goroutine.
func (p *probe) Done(result any, err error) {
	s, c := p.s, &p.s.contact
	if err == nil && s.migration.Hold(p, result) {
		return
	}
	c.open.Add(-1)
	if err == nil {
		c.stall.reset()
		c.askedNs.Store(max(c.askedNs.Load(), int64(p.age)))
		p.update(p.applied)
	}
	c.mu.Lock()
	p.doneNs = s.Nanos() + 1
	c.mu.Unlock()
	if p.onDemand {
		c.renewals.inFlight.Add(-1)
		for _, conn := range p.conns {
			conn.lease.requested.Store(false)
		}
		s.flushHeld(p.conns) // those that still lack proof request it again
	}
}

// applied notes that the barrier has ended. ZooKeeper acknowledges no reports. There the barrier stands in for that: it
// has followed the report, and has applied any expiry that was committed.
func (p *probe) applied() {
	p.confirmed = true
	if p.following {
		p.answered, p.acked = true, slices.Clone(p.conns)
	}
}

// update applies a response under contact.mu, unless the leader has changed, and extends the leases that are proven.
func (p *probe) update(apply func()) {
	s, c := p.s, &p.s.contact
	var proven []*conn
	c.mu.Lock()
	if s.LeaderChanges.Load() == p.epoch {
		if apply(); p.answered && p.confirmed {
			proven, p.acked = p.acked, nil
			c.provedNs.Store(s.Nanos())
		}
	}
	c.mu.Unlock()
	for _, conn := range proven {
		conn.extendLease(p.askedNs)
	}
	s.flushHeld(proven)
}

// IsProbe implements migration.Probe.
func (*probe) IsProbe() {}

// renewals batches the connections whose output waits for a lease, so that they need not wait for the housekeeper. Its
// goroutine, the renewer, exists only while there are any.
type renewals struct {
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
	if !r.running && !c.srv.Closed() {
		r.running = true
		c.srv.Go(func() { r.run(c.srv) })
	}
}

// run is the renewer.
func (r *renewals) run(s *Server) {
	for more := true; more; more = s.Sleep(renewEvery) {
		if r.inFlight.Load() >= maxRenewals {
			continue
		}
		conns := r.take()
		if conns == nil {
			return
		}
		r.renew(s, conns)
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
func (r *renewals) renew(s *Server, conns []*conn) {
	p := newProbe(s, s.Age())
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
