package server

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/coord/state/leadership"
)

// contact tracks the probes by which this server proves that it reaches a quorum, and that its clients' sessions are
// alive. Knowing a leader proves less: the leader may not hear this server, or may have been deposed during a pause.
type contact struct {
	renewals renewals
	stall    stallClock

	// atomic
	askedNs     atomic.Int64 // when the latest probe began whose barrier was applied
	confirmedNs atomic.Int64 // the same for one that a quorum has confirmed, while this server may still lack entries
	provedNs    atomic.Int64 // when a probe last succeeded, or this server began to serve
	open        atomic.Int32 // probes whose barrier has not ended

	mu sync.Mutex
	// guarded by mu
	probes []*probe // that may still be acknowledged
	number uint64   // of the next probe
}

// newProbe begins a probe.
func newProbe(s *Server, age time.Duration) *probe {
	return &probe{
		s: s, age: age, askedNs: s.Nanos(), epoch: s.LeaderChanges.Load(),
		following: s.migration.IsFollowing(),
	}
}

// register numbers p. A probe is kept for a round after its barrier, which may overtake the acknowledgments.
func (c *contact) register(p *probe, round time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	oldest := p.askedNs - int64(round)
	c.probes = slices.DeleteFunc(c.probes, func(o *probe) bool { return o.doneNs != 0 && o.doneNs < oldest })
	c.probes = append(c.probes, p)
	p.number = c.number
	c.number += uint64(len(p.conns)) + 1
}

// take handles a datagram if it acknowledges a probe. The loop calls it.
func (c *contact) take(data []byte) {
	number, renewed, ok := leadership.ParseRenewed(data)
	if !ok {
		return
	}
	p := c.find(number)
	if p == nil {
		return
	}
	p.update(func() {
		p.answered = true
		conns := p.conns[number-p.number:]
		for i := range min(len(conns), len(renewed)) {
			if renewed[i] == 1 {
				p.acked = append(p.acked, conns[i])
			}
		}
	})
}

// find returns the probe that a request's number belongs to, or nil.
func (c *contact) find(number uint64) *probe {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range slices.Backward(c.probes) {
		if number-p.number <= uint64(len(p.conns)) {
			return p
		}
	}
	return nil
}

// flushHeld has a flusher retry the output that any of conns holds.
func (s *Server) flushHeld(conns []*conn) {
	var held []*conn
	for _, conn := range conns {
		if conn.lease.holding.Load() {
			held = append(held, conn)
		}
	}
	if len(held) > 0 && !s.Closed() {
		s.Go(func() { s.flush(held, 0) })
	}
}

// silence is for how long nothing proves that a connection's server is in touch: since the latest applied probe, or
// since the connection was made, whose session the leader confirmed after that.
func (c *contact) silence(now time.Duration, madeNs int64) time.Duration {
	return now - time.Duration(max(c.askedNs.Load(), madeNs))
}

// isLost says whether a connection has to go. A server that only lags, as behind a saturated link, reports its sessions
// to a confirmed leader, and so they don't expire. It keeps them unless it could miss an event for a whole session
// timeout.
func (c *contact) isLost(now time.Duration, madeNs int64, patience, maxLag time.Duration) bool {
	silence := c.silence(now, madeNs)
	return silence > patience && (silence > maxLag || now-time.Duration(c.confirmedNs.Load()) > patience)
}

const reasonGivesWay = "this server's writes do not get through, and those of other servers do; " +
	"the client should use another server"

// givesWay is replica.Replica.GivesWay.
func (s *Server) givesWay() bool { return s.Attached.Load() && s.rep.GivesWay() }
