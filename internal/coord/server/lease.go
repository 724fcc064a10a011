package server

import (
	"errors"
	"sync/atomic"
	"time"

	"gopherwood/internal/platform/sock"
)

// lease is a connection's proof that its session is alive: no leader expires the session before provenNs + timeoutNs.
// A client trusts its connection for two thirds of the timeout after the last bytes that it received, so bytes may be
// sent only during the first third:
//
//	provenNs          last output                     earliest expiry
//	   ├── output is sent ──┼──── the client may still trust it ────┤
//
// The goroutine that writes checks this right before each write, so safety does not depend on any other goroutine.
// Later output is held until a probe (probe.go) has extended the lease. See docs/decisions/session-leases.md.
type lease struct {
	// atomic
	timeoutNs atomic.Int64 // 0: no proof is needed, as for a local or read-only session
	closed    atomic.Bool  // the client has asked to close its session, and so relies on nothing
	provenNs  atomic.Int64 // a value of Nanos()
	holding   atomic.Bool  // held is set, or is about to be
	listening atomic.Bool  // the reader has handled all that it has read, and waits for more
	requested atomic.Bool  // a renewal on demand is queued or in flight

	// guarded by conn.mu
	held        *outBuffer // has the writer's role until a goroutine takes both
	starvedNs   int64      // Nanos() plus one when held output began to wait for a renewal; 0: none does
	reportedNs  int64      // when the client's activity was last reported
	coveredNs   int64      // when the latest successful probe began
	reportAgain bool       // a renewal on demand has consumed conn.heard, which the next round needs too
}

// errNoProof interrupts a write that the lease does not cover.
var errNoProof = errors.New("server: the session's lease has lapsed")

const reasonNoProof = "the leader has not confirmed its session for a third of the session timeout; " +
	"the client can still fail over to another server"

// begin makes the connection's output depend on the lease.
func (l *lease) begin(timeoutMs int32) { l.timeoutNs.Store(int64(ms(timeoutMs))) }

// covers reports whether any output may be sent at nowNs.
func (l *lease) covers(nowNs int64) bool {
	timeout := l.timeoutNs.Load()
	return nowNs <= l.provenNs.Load()+timeout/leaseDivisor || timeout == 0 || l.closed.Load()
}

// extendLease records the proof of a probe that began at askedNs.
func (c *conn) extendLease(askedNs int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	l := &c.lease
	l.coveredNs = max(l.coveredNs, askedNs)
	l.provenNs.Store(max(l.provenNs.Load(), askedNs))
}

// mayWrite reports whether the writer may send the buffer that it has taken.
//
// Events for a client that has stopped pinging are an exception. A renewal would keep a dead client's session alive,
// and such a client does not keep to the protocol's timing anyway. It gets them while its session is sure to live.
func (c *conn) mayWrite() bool {
	l := &c.lease
	if l.covers(c.srv.Nanos()) {
		return true
	}
	if c.hasUnread() || !l.listening.Load() { // in the order in which a request passes them, and conn.heard last
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.deservesRenewalLocked() && c.srv.Nanos() <= l.provenNs.Load()+l.timeoutNs.Load()
}

// deservesRenewalLocked reports whether the client waits for a reply, or was active since the last proof.
func (c *conn) deservesRenewalLocked() bool {
	return c.backlogLocked() > c.eventBytes+c.newEventBytes || c.queue.len > 0 || c.heard.Load() ||
		c.lease.reportedNs > c.lease.coveredNs
}

// hasUnread reports whether the client has sent something that the reader has not read.
func (c *conn) hasUnread() (unread bool) {
	if raw := c.sender.raw; raw != nil {
		return raw.Control(func(fd uintptr) { unread = sock.HasUnread(fd) }) != nil || unread
	}
	simulated, ok := c.nc.(interface{ HasUnread() bool })
	return ok && simulated.HasUnread()
}

// holdOutput sets o aside with the writer's role, so that no goroutine waits for the proof. The next flush tries again.
func (c *conn) holdOutput(o *outBuffer) {
	c.mu.Lock()
	l, now := &c.lease, c.srv.Nanos()
	l.held = o
	l.holding.Store(true)
	extended, renew := l.covers(now), c.deservesRenewalLocked()
	if renew && l.starvedNs == 0 {
		l.starvedNs = now + 1
	}
	c.mu.Unlock()
	switch {
	case extended: // since the writer checked
		c.flushNow()
	case renew && !l.requested.Swap(true):
		c.srv.contact.renewals.request(c)
	}
}

// takeHeldLocked returns the output that was set aside.
func (l *lease) takeHeldLocked(nowNs int64) *outBuffer {
	o := l.held
	l.held = nil
	l.holding.Store(false)
	if l.covers(nowNs) {
		l.starvedNs = 0
	}
	return o
}

// isStarvedLocked reports whether output has been waiting for a renewal for longer than patience.
func (l *lease) isStarvedLocked(now, patience time.Duration) bool {
	return l.held != nil && l.starvedNs != 0 && now-time.Duration(l.starvedNs) > patience
}
