package wire

import (
	"context"
	"io"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"gopherwood/internal/platform/sock"
)

// lane is a dedicated connection for one bulk request at a time.
type lane struct {
	conn conn
	in   *reader
	head []byte
	last uint64

	kernelCounts  bool          // sock.Traffic works
	writes, reads atomic.Uint64 // that showed progress
}

func newLane(nc conn, m *monitor) *lane {
	c := &lane{conn: nc}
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

func (c *lane) call(ctx context.Context, t *transfer, k Kind, v any, data []byte, to receiver) (n int, err error) {
	stop := context.AfterFunc(ctx, c.abort)
	defer func() {
		if !stop() {
			err = ctx.Err()
		}
	}()
	c.last++
	if t.upload && c.kernelCounts {
		sent, _, _ := sock.Traffic(c.conn.raw)
		t.sentAt.Store(sent + uint64(len(data)))
	}
	if err := c.send(k, c.last, v, data); err != nil {
		return 0, err
	}
	f, err := c.in.next()
	if err != nil {
		return 0, err
	}
	t.answered.Store(true)
	buffers, err := to.decode(f)
	if err != nil {
		return 0, err
	}
	for _, b := range buffers {
		if _, err := io.ReadFull(c.in, b); err != nil {
			return 0, err
		}
	}
	return f.data, nil
}

// abort closes the connection and discards unsent data, which would compete with the next attempt.
func (c *lane) abort() {
	if tcp, ok := c.conn.raw.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0) // it may be closed already
	}
	c.conn.raw.Close()
}
