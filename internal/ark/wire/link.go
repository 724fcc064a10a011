package wire

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"gopherwood/internal/ark/codec"
	"gopherwood/internal/certs"
	"gopherwood/internal/sock"
)

// Dialer makes connections.
type Dialer struct {
	TLS  *certs.Source                                            // nil: they are plain
	Dial func(ctx context.Context, addr string) (net.Conn, error) // nil: TCP
}

func (d *Dialer) connect(ctx context.Context, addr string) (net.Conn, error) {
	if d.Dial != nil {
		return d.Dial(ctx, addr)
	}
	return (&net.Dialer{}).DialContext(ctx, "tcp", addr)
}

func (d *Dialer) dial(ctx context.Context, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	c, err := d.connect(ctx, addr)
	if err != nil {
		return nil, err
	}
	deadline, _ := ctx.Deadline()
	if tcp, ok := c.(*net.TCPConn); ok {
		err = sock.GiveUpAfter(tcp, stalled)
	}
	if err = errors.Join(err, c.SetDeadline(deadline)); err != nil {
		c.Close()
		return nil, err
	}
	if d.TLS != nil {
		host, _, err := net.SplitHostPort(addr)
		if err != nil {
			return nil, err
		}
		secure := d.TLS.Client(c, host)
		if err := secure.Handshake(); err != nil {
			c.Close()
			return nil, fmt.Errorf("%s: %s: %w", addr, certs.Explain(err), err)
		}
		c = secure
	}
	if _, err = io.WriteString(c, greeting); err == nil {
		err = c.SetDeadline(time.Time{})
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// Link leads to one server. Connections are made when they are needed. Any goroutine may use it.
type Link struct {
	addr    string
	dialer  *Dialer
	lanes   chan *lane    // that are not in use; nil: not connected
	dialing chan struct{} // has one while shared is being made

	mu     sync.Mutex
	shared *shared
	failed error     // the last attempt to connect did, at the time
	at     time.Time // at
	closed bool
	busy   map[*lane]struct{} // lanes in use
	posted map[any]struct{}   // what waits for a lane
}

// NewLink returns a link to an address.
func NewLink(addr string, d *Dialer) *Link {
	l := &Link{addr: addr, dialer: d, lanes: make(chan *lane, lanes), dialing: make(chan struct{}, 1), busy: make(map[*lane]struct{}), posted: make(map[any]struct{})}
	for range lanes {
		l.lanes <- nil
	}
	return l
}

// Call sends a request and waits for the answer, whose record goes to answer and whose data to into. An error that is
// no *Refusal leaves open whether the request has arrived. The data must not change meanwhile.
func (l *Link) Call(ctx context.Context, k Kind, v any, data []byte, answer any, into []byte) (int, error) {
	if len(data) <= smallBytes && len(into) <= smallBytes {
		s, err := l.small(ctx)
		if err != nil {
			return 0, err
		}
		return s.call(ctx, k, v, data, answer, into)
	}
	c, err := l.lane(ctx)
	if err != nil {
		return 0, err
	}
	n, err := c.call(ctx, k, v, data, answer, into)
	var refusal *Refusal
	l.back(c, err == nil || errors.As(err, &refusal))
	return n, err
}

// Post sends a request without an answer, if it can, and calls sent, if it is not nil, when the data are not needed any
// more. It does not wait. A large one that is equal by key to one that still waits for a connection is left out.
func (l *Link) Post(k Kind, v any, data []byte, key any, sent func()) {
	if sent == nil {
		sent = func() {}
	}
	if len(data) <= smallBytes {
		if s := l.connected(); s != nil {
			s.out.add(k, 0, v, data, sent)
			return
		}
		go func() {
			defer sent()
			if s, err := l.small(context.Background()); err == nil {
				done := make(chan struct{})
				s.out.add(k, 0, v, data, func() { close(done) })
				<-done
			}
		}()
		return
	}
	l.mu.Lock()
	_, waits := l.posted[key]
	l.posted[key] = struct{}{}
	l.mu.Unlock()
	if waits {
		sent()
		return
	}
	go func() {
		defer sent()
		c, err := l.lane(context.Background())
		l.mu.Lock()
		delete(l.posted, key)
		l.mu.Unlock()
		if err != nil {
			return
		}
		l.back(c, c.send(k, 0, v, data) == nil)
	}()
}

// Close ends all that is under way.
func (l *Link) Close() {
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	l.Interrupt()
}

// Interrupt has all calls fail that are under way, as if the server had hung up.
func (l *Link) Interrupt() {
	l.mu.Lock()
	s := l.shared
	for c := range l.busy {
		c.conn.Close()
	}
	l.mu.Unlock()
	if s != nil {
		s.out.end(net.ErrClosed)
	}
	l.closeIdle()
}

// connect makes a connection, unless that has just failed.
func (l *Link) connect(ctx context.Context) (net.Conn, error) {
	l.mu.Lock()
	failed, closed := l.failed, l.closed
	if time.Since(l.at) > dialPause {
		failed = nil
	}
	l.mu.Unlock()
	if closed {
		return nil, net.ErrClosed
	}
	if failed != nil {
		return nil, failed
	}
	c, err := l.dialer.dial(ctx, l.addr)
	if err != nil && ctx.Err() == nil {
		l.mu.Lock()
		l.failed, l.at = err, time.Now()
		l.mu.Unlock()
	}
	return c, err
}

// small returns the connection for small requests. One caller makes it, and the others wait for that.
func (l *Link) small(ctx context.Context) (*shared, error) {
	if s := l.connected(); s != nil {
		return s, nil
	}
	select {
	case l.dialing <- struct{}{}:
		defer func() { <-l.dialing }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if s := l.connected(); s != nil {
		return s, nil
	}
	c, err := l.connect(ctx)
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		c.Close()
		return nil, net.ErrClosed
	}
	c = sock.Wrap(c)
	s := &shared{out: newOutbox(c), plain: l.dialer.TLS == nil, calls: make(map[uint64]*call)}
	l.shared = s
	go s.out.run()
	go func() {
		s.read(newReader(c))
		l.lost(s)
	}()
	return s, nil
}

func (l *Link) connected() *shared {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.shared
}

// lost forgets connections to a server that has closed one.
func (l *Link) lost(s *shared) {
	l.mu.Lock()
	if l.shared == s {
		l.shared = nil
	}
	l.mu.Unlock()
	l.closeIdle()
}

func (l *Link) closeIdle() {
	for range lanes {
		select {
		case c := <-l.lanes:
			if c != nil {
				c.conn.Close()
			}
			l.lanes <- nil // who waits finds out by itself how things are
		default:
			return
		}
	}
}

// lane returns a connection for one large request; it has to be given back.
func (l *Link) lane(ctx context.Context) (*lane, error) {
	var c *lane
	select {
	case c = <-l.lanes:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if c == nil {
		nc, err := l.connect(ctx)
		if err != nil {
			l.lanes <- nil
			return nil, err
		}
		c = &lane{conn: nc, in: newReader(nc)}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		c.conn.Close()
		l.lanes <- nil
		return nil, net.ErrClosed
	}
	l.busy[c] = struct{}{}
	return c, nil
}

// back takes a lane back; it is closed if it can't be used again.
func (l *Link) back(c *lane, good bool) {
	l.mu.Lock()
	delete(l.busy, c)
	good = good && !l.closed
	l.mu.Unlock()
	if !good {
		c.conn.Close()
		c = nil
	}
	l.lanes <- c
}

// shared is a connection with many requests under way.
type shared struct {
	out   *outbox
	plain bool // no TLS

	mu    sync.Mutex
	last  uint64
	calls map[uint64]*call
	err   error
}

type call struct {
	answer any
	into   []byte
	n      int
	err    error
	done   chan struct{}
}

func (s *shared) call(ctx context.Context, k Kind, v any, data []byte, answer any, into []byte) (int, error) {
	c := &call{answer: answer, into: into, done: make(chan struct{})}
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
	s.out.add(k, number, v, data, nil)
	select {
	case <-c.done:
		return c.n, c.err
	case <-ctx.Done():
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.calls[number] == nil { // it has just come
		return c.n, c.err
	}
	delete(s.calls, number)
	return 0, ctx.Err()
}

// read takes answers until the connection ends.
func (s *shared) read(in *reader) {
	var err error
	answers := false
	for err == nil {
		var f frame
		var data []byte
		if f, err = in.next(); err != nil {
			break
		}
		answers = true
		if f.data <= readBytes {
			data, err = in.Peek(f.data)
		} else {
			data, err = in.take(nil, f.data)
		}
		if err != nil {
			break
		}
		s.mu.Lock()
		if c := s.calls[f.number]; c != nil {
			delete(s.calls, f.number)
			c.take(f, data)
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
	s.err = fmt.Errorf("%s: %w", s.ended(answers), err)
	for n, c := range s.calls {
		delete(s.calls, n)
		c.err = s.err
		close(c.done)
	}
}

// ended says why a connection is over. Who is refused for his certificate, or for having none, learns no more than that
// nobody answers.
func (s *shared) ended(answers bool) string {
	switch {
	case answers:
		return "the connection has ended"
	case s.plain:
		return "the connection has ended without an answer; perhaps the server wants TLS"
	}
	return "the connection has ended without an answer; perhaps the server does not trust the certificate that it was shown"
}

// take reads an answer.
func (c *call) take(f frame, data []byte) {
	c.n, c.err = accept(f, c.answer, c.into)
	copy(c.into, data)
}

// accept reads the record of an answer, and returns how many data there are.
func accept(f frame, answer any, into []byte) (int, error) {
	switch {
	case f.kind == refused:
		r := &Refusal{}
		if err := codec.Decode(f.record, r); err != nil {
			return 0, errFrame
		}
		return 0, r
	case f.kind != answered || f.data > len(into):
		return 0, errFrame
	case answer != nil:
		if err := codec.Decode(f.record, answer); err != nil {
			return 0, fmt.Errorf("%w: %w", errFrame, err)
		}
	}
	return f.data, nil
}

// lane is a connection with one request at a time.
type lane struct {
	conn net.Conn
	in   *reader
	head []byte
	last uint64
}

func (c *lane) send(k Kind, number uint64, v any, data []byte) error {
	c.head = appendHead(c.head[:0], k, number, v, len(data))
	parts := net.Buffers{c.head, data}
	_, err := parts.WriteTo(c.conn)
	return err
}

func (c *lane) call(ctx context.Context, k Kind, v any, data []byte, answer any, into []byte) (n int, err error) {
	stop := context.AfterFunc(ctx, func() { _ = c.conn.SetDeadline(time.Unix(1, 0)) }) // the connection is closed then
	defer func() {
		if !stop() && err == nil {
			err = ctx.Err()
		}
	}()
	c.last++
	if err := c.send(k, c.last, v, data); err != nil {
		return 0, err
	}
	f, err := c.in.next()
	if err != nil {
		return 0, err
	}
	if n, err = accept(f, answer, into); err != nil {
		return 0, err
	}
	_, err = io.ReadFull(c.in, into[:n])
	return n, err
}
