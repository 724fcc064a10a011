package wire

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"gopherwood/internal/platform/sock"
)

// errDisplaced ends the calls that shared a lane with one that was canceled.
var errDisplaced = errors.New("the connection was closed to cancel another request")

// lane is a connection for bulk requests. It has no goroutines: callers take turns to send, and to receive straight
// into their buffers. Responses arrive in any order.
type lane struct {
	conn  conn
	ended context.Context // its cause is why the connection was closed
	end   context.CancelCauseFunc

	kernelCounts  bool          // sock.Traffic works
	writes, reads atomic.Uint64 // that showed progress

	// Owned by the caller that is sending.
	head     []byte
	uploaded uint64 // the kernel's count of bytes at which the server has the last upload

	in      *reader
	reading chan struct{} // semaphore, held by the caller that reads from in

	// Guarded by Link.mu.
	calls     []laneCall // oldest first
	last      uint64
	sending   bool
	uploading bool // its calls send data
	depth     int  // how many calls it takes at once
}

// laneCall is a request on a lane.
type laneCall struct {
	number uint64
	start  time.Time
	answer chan frame // gets the head of its response, and with it lane.reading
}

func newLane(nc conn, m *monitor) *lane {
	c := &lane{conn: nc, reading: make(chan struct{}, 1), depth: 1}
	c.ended, c.end = context.WithCancelCause(context.Background())
	_, _, c.kernelCounts = sock.Traffic(nc.raw)
	c.conn.Conn = sock.Wrap(nc.Conn)
	c.in = newBulkReader(meter{c.conn.Conn, func() {
		c.reads.Add(1)
		m.reads.Add(1)
	}})
	return c
}

// traffic returns counters that change when bytes move.
func (c *lane) traffic() (sent, received uint64) {
	sent, received, _ = sock.Traffic(c.conn.raw)
	return sent + c.writes.Load(), received + c.reads.Load()
}

func (c *lane) send(k Kind, number uint64, v any, data []byte) error {
	c.head = appendHead(c.head[:0], k, number, v, len(data))
	if c.kernelCounts && len(data) > 0 {
		parts := net.Buffers{c.head, data}
		_, err := parts.WriteTo(c.conn.Conn)
		return err
	}
	if _, err := c.conn.Write(c.head); err != nil {
		return err
	}
	for part := range slices.Chunk(data, writeBytes) {
		start := time.Now()
		if _, err := c.conn.Write(part); err != nil {
			return err
		}
		if time.Since(start) >= blockedWrite {
			c.writes.Add(1)
		}
	}
	return nil
}

// callBulk makes a call on a lane. Canceling it closes the connection, which is the only way to stop its data.
func (l *Link) callBulk(ctx context.Context, t *transfer, k Kind, v any, data []byte, to receiver) (n int, err error) {
	c, call, err := l.takeLane(ctx, t)
	if err != nil {
		return 0, fmt.Errorf("%w: %w", ErrNotSent, t.explain(err))
	}
	stop, saturated := context.AfterFunc(ctx, func() { c.abort(errDisplaced) }), false
	defer func() {
		if !stop() {
			err = ctx.Err()
		} else if !isResponse(err) {
			c.abort(err)
			err = context.Cause(c.ended)
		}
		l.releaseLane(c, call, err, saturated)
		err = t.explain(err)
	}()
	if t.upload && c.kernelCounts {
		sent, _, _ := sock.Traffic(c.conn.raw)
		c.uploaded = max(c.uploaded, sent) + uint64(len(data))
		t.sentAt.Store(c.uploaded)
	}
	if err := c.send(k, call.number, v, data); err != nil {
		return 0, err
	}
	l.markSent(c)
	f, err := l.awaitHead(c, call)
	if err != nil {
		return 0, err
	}
	t.answered.Store(true)
	answered := time.Now()
	buffers, err := to.decode(f)
	for i := 0; i < len(buffers) && err == nil; i++ {
		_, err = io.ReadFull(c.in, buffers[i])
	}
	if !isResponse(err) {
		return 0, err
	}
	<-c.reading
	saturated = time.Since(answered) >= saturatedTime
	return f.data, err
}

// awaitHead returns the head of a call's response. The caller then holds c.reading.
func (l *Link) awaitHead(c *lane, call laneCall) (frame, error) {
	for {
		select {
		case f := <-call.answer:
			return f, nil
		case <-c.ended.Done():
			return frame{}, net.ErrClosed
		case c.reading <- struct{}{}:
		}
		f, err := c.in.next()
		if err != nil || f.number == call.number {
			return f, err
		}
		l.mu.Lock()
		calls := slices.Clone(c.calls)
		l.mu.Unlock()
		i := slices.IndexFunc(calls, func(other laneCall) bool { return other.number == f.number })
		if i < 0 {
			return f, errFrame
		}
		calls[i].answer <- f
	}
}

// abort closes the connection and discards unsent data, which would compete with the next attempt.
func (c *lane) abort(cause error) {
	c.end(cause)
	if tcp, ok := c.conn.raw.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0) // it may be closed already
	}
	c.conn.raw.Close()
}
