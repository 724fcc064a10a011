package server

import (
	"sync/atomic"
	"time"

	"gopherwood/internal/platform/sock"
)

// bufferLine makes connections wait for memory under a limit, in the order in which they came.
type bufferLine struct {
	// constant
	srv   *Server
	total *atomic.Int64 // the bytes in use
	share int64         // total, apart from lent, is bounded by this fraction of Memory.buffers
	front chan struct{} // full while a connection is the first

	lent atomic.Int64 // the part of total that has passed the line
}

func (l *bufferLine) init(s *Server, total *atomic.Int64, share int64) {
	l.srv, l.total, l.share, l.front = s, total, share, make(chan struct{}, 1)
}

// fits reports whether n more bytes do. One buffer always does.
func (l *bufferLine) fits(n int64) bool {
	room, used := l.srv.memory.buffers.Load(), l.total.Load()-l.lent.Load()
	return room == 0 || used <= 0 || used+n <= room/l.share
}

// isOpen reports whether n more bytes need not wait.
func (l *bufferLine) isOpen(n int64) bool { return len(l.front) == 0 && l.fits(n) }

// await waits until n more bytes of c fit. It returns false if the connection ends first.
func (l *bufferLine) await(c *conn, n int64) bool {
	if l.isOpen(n) {
		return true
	}
	stay, tick := c.whileUnread(), time.NewTicker(waitPollEvery)
	defer tick.Stop()
	for first := false; !first; {
		select {
		case l.front <- struct{}{}:
			first = true
		case <-tick.C:
			if !stay() {
				return false
			}
		}
	}
	defer func() { <-l.front }()
	for !l.fits(n) {
		if !stay() || !l.srv.pause(bufferRetry) {
			return false
		}
	}
	return true
}

// borrow lets a request of n bytes pass the line if it is arriving quickly, and adds it to lent. A buffer is held for
// as long as its request takes to arrive, so slow senders would otherwise delay all others.
func (l *bufferLine) borrow(c *conn, n int64) bool {
	s := l.srv
	for untilNs := s.now() + int64(promptSending); !l.isOpen(n) && s.now() < untilNs; {
		if c.queuedBytes() >= min(n-2*readBufferBytes, promptBytes) { // the inbox and TLS have taken some
			if l.lent.Add(n) <= s.memory.buffers.Load()/l.share/2 {
				return true
			}
			l.lent.Add(-n)
		}
		if !s.pause(bufferRetry) {
			break
		}
	}
	return false
}

// whileUnread is whileWaiting for a client whose pings are behind a request that has to wait. It may have died, so its
// session is kept alive for only one more timeout.
func (c *conn) whileUnread() func() bool {
	c.mu.Lock()
	untilNs := c.srv.now() + int64(ms(c.timeoutMs))
	c.mu.Unlock()
	return func() bool {
		if c.srv.now() < untilNs {
			return c.keepWaiting()
		}
		return !c.isDead()
	}
}

// queuedBytes is how much input waits in the kernel.
func (c *conn) queuedBytes() (n int64) {
	if raw := c.sender.raw; raw != nil {
		_ = raw.Control(func(fd uintptr) { n = int64(sock.Queued(fd)) }) // the next read reports a closed socket
	}
	return n
}
