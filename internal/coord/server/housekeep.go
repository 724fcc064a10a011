package server

import (
	"slices"
	"time"
)

// house is the state of the housekeeper, which reports sessions and ends connections that are overdue.
type house struct {
	conns  []*conn
	locals []int64
	last   time.Duration // age at the round before
	woken  time.Duration // age at the first round after a pause; 0: there was none
}

func (s *Server) runHousekeeper() { repeat(s, s.house.round) }
func (s *Server) runChores()      { repeat(s, s.chores.round) }

func repeat(s *Server, round func(s *Server, age time.Duration)) {
	for s.SleepToTick(s.reportEvery()) {
		round(s, s.Age())
	}
}

// round sends a probe with the sessions that were heard from, whether or not the previous one was answered, and ends
// connections whose handshake takes too long or that have waited too long for the ensemble.
func (h *house) round(s *Server, age time.Duration) {
	h.conns, h.locals = s.appendConns(h.conns[:0]), h.locals[:0]
	if age-h.last > 2*s.reportEvery() {
		h.woken = age
	}
	// After a pause a probe needs a whole period for its answer, and the next round may come sooner.
	slept := h.woken != 0 && age-h.woken < s.reportEvery()
	h.last = age
	away, p := s.Downtime(), newProbe(s, age)
	for _, c := range h.conns {
		s.inspect(c, age, away, h.collect(c, p), slept)
	}
	p.send(s.migration.Housekeep(slices.Clip(p.sessions)))
	s.flushHeld(h.conns) // events that were held while the reader was busy
	clear(h.conns)
	if s.cfg.LocalSessions {
		s.keepLocals(age, h.locals)
	}
}

// collect adds the session of c to the round if its client was active.
func (h *house) collect(c *conn, p *probe) (heard bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	heard = c.heard.Swap(false) || c.lease.reportAgain || c.isWaitedForLocked()
	c.lease.reportAgain = false
	switch {
	case !heard || c.state != stateOpen || c.readOnly:
	case c.local:
		h.locals = append(h.locals, c.session)
	case !c.dead: // also if its session has moved: the same client may have taken it, and not waited for the answer
		p.addLocked(c)
	}
	return heard
}

// isWaitedForLocked says whether the client waits for this server, or for its turn, so that nothing more of it is read:
// that its pings are not heard is not its fault. A session does not expire because its server is busy.
func (c *conn) isWaitedForLocked() bool {
	return c.queue.len > 0 || c.waitFor == waitTurn || (c.lease.held != nil && c.lease.starvedNs != 0)
}

// inspect ends c if it is time.
func (s *Server) inspect(c *conn, age, away time.Duration, heard, slept bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.opening != nil {
		c.opening.inspectLocked(age)
	}
	switch {
	case c.dead && c.overdue:
		s.Go(c.hangUp) // Close waits until the reader has left the socket, and it may be about to
	case c.dead:
		c.overdue = true
	case c.state != stateOpen && age-time.Duration(c.acceptNs) > c.handshakeLimit:
		c.srv.stats.LateHands.Add(1)
		c.killLocked("its handshake timed out")
	case c.state == stateHandshake && !c.closing && !slept && s.contact.stall.exceeds(c.stallLimit, age):
		s.stats.Rejected.Add(1)
		c.killLocked(reasonStalled)
		s.Go(c.hangUp) // its reader may be blocked in a barrier or in Propose, which a kill does not interrupt
	case c.state == stateOpen && c.readOnly:
		c.inspectReadOnlyLocked(age, heard, away == 0)
	case (c.state == stateOpen || c.stallLimit != 0) && !c.closing && away != 0 && s.givesWay():
		c.killLocked(reasonGivesWay)
		s.Go(c.hangUp) // its reader may be blocked in Propose
	case c.state == stateOpen && c.takesReadOnly && s.IsReadOnly():
		c.killLocked("there is no quorum; the client accepts a read-only server, and reconnects in read-only mode")
	case c.state == stateOpen && c.movedNs.Load() != 0 && age-time.Duration(c.movedNs.Load()) > ms(c.timeoutMs):
		c.killLocked(reasonQuiet) // nobody misses it
	case c.state == stateOpen && !slept && s.contact.isLost(age, c.acceptNs, s.patience(c.timeoutMs), ms(c.timeoutMs)-2*s.reportEvery()):
		c.killLocked("this server has had no contact with the ensemble for at least a third of the session timeout, " +
			"or lags by all of it; the client can still fail over to another server")
	case !slept && c.lease.isStarvedLocked(age, s.patience(c.timeoutMs)):
		c.killLocked(reasonNoProof)
	}
}

// patience is how long a connection's server may be out of touch with the ensemble. If it is cut off, the others elect a
// leader who lets the session expire after its timeout. A client that is let go after a third of that has the rest to
// find another server; and one that stops when it loses its connection, or hears nothing for two thirds, has stopped
// before anybody else gets its locks. Short sessions wait a little longer, for an election or a brief outage to end; up
// to reportEvery of it has always passed.
func (s *Server) patience(timeoutMs int32) time.Duration {
	timeout := ms(timeoutMs)
	outage := min(briefOutage, timeout/2) - s.reportEvery()/2 // so that the round at that time lets go
	return min(max(max(timeout/3, leaderMissed+timeout/6)+s.reportEvery(), outage), timeout*2/3)
}

// chores is the periodic work that may wait for the log output, a file or the Raft loop. It has its own goroutine, so
// that it cannot delay the housekeeper's session reports.
type chores struct {
	paced time.Duration // age at which the top talkers' pace was set
}

func (c *chores) round(s *Server, age time.Duration) {
	s.history.Housekeep()
	if s.CaughtUp.Load() {
		s.keeper.logActivation(s.log)
	}
	s.replay.housekeep(s, age)
	s.slow.Write(s.log)
	s.sequences.warn(&s.Store, s.log, age)
	s.memory.Warn(age)
	s.watches.tidy()
	s.migration.Warn()
	if s.top != nil && age-c.paced >= time.Second {
		s.top.Pace(s.stats.Received.Load(), (age - c.paced).Seconds())
		c.paced = age
	}
}
