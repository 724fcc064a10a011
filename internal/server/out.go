package server

import (
	"cmp"
	"errors"
	"os"
	"syscall"
	"time"

	"gopherwood/internal/sock"
)

// How replies and events leave. Whoever has one appends it to the connection's out-buffer under mu. Sending needs the
// role of the writer (conn.writing), which one goroutine has at a time and keeps until the buffer is empty:
//
//	the reader     after a run of requests; it may wait for the client to read
//	a flusher      for what the loop appended in a batch; it never waits
//	a writer       exists only while a client does not take what a flusher had for it
//
// Every write needs the session's lease. Without it the buffer is held, and the next flush resumes it (lease.go).
type outBuffer struct {
	b    []byte
	sent int // bytes of b
}

func (p *pools) newOut() *outBuffer { return p.outs.Get().(*outBuffer) }

func (p *pools) freeOut(o *outBuffer) {
	if cap(o.b) <= pooledBytes {
		o.b, o.sent = o.b[:0], 0
		p.outs.Put(o)
	}
}

// outLocked is the buffer to append to.
func (c *conn) outLocked() *outBuffer {
	if c.out == nil {
		c.out = c.srv.newOut()
	}
	return c.out
}

// backlogLocked is how many bytes wait or are being sent.
func (c *conn) backlogLocked() int {
	if c.out == nil {
		return c.inflight
	}
	return c.inflight + len(c.out.b)
}

// settleLocked counts a large backlog in the server's total, which is bounded. Who appends calls it after a run.
func (c *conn) settleLocked() {
	n := c.backlogLocked()
	if n < outLarge {
		n = 0
	}
	if n == c.counted {
		return
	}
	total := c.srv.outTotal.Add(int64(n - c.counted))
	grown := n > c.counted
	c.counted = n
	if room := c.srv.memory.buffers.Load(); grown && (total > c.srv.cfg.MaxOutTotal || room != 0 && total-int64(n) > 3*room) {
		c.killLocked("too much output is buffered across all clients")
	}
}

// take makes the caller the writer, with what there is to send; nil: nothing, or another is the writer.
func (c *conn) take() *outBuffer {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.lease.held != nil && !c.dead {
		return c.lease.takeHeldLocked(c.srv.now())
	}
	if c.writing || c.dead || c.out == nil {
		return nil
	}
	c.writing = true
	return c.takeLocked()
}

func (c *conn) takeLocked() *outBuffer {
	o := c.out
	c.out, c.inflight = nil, len(o.b)
	c.eventBytes = c.newEventBytes
	c.newEventBytes = 0
	return o
}

// wrote says that o was sent: here is the next, or nil, and then the caller is not the writer any more.
func (c *conn) wrote(o *outBuffer) *outBuffer {
	c.srv.stats.SentBytes.Add(int64(len(o.b)))
	c.srv.freeOut(o)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.inflight, c.eventBytes, c.lease.starvedNs = 0, 0, 0
	if c.out != nil && !c.dead {
		next := c.takeLocked()
		c.wakeLocked() // what is left may be little enough
		return next
	}
	c.writing = false
	if c.counted > 0 {
		c.settleLocked()
	}
	c.wakeLocked()
	return nil
}

// flushNow sends what a client takes without waiting for it, and leaves the rest to a writer of its own.
func (c *conn) flushNow() {
	for o := c.take(); o != nil; o = c.wrote(o) {
		if err := c.writeOnce(o); err != nil {
			c.writeFailed(o, err)
			return
		}
		if o.sent < len(o.b) {
			c.srv.spawn(func() { c.writeRest(o) })
			return
		}
	}
}

// flushWait sends everything and waits for the client. Only the reader calls it, with no lock held.
func (c *conn) flushWait() {
	if o := c.take(); o != nil {
		c.writeRest(o)
	}
}

// writeRest is the writer's work from o on.
func (c *conn) writeRest(o *outBuffer) {
	for ; o != nil; o = c.wrote(o) {
		if err := c.writeAll(o); err != nil {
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
	case isHangUp(err):
		c.srv.stats.Dropped.Add(1)
		c.kill(reasonQuiet)
	default:
		c.kill("writing to it failed: " + err.Error())
	}
}

// writeAll writes the rest of o in chunks, each with a deadline. A chunk that was taken is a sign of life.
func (c *conn) writeAll(o *outBuffer) error {
	err := c.writeOnce(o)
	if err != nil || o.sent == len(o.b) {
		return err
	}
	for err == nil && o.sent < len(o.b) {
		err = c.writeNextChunk(o)
	}
	if c.raw == nil {
		return err // every write has a deadline of its own
	}
	return cmp.Or(err, c.limitWrite(time.Time{})) // or writeOnce would fail from then on
}

func (c *conn) writeNextChunk(o *outBuffer) error {
	if err := c.limitWrite(c.srv.clock().Add(c.srv.cfg.WriteTimeout)); err != nil {
		return err
	}
	if !c.mayWrite() {
		return errNoProof
	}
	n, err := c.stream.Write(o.b[o.sent:min(len(o.b), o.sent+writeChunk)])
	if o.sent += n; err == nil {
		c.heard.Store(true)
	}
	return err
}

// limitWrite sets a deadline for writes, or takes it back, unless the connection was killed meanwhile.
func (c *conn) limitWrite(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.dead {
		return os.ErrDeadlineExceeded
	}
	return c.nc.SetWriteDeadline(t)
}

// writeOnce writes as much of o as goes without waiting.
func (c *conn) writeOnce(o *outBuffer) error {
	if c.raw == nil {
		return nil
	}
	if !c.mayWrite() {
		return errNoProof
	}
	c.wbuf, c.wn, c.werr = o.b, o.sent, nil
	if err := c.raw.Write(c.onWrite); err != nil {
		return err
	}
	c.wbuf, o.sent = nil, c.wn
	return c.werr
}

// writeReady is called by writeOnce with the descriptor.
func (c *conn) writeReady(fd uintptr) bool {
	for c.wn < len(c.wbuf) {
		n, err := sock.Write(fd, c.wbuf[c.wn:])
		if c.wn += n; err != nil {
			if err != syscall.EAGAIN {
				c.werr = err
			}
			break
		}
	}
	return true
}
