package server

import (
	"time"

	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// A ping is answered in its turn, unless the request before it waits for a slow quorum. Its client would then take a
// healthy connection for dead, give up its locks, and find the next server as slow. The answer promises no more than that
// to an idle client: both are sent only under the session's lease (lease.go).

// mayPingOvertakeLocked says whether the oldest unanswered request has been waiting for long.
func (c *conn) mayPingOvertakeLocked(nowNs int64) bool {
	head, timeout := c.queue.head, ms(c.timeoutMs)
	return head != nil && time.Duration(nowNs-head.startNs) > max(timeout/overduePingDivisor, minOverduePing)
}

func (c *conn) answerPingLocked(xid int64) {
	c.replyLocked(xid, c.srv.lastZxid(), zk.OK, nil)
	c.stats.sent++
	c.delay.pingedNs = c.srv.Nanos()
	c.srv.stats.Sent.Add(1)
}

// pollPing answers the pings that the client has sent, if they may overtake. The reader calls it while it waits for a
// write, which on slow disks takes longer than a client waits for a ping.
func (r *run) pollPing() {
	c := r.c
	c.mu.Lock()
	overdue := c.mayPingOvertakeLocked(c.srv.Nanos())
	c.mu.Unlock()
	if overdue {
		c.answerPings()
	}
}

// answerPings reads what fits the inbox, and answers the pings in it. Other requests stay there, but their bytes move.
// It reports whether it could read all that the client has sent.
func (c *conn) answerPings() (complete bool) {
	in := &c.in
	if c.srv.Runtime != nil { // a simulated read cannot time out
		return false
	}
	if (c.raw == nil || c.hasUnread()) && c.setReadDeadline(time.Now().Add(pingPollWait)) {
		for in.mayReadAhead(c.srv) && c.fill(2*len(in.buf)) == nil { // the next read finds a broken connection, too
			c.heard.Store(true)
		}
		c.setReadDeadline(time.Time{})
	}
	defer c.flushNow()
	c.mu.Lock()
	defer c.mu.Unlock()
	defer func(high int32) { c.xids.high = high }(c.xids.high)
	kept, rest := in.buf[:in.pos], in.bytes()
	for !c.dead && !c.closing && c.ownBytesLocked() <= c.srv.cfg.MaxOutBytes {
		frame, size, err := wire.SplitFrame(rest, c.srv.cfg.MaxFrame)
		if err != nil || frame == nil {
			break
		}
		var h wire.RequestHeader
		d := wire.NewDecoder(frame)
		if c.xids.decode(&d, &h); d.Err() == nil && h.Type == zk.OpPing {
			c.stats.received++
			c.srv.stats.Received.Add(1)
			c.answerPingLocked(c.xids.of(&h))
		} else {
			kept = append(kept, rest[:size]...)
		}
		rest = rest[size:]
	}
	in.end = len(append(kept, rest...))
	return in.mayReadAhead(c.srv)
}

// setReadDeadline does nothing on a connection that is ending, whose deadline is there to wake the reader.
func (c *conn) setReadDeadline(t time.Time) (ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.dead && !c.closing && c.nc.SetReadDeadline(t) == nil
}
