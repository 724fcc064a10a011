package client

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/buffer"
	"gopherwood/internal/ark/sum"
	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/wire"
	"gopherwood/internal/ark/workerpool"
)

// combiner gathers concurrent requests to the same server into batches.
//
// As in Nagle's algorithm, a request waits only while another batch is in flight to its server, and then for at most
// combineWait.
type combiner[T any] struct {
	ctx      context.Context
	pool     *workerpool.Pool
	capacity int // of a batch, in the unit of the requests' sizes
	send     func(context.Context, []T)
	callers  atomic.Int32 // whether or not they are in a batch

	mu       sync.Mutex
	inFlight map[uint16]int       // batches, by server
	open     map[uint16]*group[T] // by server
}

// group is a batch and its callers.
type group[T any] struct {
	server  uint16
	items   []T
	size    int
	waiting int         // callers that have not given up
	timer   *time.Timer // for combineWait; may be nil
	ctx     context.Context
	cancel  context.CancelFunc
	done    chan struct{}
}

func (c *combiner[T]) init(ctx context.Context, pool *workerpool.Pool, capacity int, send func(context.Context, []T)) {
	c.ctx, c.pool, c.capacity, c.send = ctx, pool, capacity, send
	c.inFlight, c.open = make(map[uint16]int), make(map[uint16]*group[T])
}

// isOpen reports whether a batch is being gathered for a server.
func (c *combiner[T]) isOpen(server uint16) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.open[server] != nil
}

// do waits until a request has been sent in a batch. If ctx ends first, the batch may still use the request.
func (c *combiner[T]) do(ctx context.Context, server uint16, item T, size int) error {
	g := c.join(server, item, size)
	select {
	case <-g.done:
		return nil
	case <-ctx.Done():
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if g.waiting--; g.waiting == 0 {
		g.cancel()
		c.startLocked(g) // so that no other request joins it
	}
	return ctx.Err()
}

func (c *combiner[T]) join(server uint16, item T, size int) *group[T] {
	c.mu.Lock()
	defer c.mu.Unlock()
	if g := c.open[server]; g != nil && g.size+size > c.capacity {
		c.startLocked(g)
	}
	g := c.open[server]
	if g == nil {
		g = &group[T]{server: server, done: make(chan struct{})}
		g.ctx, g.cancel = context.WithCancel(c.ctx)
		c.open[server] = g
	}
	g.items, g.size, g.waiting = append(g.items, item), g.size+size, g.waiting+1
	if c.inFlight[server] == 0 {
		c.startLocked(g)
	} else if g.timer == nil {
		g.timer = time.AfterFunc(combineWait, func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.startLocked(g)
		})
	}
	return g
}

// startLocked sends a batch, unless it has been sent.
func (c *combiner[T]) startLocked(g *group[T]) {
	if c.open[g.server] != g {
		return
	}
	if delete(c.open, g.server); g.timer != nil {
		g.timer.Stop()
	}
	c.inFlight[g.server]++
	c.pool.Do(func() {
		c.send(g.ctx, g.items)
		c.finish(g)
	})
}

func (c *combiner[T]) finish(g *group[T]) {
	close(g.done)
	g.cancel()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.inFlight[g.server]--; c.open[g.server] != nil {
		c.startLocked(c.open[g.server])
	}
}

// readCombined is File.Read for a small read.
func (c *Client) readCombined(ctx context.Context, f *File, index uint32, off int64, p []byte) error {
	reads := &c.smallReads
	if wire.IsBulk(len(p)) {
		reads = &c.bulkReads
	}
	defer reads.callers.Add(-1)
	if reads.callers.Add(1) == 1 {
		return f.readAlone(ctx, index, off, p, 0)
	}
	one, replicas := &piece{file: f, index: index, off: off}, c.replicas()
	if replicas.cluster.Level < topology.LevelBatched || !replicas.assign(one, len(p), reads.isOpen) {
		return f.readAlone(ctx, index, off, p, 0)
	}
	one.data = buffer.Get(len(p)) // the batch may outlast this call
	if reads.do(ctx, one.target.Slot().Server(), one, max(len(p), sum.PageBytes)) != nil {
		return f.readAlone(ctx, index, off, p, 0) // it explains the error
	}
	defer buffer.Put(one.data)
	if !one.done {
		one.data = p
		return one.readAlone(ctx)
	}
	copy(p, one.data)
	return nil
}

// askCombined is Client.Ask for a lookup.
func (c *Client) askCombined(ctx context.Context, q *wire.Query) (*wire.QueryResult, error) {
	defer c.lookups.callers.Add(-1)
	if c.lookups.callers.Add(1) == 1 || c.Level() < topology.LevelBatched {
		return c.askAlone(ctx, q)
	}
	l := &Lookup{Query: *q}
	if c.lookups.do(ctx, 0, l, 1) != nil {
		return c.askAlone(ctx, q)
	}
	return l.Result, l.Err
}
