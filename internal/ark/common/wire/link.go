package wire

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/platform/sock"
)

var (
	// ErrSilent means that a server has neither moved data nor answered pings.
	ErrSilent = errors.New("timed out: the server does not respond")
	// ErrNotSent is matched by errors of calls whose request has certainly not reached the server.
	ErrNotSent = errors.New("cannot connect")
)

// IsBulk reports whether a request or response with n bytes of data goes over a lane.
func IsBulk(n int) bool { return n > SmallBytes }

// Link is a client of one server. It connects on demand, and is safe for concurrent use.
type Link struct {
	addr    string
	dialer  *Dialer
	control sharedSlot // for calls without data, which must not queue behind data
	writes  sharedSlot // for calls that send small data, and all small posts
	reads   sharedSlot // for calls that receive small data, which must not queue behind writes
	monitor monitor

	laneTurn  chan struct{} // has a token for the caller that gets the next lane, so that they wait in order
	laneFreed chan struct{} // wakes that caller

	roundTrip atomic.Int64 // nanoseconds; 0 until a request has waited long enough for a ping

	mu        sync.Mutex
	dialErr   error     // of the last failed dial
	dialErrAt time.Time // when it failed
	silentAt  time.Time // when the server was last found silent
	closed    bool
	lanes     []*lane
	dialing   int // further lanes
	width     int // bounds both together
}

// sharedSlot holds a shared connection.
type sharedSlot struct {
	conn    atomic.Pointer[shared]
	dialing chan struct{} // has a token unless conn is being dialed
}

// NewLink returns a link to an address.
func NewLink(addr string, d *Dialer) *Link {
	l := &Link{addr: addr, dialer: d, width: minLanes, laneTurn: make(chan struct{}, 1), laneFreed: make(chan struct{}, 1)}
	l.laneTurn <- struct{}{}
	for _, slot := range []*sharedSlot{&l.control, &l.writes, &l.reads} {
		slot.dialing = make(chan struct{}, 1)
		slot.dialing <- struct{}{}
	}
	l.monitor.link, l.monitor.transfers = l, make(map[*transfer]struct{})
	l.monitor.epoch, l.monitor.endEpoch = context.WithCancelCause(context.Background())
	return l
}

// Call sends a request and waits for the response, whose record goes to answer and whose data to into. After an error
// other than a *Refusal or ErrNotSent, the request may or may not have arrived. data must not change during the call.
//
// Until ctx ends, Call waits for as long as data move or the server answers pings. Otherwise it fails with ErrSilent
// after silenceLimit, plus an allowance for measured congestion. See also [IdleContext].
func (l *Link) Call(ctx context.Context, k Kind, v any, data []byte, answer any, into []byte) (int, error) {
	return l.call(ctx, k, v, data, receiver{answer: answer, room: len(into), into: into})
}

// Scatter is Call for a request without data, whose response has up to n bytes of data for several buffers. into is
// called when answer has been decoded, and must not block. The buffers that it returns must add up to the data.
func (l *Link) Scatter(ctx context.Context, k Kind, v, answer any, n int, into func() [][]byte) (int, error) {
	return l.call(ctx, k, v, nil, receiver{answer: answer, room: n, scatter: into})
}

func (l *Link) call(ctx context.Context, k Kind, v any, data []byte, to receiver) (int, error) {
	t := l.monitor.begin(ctx, len(data), to.room)
	defer l.monitor.end(t)
	if t.bulk {
		n, err := l.callBulk(ctx, t, k, v, data, to)
		if errors.Is(err, errDisplaced) && (k == KindRead || k == KindReads || k == KindForward) {
			l.monitor.end(t)
			return l.call(ctx, k, v, data, to) // these are idempotent; a writer has to count its attempts
		}
		return n, err
	}
	slot := &l.control
	if len(data) > 0 {
		slot = &l.writes
	} else if to.room > 0 {
		slot = &l.reads
	}
	s, err := l.shared(ctx, slot)
	if err != nil {
		return 0, fmt.Errorf("%w: %w", ErrNotSent, t.explain(err))
	}
	t.shared.Store(s)
	sent := time.Now()
	n, err := s.call(ctx, k, v, data, to)
	if isResponse(err) {
		l.observeRoundTrip(k, time.Since(sent))
	}
	return n, t.explain(err)
}

// Delay is the time to add to a timeout for the link's measured round trip.
func (l *Link) Delay() time.Duration {
	return delayTrips * min(time.Duration(l.roundTrip.Load()), silenceLimit)
}

// observeRoundTrip updates the round trip. Only a ping can raise it, as other requests also wait for the server's work.
func (l *Link) observeRoundTrip(k Kind, took time.Duration) {
	if k == kindPing || int64(took) < l.roundTrip.Load() {
		l.roundTrip.Store(int64(took))
	}
}

// Poll is Call for a request without data that the server holds for up to wait. The server is not pinged during that
// time, so that idle clients cost nothing.
func (l *Link) Poll(ctx context.Context, k Kind, v, answer any, wait time.Duration) error {
	s, err := l.shared(ctx, &l.control)
	if err != nil {
		return err
	}
	overdue := make(chan *transfer, 1)
	timer := time.AfterFunc(wait, func() {
		t := l.monitor.begin(ctx, 0, 0)
		t.shared.Store(s)
		overdue <- t
	})
	_, err = s.call(ctx, k, v, nil, receiver{answer: answer})
	if !timer.Stop() {
		l.monitor.end(<-overdue)
	}
	return err
}

// Post sends a small one-way request, best effort. It does not wait, and data must not change afterwards.
func (l *Link) Post(k Kind, v any, data []byte) {
	if s := l.writes.conn.Load(); s != nil {
		s.out.add(k, 0, v, nil, data)
		return
	}
	go func() {
		if s, err := l.shared(context.Background(), &l.writes); err == nil {
			s.out.add(k, 0, v, nil, data)
		}
	}()
}

// Close fails all calls in flight, and all later ones.
func (l *Link) Close() {
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	l.Interrupt()
}

// Interrupt fails all calls in flight, as if the server had closed its connections.
func (l *Link) Interrupt() { l.interrupt(net.ErrClosed) }

// Probe interrupts the link unless the server soon shows a sign of life. It is for a server that others have lost
// contact with, and returns when it knows.
func (l *Link) Probe() {
	start := time.Now()
	ctx := WithIdleTimeout(context.Background(), probeTime+l.Delay())
	defer ctx.Cancel()
	// The first sample may still report bytes from before the start.
	if since := start.Add(sampleEvery); l.Ping(ctx) != nil && !l.monitor.lastAlive.after(since).After(since) {
		l.interrupt(ErrSilent)
	}
}

// Suspect reports whether the server was recently found silent and has not been heard from since.
func (l *Link) Suspect() bool {
	l.mu.Lock()
	at := l.silentAt
	l.mu.Unlock()
	return !at.IsZero() && time.Since(at) < suspectTime && !l.monitor.lastAlive.after(at).After(at)
}

// DialFailed reports whether an attempt to connect has failed within d.
func (l *Link) DialFailed(d time.Duration) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.dialErr != nil && time.Since(l.dialErrAt) < d
}

// Waiting returns for how long a request has been in flight without any data moving on the link.
func (l *Link) Waiting() time.Duration { return l.monitor.oldest() }

// RoundTrip returns the last measured round trip.
func (l *Link) RoundTrip() time.Duration { return time.Duration(l.roundTrip.Load()) }

// Ping returns nil if the server responds. A refusal from a server that does not know pings counts too.
func (l *Link) Ping(ctx context.Context) error { return l.ping(ctx, nil, nil) }

// PingLarge is Ping with a request and a response that fill the largest packets, which a path with a wrong MTU loses.
func (l *Link) PingLarge(ctx context.Context) error { return l.ping(ctx, largePing[:], nil) }

var largePing [largePingBytes]byte

// PingWith is Ping with data, which the server discards.
func (l *Link) PingWith(ctx context.Context, data []byte) error { return l.ping(ctx, nil, data) }

func (l *Link) ping(ctx context.Context, padding any, data []byte) error {
	if _, err := l.Call(ctx, kindPing, padding, data, nil, nil); !isResponse(err) {
		return err
	}
	l.monitor.lastAlive.Mark()
	return nil
}

// IsUnreachable reports whether an error means that a server was silent, or accepted no connection. One that refuses
// a certificate, or has an expired one, has been reached.
func IsUnreachable(err error) bool {
	op, _ := errors.AsType[*net.OpError](err)
	return errors.Is(err, ErrSilent) || (op != nil && op.Op == "dial")
}

func (l *Link) interrupt(cause error) {
	l.mu.Lock()
	if errors.Is(cause, ErrSilent) {
		l.silentAt = time.Now()
	}
	conns := []*shared{l.control.conn.Swap(nil), l.writes.conn.Swap(nil), l.reads.conn.Swap(nil)}
	lanes := l.lanes
	l.lanes = nil
	l.mu.Unlock()
	l.monitor.interrupt(cause)
	for _, c := range lanes {
		c.abort(cause)
	}
	for _, s := range conns {
		if s != nil {
			s.raw.Close()
			s.out.end(cause)
		}
	}
}

// connect dials the server, unless a dial has just failed.
func (l *Link) connect(ctx context.Context, t *transfer) (conn, error) {
	l.mu.Lock()
	failed, closed := l.dialErr, l.closed
	if time.Since(l.dialErrAt) > dialPause {
		failed = nil
	}
	l.mu.Unlock()
	if closed {
		return conn{}, net.ErrClosed
	}
	if failed != nil {
		return conn{}, failed
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(t.epoch, cancel)()
	c, err := l.dialer.dial(ctx, l.addr)
	if err == nil && l.dialer.TLS != nil { // a TCP connection proves nothing: the kernel accepts for a frozen process
		l.monitor.reads.Add(1)
	}
	deadline, limited := ctx.Deadline() // the dialer notices it before ctx does
	if err != nil && ctx.Err() == nil && (!limited || time.Now().Before(deadline)) {
		l.mu.Lock()
		l.dialErr, l.dialErrAt = err, time.Now()
		l.mu.Unlock()
	}
	return c, err
}

// shared returns the connection of a slot. One caller starts the dial, and the others wait for it. The dial outlasts a
// caller that gives up: otherwise calls with a short timeout would never get a connection over a slow link.
func (l *Link) shared(ctx context.Context, slot *sharedSlot) (*shared, error) {
	if s := slot.conn.Load(); s != nil {
		return s, nil
	}
	t := l.monitor.begin(ctx, 0, 0)
	defer l.monitor.end(t)
	if err := t.await(ctx, slot.dialing); err != nil {
		return nil, err
	}
	var s *shared
	done := make(chan error, 1)
	go func() {
		defer func() { slot.dialing <- struct{}{} }()
		var err error
		s, err = l.connectShared(slot)
		done <- err
	}()
	select {
	case err := <-done:
		return s, err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// connectShared dials the connection of a slot, unless it has one. A silent server or Close ends the attempt.
func (l *Link) connectShared(slot *sharedSlot) (*shared, error) {
	if s := slot.conn.Load(); s != nil {
		return s, nil
	}
	t := l.monitor.begin(context.Background(), 0, 0)
	defer l.monitor.end(t)
	c, err := l.connect(context.Background(), t)
	if err != nil {
		return nil, t.explain(err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		c.raw.Close()
		return nil, net.ErrClosed
	}
	s := &shared{out: newOutbox(sock.Wrap(c.Conn)), raw: c.raw, plain: l.dialer.TLS == nil, calls: make(map[uint64]*call)}
	slot.conn.Store(s)
	go s.out.run()
	go func() {
		s.read(&l.monitor)
		if slot.conn.CompareAndSwap(s, nil) {
			l.closeIdle() // the server has probably closed those, too
		}
	}()
	return s, nil
}

// isResponse reports whether a call that returned err got a response from the server.
func isResponse(err error) bool {
	_, refused := errors.AsType[*Refusal](err)
	return err == nil || refused
}
