package server

import (
	"cmp"
	"errors"
	"io"
	"syscall"
	"time"

	"gopherwood/internal/coord/admission"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/buffer"
	"gopherwood/internal/platform/sock"
)

// readBuffer is a pooled buffer; a connection has one only while it has bytes that it has not handled.
type readBuffer struct {
	b [readBufferBytes]byte
}

// inbox is what a connection has read and not handled: buf[pos:end]. Its reader owns it.
type inbox struct {
	buf      []byte      // nil while the connection is idle
	pooled   *readBuffer // where buf comes from; nil if it was made for a long frame
	pos, end int
	lent     int64 // of buf, from Memory.Requests
	shared   bool  // buf is from package buffer
	longest  int   // of the buffers that the client has filled
	limited  bool  // limitReceiveBuffer was called
}

func (in *inbox) bytes() []byte { return in.buf[in.pos:in.end] }

// errTooMuchInput is returned when all connections together have too much of unfinished requests.
var errTooMuchInput = errors.New("server: too many large requests are being received across all clients")

// makeRoom moves what is left to the front. If the buffer is full of one unfinished frame of want bytes, it grows, by
// no more than it holds, or has held: a length alone allocates nothing.
func (in *inbox) makeRoom(c *conn, want int) error {
	s := c.srv
	in.end = copy(in.buf, in.buf[in.pos:in.end])
	in.pos = 0
	room := s.memory.Buffers()
	scarce := room != 0 && room < s.cfg.MaxInTotal
	if scarce && in.end == 0 && in.buf != nil && in.pooled == nil && s.inTotal.Load() > room/admission.RequestCopies/2 {
		in.release(s) // others may be waiting for it
	}
	if in.buf == nil || in.end < len(in.buf) {
		return nil
	}
	in.longest = max(in.longest, len(in.buf))
	n, lent := min(max(want, len(in.buf)+1), 2*in.longest), int64(0)
	if scarce { // all at once, or connections would wait for each other with half a request each
		switch n = max(n, want); {
		case in.pooled == nil:
		case s.memory.Requests.Borrow((*admittee)(c), int64(n), 2*readBufferBytes): // the inbox and TLS have taken some
			lent = int64(n)
		case !s.memory.Requests.Await((*admittee)(c), int64(n)):
			return errEnded
		}
	}
	if s.inTotal.Add(int64(n)) > s.cfg.MaxInTotal {
		s.inTotal.Add(-int64(n))
		s.memory.Requests.Lent.Add(-lent)
		return errTooMuchInput
	}
	var longer []byte
	if scarce { // a pool would round the size up, and keep the memory
		longer = make([]byte, n)
	} else {
		longer = buffer.Get(n)
	}
	copy(longer, in.buf)
	in.release(s)
	in.buf, in.lent, in.shared = longer, lent, !scarce
	return nil
}

// mayReadAhead reports whether the inbox has room, or may grow, for more requests than the one that is being handled.
func (in *inbox) mayReadAhead(s *Server) bool {
	room := s.cfg.MaxInTotal
	if buffers := s.memory.Buffers(); buffers != 0 {
		room = min(room, buffers/admission.RequestCopies)
	}
	n := len(in.bytes())
	return n < max(len(in.buf), readBufferBytes) || (n <= maxPending && s.inTotal.Load()+int64(2*n) <= room/2)
}

// acquire gives an idle inbox a buffer.
func (in *inbox) acquire(s *Server) {
	if in.buf == nil {
		in.pooled = s.ins.Get().(*readBuffer)
		in.buf = in.pooled.b[:]
	}
}

// release gives the buffer back, whatever it holds.
func (in *inbox) release(s *Server) {
	if in.pooled != nil {
		s.ins.Put(in.pooled)
	} else {
		s.inTotal.Add(-int64(len(in.buf)))
	}
	if in.shared {
		buffer.Put(in.buf)
	}
	if in.lent != 0 {
		s.memory.Requests.Lent.Add(-in.lent)
	}
	in.buf, in.pooled, in.lent, in.shared = nil, nil, 0, false
}

// fill reads what has come, waiting for at least a byte. want is the size of the frame that is there in part, or 0.
func (c *conn) fill(want int) error {
	in := &c.in
	err := in.makeRoom(c, want)
	if err != nil {
		return err
	}
	var n int
	if c.raw != nil {
		c.rn, c.rerr = 0, nil
		if err = c.raw.Read(c.onRead); err == nil {
			n, err = c.rn, c.rerr
		}
	} else {
		n, err = c.readStream()
	}
	if n > 0 {
		in.end += n
		if in.end >= readBufferBytes && !in.limited && c.srv.memory.Buffers() != 0 {
			c.limitReceiveBuffer()
		}
		c.srv.stats.RecvBytes.Add(int64(n))
		return nil
	}
	return cmp.Or(err, io.EOF)
}

// limitReceiveBuffer is for a client that sends much under a memory limit. The kernel would grow its buffer to
// megabytes, which fill up when the client is pushed back. Only a long link needs that much.
func (c *conn) limitReceiveBuffer() {
	c.in.limited = true
	if raw := c.sender.raw; raw != nil {
		_ = raw.Control(func(fd uintptr) { // the next read reports a closed socket
			if sock.FlowOf(fd).RoundTrip < longLink {
				sock.LimitReceived(fd, max(c.srv.replies.socketShare(), minReceiveBytes))
			}
		})
	}
}

// readStream is fill's read where there is no descriptor to wait on. An empty inbox takes a buffer only when the
// beginning of something is there.
func (c *conn) readStream() (int, error) {
	in := &c.in
	if in.end > 0 {
		return c.stream.Read(in.buf[in.end:])
	}
	in.release(c.srv)
	n, err := c.stream.Read(c.head[:])
	if n > 0 {
		in.acquire(c.srv)
		copy(in.buf, c.head[:n])
	}
	return n, err
}

// readReady is called by fill with the descriptor, first at once and then when there is something. While there is
// nothing, an empty inbox holds no buffer.
func (c *conn) readReady(fd uintptr) bool {
	in := &c.in
	in.acquire(c.srv)
	c.rn, c.rerr = sock.Read(fd, in.buf[in.end:])
	if c.rerr != syscall.EAGAIN {
		return true
	}
	if in.end == 0 {
		in.release(c.srv)
	}
	return false
}

// describeOversized returns the operation and the path of the request that is too long, as pairs for the log.
func (c *conn) describeOversized() []any {
	const enough = 2 * maxLoggedPath
	if c.srv.Runtime == nil && len(c.in.bytes()) < enough && c.nc.SetReadDeadline(time.Now().Add(oversizedPatience)) == nil {
		for len(c.in.bytes()) < enough && c.fill(0) == nil {
		}
	}
	var h wire.RequestHeader
	frame := c.in.bytes()[min(len(c.in.bytes()), wire.FrameHeaderSize):]
	d := wire.NewDecoder(frame)
	if c.xids.decode(&d, &h); d.Err() != nil {
		return nil
	}
	return []any{"op", h.Type.String(), "path", loggedPath(h.Type, frame[d.Offset():])}
}
