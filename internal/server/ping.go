package server

import (
	"time"

	"gopherwood/internal/wire"
	"gopherwood/zk"
)

// A ping is answered in its turn, unless the request before it waits for a slow quorum. Its client would then take a
// healthy connection for dead, give up its locks, and find the next server as slow. The answer promises no more than that
// to an idle client: a server without contact to the ensemble closes both connections (housekeep.go).

// mayPingOvertakeLocked says whether the oldest unanswered request has been waiting for long. Until a takeover is applied,
// only contact to the ensemble says that the session is alive, so that must be recent.
func (c *conn) mayPingOvertakeLocked(nowNs int64) bool {
	head, timeout := c.queue.head, ms(c.timeoutMs)
	return head != nil && time.Duration(nowNs-head.startNs) > max(timeout/overduePingDivisor, minOverduePing) &&
		(!head.isTakeover() || c.srv.contact.silence(time.Duration(nowNs), c.acceptNs) <= timeout/3)
}

func (c *conn) answerPingLocked(h *wire.RequestHeader) {
	out := c.outLocked()
	b, mark := c.xids.beginReply(out.b, c.xids.of(h), c.srv.lastZxid(), zk.OK)
	out.b = endFrame(b, mark)
	c.stats.sent++
	c.srv.stats.Sent.Add(1)
}
