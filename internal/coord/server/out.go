package server

import (
	"errors"
	"os"
	"sort"
)

// How replies and events leave. Whoever has one appends it to the connection's out-buffer under mu. Sending needs the
// role of the writer (conn.writing), which one goroutine has at a time and keeps until the buffer is empty:
//
//	the reader     after a run of requests; it may wait for the client to read
//	a flusher      for what the loop appended in a batch, or the loop itself for a few connections; it never waits
//	a writer       takes over from a flusher what is large, needs encryption, or does not fit the socket
//
// Every write needs the session's lease. Without it the buffer is held, and the next flush resumes it (lease.go).

// outLocked is the buffer to append to.
func (c *conn) outLocked() *outBuffer {
	if c.out == nil {
		c.out = c.srv.newOut()
	}
	return c.out
}

// backlogLocked is how many bytes wait or are being sent.
func (c *conn) backlogLocked() (n int) {
	if c.out != nil {
		n = c.out.size()
	}
	if c.taken != nil {
		n += c.taken.size()
	}
	return n
}

// ownBytesLocked is the backlog without its shared segments.
func (c *conn) ownBytesLocked() (n int) {
	if c.out != nil {
		n = len(c.out.b)
	}
	if c.taken != nil {
		n += len(c.taken.b)
	}
	return n
}

// settleLocked counts a large backlog in the server's total. Who appends calls it after a run.
func (c *conn) settleLocked() {
	n := c.ownBytesLocked()
	if n < outLow {
		n = 0
	}
	if n == c.counted {
		return
	}
	c.srv.replies.total.Add(int64(n - c.counted))
	c.counted = n
	if c.newEventBytes > outLarge && c.blocked.Load() && c.srv.replies.isOverrun() { // events cannot be pushed back
		c.killLocked("it is not reading its watch events, and their memory is needed")
	}
}

// dropOutputLocked gives up all unsent output. A writer may still be reading what it has taken.
func (c *conn) dropOutputLocked() {
	for _, o := range []*outBuffer{c.out, c.taken} {
		if o != nil {
			c.srv.replies.release(o.splices)
		}
	}
	c.out, c.taken, c.lease.held = nil, nil, nil
	c.settleLocked()
}

// take makes the caller the writer, with what there is to send; nil: nothing, or another is the writer.
func (c *conn) take() *outBuffer {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.lease.held != nil && !c.dead {
		return c.lease.takeHeldLocked(c.srv.Nanos())
	}
	if c.writing || c.dead || c.out == nil {
		return nil
	}
	c.writing = true
	return c.takeLocked()
}

func (c *conn) takeLocked() *outBuffer {
	o := c.out
	c.out, c.taken = nil, o
	c.eventBytes = c.newEventBytes
	c.newEventBytes = 0
	return o
}

// wrote says that o was sent: here is the next, or nil, and then the caller is not the writer any more.
func (c *conn) wrote(o *outBuffer) *outBuffer {
	c.srv.stats.SentBytes.Add(int64(o.size()))
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.taken != nil { // otherwise it was dropped
		c.srv.replies.release(o.splices)
	}
	c.srv.freeOut(o)
	c.taken, c.eventBytes, c.lease.starvedNs = nil, 0, 0
	if c.counted > 0 {
		c.settleLocked()
	}
	if c.out != nil && !c.dead {
		next := c.takeLocked()
		c.wakeLocked() // what is left may be little enough
		return next
	}
	c.writing = false
	c.wakeLocked()
	return nil
}

// flushNow sends what a client takes without waiting for it, and leaves the rest to a writer of its own.
func (c *conn) flushNow() {
	for o := c.take(); o != nil; o = c.wrote(o) {
		if err := c.sender.sendNow(o); err != nil {
			c.writeFailed(o, err)
			return
		}
		if !c.sender.isDone(o) {
			c.srv.Go(func() { c.writeRest(o) })
			return
		}
	}
}

// flushWait sends everything and waits for the client. Only the reader calls it, with no lock held.
func (c *conn) flushWait() { c.writeRest(c.take()) }

// writeRest is the writer's work from o on, which may be nil.
func (c *conn) writeRest(o *outBuffer) {
	for ; o != nil; o = c.wrote(o) {
		if err := c.sender.sendAll(o); err != nil {
			c.writeFailed(o, err)
			return
		}
	}
}

// writeFailed holds o if the lease has lapsed, and otherwise ends a connection that cannot be written to.
func (c *conn) writeFailed(o *outBuffer, err error) {
	switch {
	case errors.Is(err, errNoProof):
		c.holdOutput(o)
	case errors.Is(err, os.ErrDeadlineExceeded):
		c.kill("it is not reading its responses")
	case errors.Is(err, errHoldsMemory):
		c.kill(err.Error())
	case isHangUp(err):
		c.srv.stats.Dropped.Add(1)
		c.kill(reasonQuiet)
	default:
		c.kill("writing to it failed: " + err.Error())
	}
}

// outBuffer is output for one connection: bytes of its own, with shared segments spliced in between.
type outBuffer struct {
	b       []byte
	splices []splice // in order
	shared  int      // bytes of the splices
	sent    int      // of size()
}

// splice inserts a segment before b[at].
type splice struct {
	*segment
	at    int
	start int // at, plus the bytes of the earlier splices
}

func (p *pools) newOut() *outBuffer { return p.outs.Get().(*outBuffer) }

func (p *pools) freeOut(o *outBuffer) {
	if cap(o.b) <= pooledBytes {
		o.b, o.splices, o.shared, o.sent = o.b[:0], nil, 0, 0
		p.outs.Put(o)
	}
}

func (o *outBuffer) size() int { return len(o.b) + o.shared }

// insert adds a segment after at bytes of the buffer's own, and takes over the caller's reference to it.
func (o *outBuffer) insert(at int, s *segment) {
	o.splices = append(o.splices, splice{s, at, at + o.shared})
	o.shared += len(s.data)
}

// cut removes the splices after the first n, and returns them.
func (o *outBuffer) cut(n int) []splice {
	removed := o.splices[n:]
	for _, s := range removed {
		o.shared -= len(s.data)
	}
	o.splices = o.splices[:n:n]
	return removed
}

// from returns the contiguous bytes that begin at an offset.
func (o *outBuffer) from(offset int) []byte {
	i := sort.Search(len(o.splices), func(i int) bool { return o.splices[i].start+len(o.splices[i].data) > offset })
	if i == len(o.splices) {
		return o.b[offset-o.shared:]
	}
	s := o.splices[i]
	if offset >= s.start {
		return s.data[offset-s.start:]
	}
	return o.b[s.at-(s.start-offset) : s.at]
}

// next returns up to limit of the unsent bytes. It joins short pieces in scratch, so that a reply's header does not
// become a packet of its own.
func (o *outBuffer) next(limit int, scratch []byte) []byte {
	limit = min(limit, o.size()-o.sent)
	scratch = scratch[:min(limit, len(scratch))]
	if piece := o.from(o.sent); len(piece) >= len(scratch) {
		return piece[:min(limit, len(piece))]
	}
	for n := 0; n < len(scratch); {
		n += copy(scratch[n:], o.from(o.sent+n))
	}
	return scratch
}
