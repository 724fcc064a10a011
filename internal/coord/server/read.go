package server

import (
	"bytes"
	"math"
	"time"

	"gopherwood/internal/coord/admission"
	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// A read takes one of three routes:
//
//	at once        on its reader, if nothing of the session is in flight and it turns out to be cheap
//	at the gate    on its reader, if it turns out to be costly
//	queued         on the Raft loop, right after the session's previous write, if it is expected to be cheap
//
// Any other read behind a write makes the reader wait for that write. Later writes are not proposed meanwhile, so the
// read cannot see them.

// readMode says whether a read may take long, or much memory.
type readMode uint8

const (
	readAtAnyCost readMode = iota
	readIfCheap            // otherwise it fails with codeCostly, and has no effect
)

// codeCostly is never sent to a client. With readAtAnyCost, it means that the reply would be too large.
const codeCostly zk.Code = math.MinInt32

// read answers a read, or queues it behind what the session has in flight.
func (r *run) read(h *wire.RequestHeader, body []byte) error {
	if !r.held {
		if done, err := r.queueRead(h, &body); done || err != nil {
			return err
		}
		r.hold() // only this goroutine adds to the queue, so it is still empty
	}
	// A multiRead finds out only after much work that it is costly, and its client's last read predicts that well.
	costly := h.Type == zk.OpMultiRead && r.c.longReads && !r.c.srv.replies.isFull()
	if costly || !r.answer(h, body, readIfCheap) {
		return r.readCostly(h, body)
	}
	return r.afterRead()
}

// readCostly begins with r held. If the memory for replies is used up, the read waits for it, unless the reply fits the
// connection's share, or the client can borrow for it.
func (r *run) readCostly(h *wire.RequestHeader, body []byte) error {
	c, replies := r.c, &r.c.srv.replies
	waits := !isSetWatches(h.Type) // those need little memory, and must not wait for other clients to read
	if waits && replies.isFull() {
		size, single := forecast{c, c.srv.Tree}.single(h.Type, body)
		if single && !replies.exceedsShare(c.backlogLocked()+size) {
			waits = false
		} else if single && replies.borrow(c.pace, size) {
			waits = false
			defer replies.lent.Add(-int64(size)) // afterRead waits until the client has taken it
		}
	}
	if !r.answerCostly(h, body, waits) {
		return errEnded
	}
	return r.afterRead()
}

// afterRead releases r if others should have a turn, and waits for a client that is behind.
func (r *run) afterRead() error {
	c := r.c
	dead, high := c.dead, c.srv.replies.exceedsShare(c.backlogLocked())
	if c.closing {
		c.stop = true
	}
	if dead || high || r.left == 0 || c.longReads {
		r.release()
	}
	if dead {
		return errEnded
	}
	if high {
		return r.drain()
	}
	return nil
}

// queueRead deals with a read that has requests in flight before it. If it is not done, the queue is empty.
func (r *run) queueRead(h *wire.RequestHeader, body *[]byte) (done bool, err error) {
	c := r.c
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case !c.waitLocked(waitRoom):
		return false, errEnded
	case h.Type == zk.OpPing && c.mayPingOvertakeLocked(r.startNs):
		c.answerPingLocked(c.xids.of(h))
		return true, nil
	case c.queue.head == nil:
		return false, nil
	}
	expected, fits := r.forecastLocked(h.Type, *body)
	if fits && c.queue.head != nil {
		q := c.srv.newRequest(c, classRead, h, r.startNs)
		q.auth, q.body, q.expected = c.auth, append(q.body, *body...), expected
		c.pushLocked(q)
		return true, nil
	}
	*body = r.detach(*body)
	return false, r.awaitQueueLocked()
}

// barrierRead is a read that waits like a sync: it shows everything that was acknowledged to anybody before it was
// sent.
func (r *run) barrierRead(h *wire.RequestHeader, body []byte) error {
	c := r.c
	r.release()
	c.mu.Lock()
	expected, fits := r.forecastLocked(h.Type, body)
	c.mu.Unlock()
	q := c.srv.newRequest(c, classSync, h, r.startNs)
	if q.barrierOnly = !fits; fits {
		q.auth, q.body, q.expected = c.auth, append(q.body, body...), expected
	}
	if taken, err := r.enqueue(h, q, len(body)); !taken {
		return err
	}
	c.srv.migration.Barrier(c.session, q)
	if fits {
		return nil
	}
	return r.read(h, body)
}

// awaitQueueLocked waits until all queued requests are answered. A slow quorum must not cost the client its connection,
// so pings are answered meanwhile.
func (r *run) awaitQueueLocked() error {
	c := r.c
	if c.srv.Runtime == nil && c.queue.len > 0 {
		timer := time.AfterFunc(admission.WaitPollEvery, func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.pollDue = true
			c.wakeLocked()
		})
		defer timer.Stop()
		for c.waitLocked(waitAloneOrPoll) && c.queue.len > 0 {
			c.pollDue = false
			c.mu.Unlock()
			r.pollPing()
			c.mu.Lock()
			timer.Reset(admission.WaitPollEvery)
		}
	}
	if !c.waitLocked(waitAlone) {
		return errEnded
	}
	return nil
}

// answer executes a read while r is held, and reports whether its mode allowed that.
func (r *run) answer(h *wire.RequestHeader, body []byte, mode readMode) bool {
	c := r.c
	size, done := c.execute(h.Type, c.xids.of(h), body, c.auth, mode)
	if !done {
		return false
	}
	r.size.Add(int64(size))
	if c.looked > 0 {
		path, _ := requestPath(h.Type, body)
		r.seen.Add(&c.srv.stats.Read, path, c.looked)
		chargeReply(c, path)
		c.looked = 0
	}
	c.note(h.Type, h.Xid, r.startNs, 0)
	r.ops.read()
	r.lastOp, r.lastXid, r.lastBody = h.Type, h.Xid, body
	r.reads++
	r.left--
	return true
}

// answerCostly answers a read when there are a processor and memory for it, and returns with r held. It returns false
// if the connection has ended.
func (r *run) answerCostly(h *wire.RequestHeader, body []byte, waitsForMemory bool) bool {
	c, s := r.c, r.c.srv
	r.release()
	c.flushNow()
	c.heard.Store(true)
	body = r.detach(body)
	stay := c.whileWaiting()
	if waitsForMemory {
		if !s.gates.Reads.Pass(stay) {
			return false
		}
		defer s.gates.Reads.Leave()
		if answered, alive := r.awaitMemory(h, body, stay); answered || !alive {
			return alive
		}
	}
	if !s.gates.Work.Pass(stay) {
		return false
	}
	defer s.gates.Work.Leave()
	r.hold()
	r.answer(h, body, readAtAnyCost)
	c.settleLocked() // before the next reader looks at the total
	return true
}

// awaitMemory waits until replies are within their budget. If the reply can be shared with another client meanwhile, it
// answers the read and returns with r held.
func (r *run) awaitMemory(h *wire.RequestHeader, body []byte, stay func() bool) (answered, alive bool) {
	s := r.c.srv
	s.replies.waiting.Add(1)
	defer s.replies.waiting.Add(-1)
	for s.replies.isFull() {
		if r.hold(); r.answer(h, body, readIfCheap) {
			return true, true
		}
		r.release()
		s.replies.dropCache()
		if !s.Sleep(replyRetry) || !stay() {
			return false, false
		}
	}
	return false, true
}

// whileWaiting returns what the reader calls now and then while it waits for the server's resources. That answers
// pings, and reports whether the connection is still open. It keeps the session alive only while pings cannot be read.
func (c *conn) whileWaiting() func() bool {
	nextNs, listens := c.srv.Nanos()+int64(minOverduePing), false
	return func() bool {
		if now := c.srv.Nanos(); now >= nextNs {
			nextNs, listens = now+int64(pingPollEvery), c.answerPings()
		}
		if listens {
			return !c.isDead()
		}
		return c.keepWaiting()
	}
}

// keepWaiting keeps the session of a client that waits for the server alive, and reports whether its connection is.
func (c *conn) keepWaiting() bool {
	c.heard.Store(true)
	return !c.isDead()
}

// detach copies what the run needs out of the inbox, whose bytes move when it is searched for pings.
func (r *run) detach(body []byte) []byte {
	r.lastBody = bytes.Clone(r.lastBody)
	return bytes.Clone(body)
}

// drain waits until the client has taken most of what is there for it.
func (r *run) drain() error {
	c, beganNs := r.c, r.c.srv.Nanos()
	c.flushWait()
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.waitLocked(waitSent) {
		return errEnded
	}
	if c.pace = pacePrompt; time.Duration(c.srv.Nanos()-beganNs) > slowReading {
		c.pace = paceSlow
	}
	return nil
}
