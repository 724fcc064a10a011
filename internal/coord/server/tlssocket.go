package server

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"time"

	"gopherwood/internal/coord/admission"
	"gopherwood/internal/platform/buffer"
)

// tlsSocket is the connection beneath TLS.
//
// During the handshake it holds the work gate from each read until the next wait for the network, which is when
// crypto/tls computes. Afterwards its writes never block: crypto/tls cannot resume one, so what the kernel does not
// take is kept for the sender.
type tlsSocket struct {
	net.Conn
	c *conn

	// owned by the reader
	head        []byte                 // what was read before TLS was recognized
	held        []*admission.Turnstile // that it is in
	answered    bool                   // the server has written its first flight
	established bool                   // the handshake is over; constant from then on

	mu sync.Mutex // the reader writes too: alerts and key updates
	// guarded by mu
	pending []byte // encrypted and unsent
	gathers bool   // records are added to pending, to be sent with one system call
	onWrite func(uintptr)
	err     error // of onWrite
}

var errUnreadRecords = errors.New("server: the client does not read the TLS records that it asks for")

func newTLSSocket(c *conn, under net.Conn, head []byte) *tlsSocket {
	t := &tlsSocket{Conn: under, c: c, head: head}
	t.onWrite = func(fd uintptr) {
		var n int
		n, t.err = writeSome(fd, t.pending)
		t.pending = t.pending[n:]
	}
	return t
}

// Read implements net.Conn.
func (t *tlsSocket) Read(b []byte) (n int, err error) {
	if len(t.head) > 0 {
		n = copy(b, t.head)
		if t.head = t.head[n:]; len(t.head) == 0 {
			t.head = nil
		}
	} else {
		if t.held != nil && !t.c.hasUnread() {
			t.leaveGates()
		}
		n, err = t.Conn.Read(b)
	}
	if err == nil && !t.established && t.held == nil && !t.enterGates() {
		return 0, io.EOF
	}
	return n, err
}

// enterGates waits for the handshake's turn, which does not count against its timeout. One that was already answered
// goes before new ones, and one whose client has left costs nothing.
func (t *tlsSocket) enterGates() bool {
	c, s := t.c, t.c.srv
	beganNs := s.Nanos()
	t.extendTimeout(maxHandshakeWait)
	defer func() { t.extendTimeout(time.Duration(s.Nanos()-beganNs) - maxHandshakeWait) }()
	route, stay := []*admission.Turnstile{&s.gates.Handshakes, &s.gates.Work}, func() bool { return !c.hasGivenUp() }
	if t.answered { // its client may have sent a four-letter word, and closed its side
		route, stay = route[1:], func() bool { return !c.isDead() }
	}
	for i, g := range route {
		if !g.Pass(stay) {
			return false
		}
		t.held = route[:i+1]
	}
	return stay()
}

func (t *tlsSocket) extendTimeout(d time.Duration) {
	t.c.mu.Lock()
	defer t.c.mu.Unlock()
	t.c.handshakeLimit += d
}

func (t *tlsSocket) leaveGates() {
	for _, g := range t.held {
		g.Leave()
	}
	t.held = nil
}

// Write implements net.Conn.
func (t *tlsSocket) Write(b []byte) (int, error) {
	if !t.established {
		t.answered = true
		t.leaveGates()
	}
	if !t.established || t.c.sender.raw == nil {
		return t.Conn.Write(b)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.pending) > maxPendingTLS {
		return 0, errUnreadRecords
	}
	if len(t.pending) > 0 || t.gathers {
		t.pending = append(t.pending, b...)
		return len(b), nil
	}
	t.pending = b
	return len(b), t.flushBorrowedLocked()
}

// flushBorrowedLocked is flushLocked for pending bytes whose memory is about to be reused.
func (t *tlsSocket) flushBorrowedLocked() error {
	err := t.flushLocked()
	t.pending = append([]byte(nil), t.pending...)
	return err
}

// send writes what is pending and, if all of that went, encrypts b. It returns how much of b it has taken.
func (t *tlsSocket) send(b []byte) (int, error) {
	if t.c.isDead() {
		return 0, os.ErrDeadlineExceeded
	}
	t.mu.Lock()
	err := t.flushLocked()
	full := len(t.pending) > 0
	t.mu.Unlock()
	switch {
	case err != nil || full || len(b) == 0:
		return 0, err
	case len(b) <= recordBytes:
		return t.c.stream.Write(b)
	}
	return t.gather(b)
}

// gather encrypts b, and writes its records together.
func (t *tlsSocket) gather(b []byte) (int, error) {
	room := buffer.Get(len(b) + len(b)/recordOverheadShare)
	defer buffer.Put(room)
	t.mu.Lock()
	t.pending, t.gathers = append(room[:0], t.pending...), true
	t.mu.Unlock()
	n, err := t.c.stream.Write(b)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.gathers = false
	return n, errors.Join(err, t.flushBorrowedLocked())
}

func (t *tlsSocket) flushLocked() error {
	if len(t.pending) == 0 {
		return nil
	}
	if err := t.c.sender.raw.Control(t.onWrite); err != nil {
		return err
	}
	if len(t.pending) == 0 {
		t.pending = nil
	}
	return t.err
}

// pendingBytes is 0 if t is nil.
func (t *tlsSocket) pendingBytes() int {
	if t == nil {
		return 0
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.pending)
}
