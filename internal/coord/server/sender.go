package server

import (
	"cmp"
	"errors"
	"net"
	"os"
	"syscall"
	"time"

	"gopherwood/internal/coord/admission"
	"gopherwood/internal/platform/sock"
)

// sender writes a connection's output. Whoever has the role of the writer owns it.
//
// A write to a socket never blocks, with or without TLS. The sender waits for room separately, so it holds no gate
// while it waits, and checks the lease after the wait.
type sender struct {
	// constant after the TLS handshake
	c       *conn
	raw     syscall.RawConn // nil: the connection is no socket
	tls     *tlsSocket      // nil: no TLS
	onWrite func(uintptr) bool

	share     int // the unsent bytes that the kernel was told to accept; 0: it was not told yet
	unchecked int // bytes since share was last updated

	// of the call of onWrite
	buf []byte
	n   int
	err error
}

// scratchBuffer is where short pieces of output are joined.
type scratchBuffer [outLarge]byte

// errHoldsMemory ends the wait for a client that does not read, while others need the memory of its replies.
var errHoldsMemory = errors.New("it is not reading its responses, and their memory is needed")

// sendNow writes short output to a plain socket, as far as that has room. It is cheap enough for the Raft loop.
func (s *sender) sendNow(o *outBuffer) error {
	if s.raw == nil || s.tls != nil {
		return nil
	}
	return s.sendShort(o)
}

// sendAll writes the rest of o, and waits for the client as necessary.
func (s *sender) sendAll(o *outBuffer) error {
	if s.raw == nil {
		return s.sendToStream(o)
	}
	err := s.sendShort(o)
	for refused := time.Duration(0); err == nil && !s.isDone(o); {
		if err = s.awaitRoom(o); err != nil {
			break
		}
		sent, pending := o.sent, s.tls.pendingBytes()
		if err = s.sendChunk(o); err != nil || o.sent > sent || s.tls.pendingBytes() < pending {
			refused = 0
		} else if refused += replyRetry; refused > s.c.srv.cfg.WriteTimeout || !s.c.srv.Sleep(replyRetry) {
			err = os.ErrDeadlineExceeded // the socket has room, but the kernel has had no memory
		}
	}
	return err
}

func (s *sender) isDone(o *outBuffer) bool { return o.sent == o.size() && s.tls.pendingBytes() == 0 }

// isBulk reports whether o needs turns at the gate. A small share cuts a long pipeline's replies into short buffers,
// and its reader would otherwise send one after another without ever yielding.
func (s *sender) isBulk(o *outBuffer) bool {
	return o.size() > outLarge || s.c.srv.replies.exceedsShare(o.size())
}

// sendShort makes the first write of output that needs only one.
func (s *sender) sendShort(o *outBuffer) error {
	if s.unchecked += o.size(); s.unchecked > minSocketBytes {
		s.updateShare()
	}
	if o.sent > 0 || o.shared > 0 || len(o.b) > max(s.share, minSocketBytes) || s.isBulk(o) {
		return nil
	}
	return s.write(o, o.b)
}

func (s *sender) updateShare() {
	s.unchecked = 0
	if share := s.c.srv.replies.socketShare(); share != s.share {
		s.share = share
		_ = s.raw.Control(func(fd uintptr) { sock.LimitUnsent(fd, share) }) // the write reports a closed socket
	}
}

// sendChunk writes about writeChunk bytes, or fewer if the socket fills up. The kernel alone would exceed a small share
// by a whole segment, so no write is longer than the share.
func (s *sender) sendChunk(o *outBuffer) error {
	c, srv := s.c, s.c.srv
	if s.isBulk(o) {
		if !srv.gates.Sends.Pass(c.keepWaiting) {
			return net.ErrClosed
		}
		defer srv.gates.Sends.Leave()
	}
	scratch := srv.scratches.Get().(*scratchBuffer)
	defer srv.scratches.Put(scratch)
	s.updateShare()
	limit := min(s.share, writeChunk)
	if s.tls != nil {
		limit = min(limit, writeChunkTLS)
	}
	for end := o.sent + writeChunk; ; {
		sent := o.sent
		if err := s.write(o, o.next(limit, scratch[:])); err != nil || o.sent == sent {
			return err
		}
		if !c.lease.listening.Load() {
			c.heard.Store(true) // it takes its replies, and its pings are not being read
		}
		if o.sent >= end || s.isDone(o) || !s.hasRoom() {
			return nil
		}
	}
}

// write passes the socket as much as it takes of b, which is the next part of o.
func (s *sender) write(o *outBuffer, b []byte) error {
	if !s.c.mayWrite() {
		return errNoProof
	}
	if s.tls != nil {
		n, err := s.tls.send(b)
		o.sent += n
		return err
	}
	s.buf, s.n, s.err = b, 0, nil
	err := s.raw.Write(s.onWrite)
	s.buf = nil
	if o.sent += s.n; err != nil {
		return err
	}
	return s.err
}

func (s *sender) writeReady(fd uintptr) bool {
	s.n, s.err = writeSome(fd, s.buf)
	return true
}

// writeSome makes one write. A full socket is no error.
func writeSome(fd uintptr, b []byte) (int, error) {
	n, err := sock.Write(fd, b)
	if err == syscall.EAGAIN {
		return 0, nil
	}
	return n, err
}

func (s *sender) hasRoom() (room bool) {
	return s.raw.Control(func(fd uintptr) { room = sock.IsWritable(fd) }) == nil && room
}

func (s *sender) flow() (f sock.Flow) {
	_ = s.raw.Control(func(fd uintptr) { f = sock.FlowOf(fd) }) // the wait reports a closed socket
	return f
}

// awaitRoom waits until the socket takes more, for as long as the client makes progress. The reader may not be reading
// meanwhile, so the session lives on what the kernel sees: the client takes bytes, or sends some.
func (s *sender) awaitRoom(o *outBuffer) error {
	if s.hasRoom() {
		return nil
	}
	c, srv := s.c, s.c.srv
	c.mu.Lock()
	timeout := cmp.Or(ms(c.timeoutMs), srv.cfg.WriteTimeout)
	c.mu.Unlock()
	c.blocked.Store(true)
	defer c.blocked.Store(false)
	for last, movedNs := s.flow(), srv.Nanos(); ; {
		if err := s.setDeadline(time.Now().Add(min(admission.WaitPollEvery, timeout/leaseDivisor))); err != nil {
			return err
		}
		if err := s.raw.Write(sock.IsWritable); err == nil {
			c.heard.Store(true)
			return s.setDeadline(time.Time{})
		} else if !errors.Is(err, os.ErrDeadlineExceeded) {
			return err
		}
		flow := s.flow()
		if flow.Sent != last.Sent {
			movedNs = srv.Nanos()
		}
		if flow.Sent != last.Sent || flow.Received != last.Received {
			c.heard.Store(true)
		}
		last = flow
		switch stalled := time.Duration(srv.Nanos() - movedNs); {
		case stalled > max(timeout, srv.cfg.WriteTimeout):
			return os.ErrDeadlineExceeded
		case !flow.WindowOpen && srv.replies.isNeeded(stalled) && s.holdsMemory(o):
			return errHoldsMemory
		}
	}
}

// holdsMemory reports whether the connection has more than its share of the server's total.
func (s *sender) holdsMemory(o *outBuffer) bool {
	c, replies := s.c, &s.c.srv.replies
	c.mu.Lock()
	defer c.mu.Unlock()
	held := c.counted + replies.partOf(o.splices)
	if c.out != nil {
		held += replies.partOf(c.out.splices)
	}
	return replies.exceedsShare(held)
}

// sendToStream is sendAll for a connection within the process, where a finished write shows that the client reads.
func (s *sender) sendToStream(o *outBuffer) error {
	for c := s.c; o.sent < o.size(); c.heard.Store(true) {
		if err := s.setDeadline(c.srv.Now().Add(c.srv.cfg.WriteTimeout)); err != nil {
			return err
		}
		if !c.mayWrite() {
			return errNoProof
		}
		n, err := c.stream.Write(o.next(writeChunk, nil))
		if o.sent += n; err != nil {
			return err
		}
	}
	return nil
}

// setDeadline sets or clears the deadline for writes, unless the connection was killed meanwhile.
func (s *sender) setDeadline(t time.Time) error {
	c := s.c
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.dead {
		return os.ErrDeadlineExceeded
	}
	return c.nc.SetWriteDeadline(t)
}
