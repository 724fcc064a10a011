package server

import (
	"time"

	"gopherwood/internal/wire"
	"gopherwood/zk"
)

// A ping is answered in its turn, unless the request before it waits for a slow quorum. Its client would then take a
// healthy connection for dead, give up its locks, and find the next server as slow. The answer promises no more than that
// to an idle client: a server without contact to the ensemble closes both connections (housekeep.go).

// isOverdueLocked says whether the oldest unanswered request has been waiting for long.
func (c *conn) isOverdueLocked(nowNs int64) bool {
	head := c.queue.head
	return head != nil && time.Duration(nowNs-head.startNs) > max(ms(c.timeoutMs)/overduePingDivisor, minOverduePing)
}

func (c *conn) answerPingLocked(h *wire.RequestHeader) {
	out := c.outLocked()
	b, mark := c.xids.beginReply(out.b, c.xids.of(h), c.srv.lastZxid(), zk.OK)
	out.b = endFrame(b, mark)
	c.stats.sent++
	c.srv.stats.Sent.Add(1)
}
