package server

import (
	"errors"

	"gopherwood/internal/coord/admission"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/engine/replica"
	"gopherwood/zk"
)

// request is one request of a connection that could not be answered at once: it is proposed, or it waits behind one
// that is. Requests come from the server's pool. After it was queued, a request is guarded by its connection's mu.
type request struct {
	c    *conn
	next *request

	class class
	op    zk.OpCode
	xid   int64
	ready bool // classSync: the barrier was reached, but writes before it were not

	barrierOnly bool // classSync: it has no reply, because the reader answers the read that it is for
	expected    int  // the estimated size of a read's reply

	startNs int64
	auth    []zk.ID // classRead, and classSync if it is a read that waits for a barrier: the connection's identities when it came
	body    []byte  // of a read, the request's record; of a sync or a decided answer, the reply's; the request owns it

	ticket admission.Ticket // of a write or a barrier, until its Done

	// of an answer that is decided already (class classUnknown)
	code zk.Code
	last bool // the connection closes after it
}

// queue is the requests of one connection that wait, in the order in which they came. Only its reader adds to it.
//
// Invariant: if it is not empty, its head is a write, or a sync whose barrier was not reached.
type queue struct {
	head, tail *request
	len        int
	syncs      int
	bytes      int // of bodies

	expected     int // the sum of request.expected
	longestWrite int // in bytes, since the queue was last empty
}

// pushLocked puts a request into the queue and counts its body.
func (c *conn) pushLocked(r *request) {
	if len(r.body) > 0 {
		c.srv.inTotal.Add(int64(len(r.body)))
	}
	q := &c.queue
	if q.tail == nil {
		q.head = r
	} else {
		q.tail.next = r
	}
	q.tail = r
	q.len++
	q.bytes += len(r.body)
	if r.class == classSync {
		q.syncs++
	}
	q.expected += r.expected
}

func (q *queue) pop() *request {
	r := q.head
	if q.head = r.next; q.head == nil {
		q.tail, q.longestWrite = nil, 0
	}
	q.expected -= r.expected
	q.len--
	q.bytes -= len(r.body)
	if r.class == classSync {
		q.syncs--
	}
	r.next = nil
	return r
}

func (p *pools) newRequest(c *conn, class class, h *wire.RequestHeader, startNs int64) *request {
	r := p.requests.Get().(*request)
	r.c, r.class, r.op, r.xid, r.startNs = c, class, h.Type, c.xids.of(h), startNs
	return r
}

func (p *pools) freeRequest(r *request) {
	body := r.body[:0]
	if cap(body) > pooledBytes {
		body = nil
	}
	*r = request{body: body}
	p.requests.Put(r)
}

// Done is the outcome of a write or a barrier (replica.Waiter): on the loop's goroutine, inside a batch, so under the
// tree's write lock; only an error may come from elsewhere. It answers the request and everything that waited for it.
func (r *request) Done(result any, err error) {
	c, s := r.c, r.c.srv
	if err == nil && s.migration.Hold(r, result) {
		return
	}
	r.ticket.Return(result)
	if err != nil {
		s.outstanding.Add(-1)
		c.kill(whyUnanswered(err))
		return
	}
	s.loop.answered++
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.dead, c.closing: // nobody waits for it any more; what is in front of it was given up
		s.freeRequest(r)
		return
	case s.migration.IsFollowing() && isRefused(result): // before what it has asked earlier was answered
		c.killLocked("its session has ended, or has moved to another server")
		return
	case r.class == classSync:
		r.ready = true
	default:
		if c.queue.head != r {
			panic("server: a write was applied before the requests preceding it were answered")
		}
		if !c.answerWrite(r, result.(*tree.Result)) {
			return
		}
		s.loop.writes++
		total := s.loop.since(r.startNs)
		s.observed.ops[slotOf(r.op)].Add(1, total)
		if s.observed.on {
			s.observeWrite(r, total)
		}
		c.popLocked()
	}
	c.drainLocked()
	s.loop.touch(c)
	c.wakeLocked()
}

// isRefused says whether the answer to a sync or a write is that its session is not here.
func isRefused(result any) bool {
	r, ok := result.(*tree.Result)
	return ok && r != nil && (r.Code == zk.ErrSessionExpired || r.Code == zk.ErrSessionMoved)
}

// whyUnanswered is why a request cannot be answered, as the end of a log line.
func whyUnanswered(err error) string {
	switch {
	case errors.Is(err, replica.ErrClosed):
		return reasonQuiet
	case errors.Is(err, replica.ErrOutcomeUnknown):
		return "the state was loaded from a snapshot, so the outcome of its writes is unknown on this server"
	case errors.Is(err, replica.ErrBusy):
		return "too many clients are waiting for a sync"
	}
	return err.Error()
}

// popLocked takes the head, which is answered, out of the queue.
func (c *conn) popLocked() {
	r := c.queue.pop()
	if len(r.body) > 0 {
		c.srv.inTotal.Add(-int64(len(r.body)))
	}
	if r.barrierOnly {
		c.srv.freeRequest(r)
		return
	}
	c.note(r.op, int32(r.xid), c.srv.loop.nowNs, c.srv.loop.since(r.startNs))
	if !r.isTakeover() {
		c.srv.loop.sent++
	}
	c.srv.freeRequest(r)
}

// drainLocked answers what is at the head of the queue and waits for nothing more: reads, decided answers, syncs that
// are ready. The loop calls it under the tree's write lock.
func (c *conn) drainLocked() {
	for r := c.queue.head; r != nil && !c.dead && !c.closing; r = c.queue.head {
		switch r.class {
		case classWrite:
			return
		case classSync:
			if !r.ready {
				return
			}
			switch {
			case r.op == opTakeover, r.barrierOnly:
			case r.op == zk.OpSync:
				c.replyLocked(r.xid, c.srv.Tree.LastZxid(), zk.OK, r.body)
			default:
				c.answerRead(r)
			}
		case classRead:
			c.answerRead(r)
		default:
			c.answerDecided(r)
		}
		c.popLocked()
	}
}

// answerRead executes a read that waited.
func (c *conn) answerRead(r *request) {
	c.execute(r.op, r.xid, r.body, r.auth, readAtAnyCost)
	if c.looked > 0 {
		path, _ := requestPath(r.op, r.body)
		c.countLooked(path)
	}
	c.observeQueued(r, c.srv.loop.since(r.startNs))
	if c.ownBytesLocked() > outHigh+c.srv.cfg.MaxReplyBytes { // the znodes have grown since the forecast
		c.killLocked("the replies to its pending reads are too large in total")
		return
	}
	c.settleLocked() // a batch may hold those of many connections
}

// replyLocked appends a reply whose record is there already.
func (c *conn) replyLocked(xid, zxid int64, code zk.Code, record []byte) {
	out := c.outLocked()
	b, mark := c.xids.beginReply(out.b, xid, zxid, code)
	out.b = endFrame(append(b, record...), mark)
}

// answerDecided sends a reply that holds a code and a record that is there already, mostly none.
func (c *conn) answerDecided(r *request) {
	zxid := int64(0)
	if r.code == zk.ErrUnimplemented { // as ZooKeeper's UnimplementedRequestProcessor: the zxid of requests without a transaction
		zxid = noZxid
	}
	c.replyLocked(r.xid, zxid, r.code, r.body)
	if r.last {
		c.closeLocked()
	}
}

// endFrame closes a frame that is known to be far shorter than a length can state.
func endFrame(b []byte, mark int) []byte {
	if err := wire.EndFrame(b, mark); err != nil {
		panic(err)
	}
	return b
}
