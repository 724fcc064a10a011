package server

import (
	"time"

	"gopherwood/internal/wire"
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

func (c *conn) answerPingLocked(h *wire.RequestHeader) {
	out := c.outLocked()
	b, mark := c.xids.beginReply(out.b, c.xids.of(h), c.srv.lastZxid(), zk.OK)
	out.b = endFrame(b, mark)
	c.stats.sent++
	c.srv.stats.Sent.Add(1)
}

// pollPing answers the pings that come next on the connection, if they may overtake. The reader calls it between the pieces
// of a write, which on slow disks take longer than a client waits for a ping. Any other request stays in the inbox.
func (r *run) pollPing() {
	c := r.c
	c.mu.Lock()
	overdue := c.mayPingOvertakeLocked(c.srv.now())
	c.mu.Unlock()
	if !overdue || c.srv.rt != nil { // a simulated read cannot time out
		return
	}
	if c.setReadDeadline(time.Now().Add(pingPollWait)) {
		for len(c.in.bytes()) < maxPingBytes && c.fill(0) == nil { // the next read finds a broken connection, too
		}
		c.setReadDeadline(time.Time{})
	}
	defer c.flushNow()
	c.mu.Lock()
	defer c.mu.Unlock()
	for !c.dead && !c.closing {
		frame, size, err := wire.SplitFrame(c.in.bytes(), c.srv.cfg.MaxFrame)
		if err != nil || frame == nil {
			return
		}
		var h wire.RequestHeader
		d := wire.NewDecoder(frame)
		if c.xids.decode(&d, &h); d.Err() != nil || h.Type != zk.OpPing {
			return
		}
		c.in.pos += size
		r.received++
		c.answerPingLocked(&h)
	}
}

// setReadDeadline does nothing on a connection that is ending, whose deadline is there to wake the reader.
func (c *conn) setReadDeadline(t time.Time) (ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.dead && !c.closing && c.nc.SetReadDeadline(t) == nil
}
