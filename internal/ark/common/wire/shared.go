package wire

import (
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// shared is a connection that multiplexes requests.
type shared struct {
	out   *outbox
	raw   net.Conn // below TLS
	plain bool     // no TLS

	// traffic counts data and long records as they arrive. Short responses, such as refusals and ping replies, do not
	// count as progress for other calls.
	traffic atomic.Uint64

	mu     sync.Mutex
	last   uint64
	calls  map[uint64]*call
	err    error
	newest time.Time // the latest start of an answered call
}

type call struct {
	start time.Time
	to    receiver
	n     int
	err   error
	done  chan struct{}
}

func (s *shared) call(ctx context.Context, k Kind, v any, data []byte, to receiver) (int, error) {
	c := &call{start: time.Now(), to: to, done: make(chan struct{})}
	s.mu.Lock()
	if s.err != nil {
		s.mu.Unlock()
		return 0, s.err
	}
	s.last++
	number := s.last
	s.calls[number] = c
	s.mu.Unlock()
	if len(data) > copyBytes { // the caller may give up before they are sent
		data = append([]byte(nil), data...)
	}
	s.out.addFor(k, k, number, v, nil, data)
	select {
	case <-c.done:
		return c.n, c.err
	case <-ctx.Done():
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.calls[number] == nil { // the response has just arrived
		return c.n, c.err
	}
	delete(s.calls, number)
	return 0, ctx.Err()
}

// read dispatches responses until the connection ends.
func (s *shared) read(m *monitor) {
	var err error
	answers, inFrame := false, false
	in := newReader(meter{s.out.conn, func() {
		m.reads.Add(1)
		if inFrame {
			s.traffic.Add(1)
		}
		inFrame = true
	}})
	for err == nil {
		var f frame
		var data []byte
		inFrame = in.Buffered() > 0
		if f, err = in.next(); err != nil {
			break
		}
		answers = true
		if f.data > 0 {
			s.traffic.Add(1)
		}
		if f.data <= readBytes {
			data, err = in.Peek(f.data)
		} else {
			data, err = in.readN(nil, f.data)
		}
		if err != nil {
			break
		}
		s.mu.Lock()
		if c := s.calls[f.number]; c != nil {
			delete(s.calls, f.number)
			if c.start.After(s.newest) {
				s.newest = c.start
			}
			c.complete(f, data)
			close(c.done)
		}
		s.mu.Unlock()
		if f.data <= readBytes {
			_, err = in.Discard(f.data)
		}
	}
	s.out.end(err)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.err = fmt.Errorf("%s: %w", s.closeReason(answers), err)
	for n, c := range s.calls {
		delete(s.calls, n)
		c.err = s.err
		close(c.done)
	}
}

// overtaken reports whether a call that began well after start has been answered. Then a call that began at start waits
// for the server, not for the network.
func (s *shared) overtaken(start time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.newest.Sub(start) > reorderTime
}

// closeReason explains why a connection ended. A client whose certificate is rejected or missing sees only that there
// was no response.
func (s *shared) closeReason(answers bool) string {
	switch {
	case answers:
		return "the connection was closed"
	case s.plain:
		return "the connection was closed without a response; the server may require TLS"
	}
	return "the connection was closed without a response; perhaps the server does not trust the certificate presented to it"
}

// complete stores a response in the call.
func (c *call) complete(f frame, data []byte) {
	var buffers [][]byte
	buffers, c.err = c.to.decode(f)
	for _, b := range buffers {
		c.n += copy(b, data[c.n:])
	}
}
