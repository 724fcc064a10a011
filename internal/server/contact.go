package server

import (
	"sync/atomic"
	"time"

	"gopherwood/replica"
)

// contact is how long ago this server was in touch with the ensemble, proven by questions that a majority answers. That
// a leader is known says less: one that hears it may not be heard by it, and a leader that was paused does not know yet
// that it leads nobody. Meanwhile the sessions of its clients run out elsewhere.
type contact struct {
	askedNs atomic.Int64 // now() when the latest question was asked that has been answered
	// confirmedNs is the same for a question that a majority has confirmed, while this server may still lack entries.
	confirmedNs atomic.Int64
	open        atomic.Int32 // questions without an answer
	stall       stallClock
}

// renew asks once more. An answer proves no more than that its question has arrived; so one is asked each time, and not
// only after the one before was answered.
func (c *contact) renew(s *Server, now time.Duration) {
	c.stall.probed(now)
	if c.open.Load() >= maxContacts {
		return
	}
	c.open.Add(1)
	s.migration.reach(0, &question{s, int64(now)})
}

// silence is for how long nothing proves that a connection's server is in touch: since the latest answered question, or
// since the connection was made, whose session the leader confirmed after that.
func (c *contact) silence(now time.Duration, madeNs int64) time.Duration {
	return now - time.Duration(max(c.askedNs.Load(), madeNs))
}

// isLost says whether a connection has to go. A server that only lags, as behind a saturated link, reports its sessions to a
// confirmed leader, and so they don't expire. It keeps them unless it could miss an event for a whole session timeout.
func (c *contact) isLost(now time.Duration, madeNs int64, patience, maxLag time.Duration) bool {
	silence := c.silence(now, madeNs)
	return silence > patience && (silence > maxLag || now-time.Duration(c.confirmedNs.Load()) > patience)
}

// question is a Waiter. Its Done comes on the loop goroutine, or on another when the replica is closed.
type question struct {
	s       *Server
	askedNs int64
}

var _ replica.Waiter = (*question)(nil)

// Confirmed implements node.Confirmer. It does not count during a migration: the entries that this server lacks may hand
// the sessions to ZooKeeper.
func (q *question) Confirmed() {
	if m, c := &q.s.migration, &q.s.contact; m.standby.theirs.Load() == nil && !m.following.on.Load() {
		c.confirmedNs.Store(max(c.confirmedNs.Load(), q.askedNs))
	}
}

// Done implements replica.Waiter.
func (q *question) Done(result any, err error) {
	if err == nil && q.s.migration.hold(q, result) {
		return
	}
	c := &q.s.contact
	c.open.Add(-1)
	if err == nil {
		c.stall.reset()
		c.askedNs.Store(max(c.askedNs.Load(), q.askedNs)) // answers come one at a time
	}
}
