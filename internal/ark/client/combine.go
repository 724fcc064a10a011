package client

import (
	"context"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/common/sum"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/common/workerpool"
)

// combiner gathers concurrent requests to the same server into batches.
//
// As in Nagle's algorithm, a request waits only while another batch is in flight to its server, and then for at most
// combineWait. A batch that is due still takes the requests of goroutines that are ready to run.
type combiner[T any] struct {
	ctx      context.Context
	pool     *workerpool.Pool
	capacity int // of a batch, in the unit of the requests' sizes
	send     func(context.Context, []T)
	callers  atomic.Int32 // whether or not they are in a batch
	crowded  atomic.Bool  // there have been concurrent callers since the last batch that had none

	mu       sync.Mutex
	inFlight map[uint16]int       // batches, by server
	open     map[uint16]*group[T] // by server
}

// group is a batch and its callers.
type group[T any] struct {
	server    uint16
	items     []T
	size      int
	started   bool
	abandoned atomic.Bool // a caller has given up
	timer     *time.Timer // for combineWait; may be nil
	ctx       context.Context
	cancel    context.CancelFunc
	done      chan struct{}
}

func (c *combiner[T]) init(ctx context.Context, pool *workerpool.Pool, capacity int, send func(context.Context, []T)) {
	c.ctx, c.pool, c.capacity, c.send = ctx, pool, capacity, send
	c.inFlight, c.open = make(map[uint16]int), make(map[uint16]*group[T])
}

// enter counts a caller until leave, and reports whether its request should be sent alone.
func (c *combiner[T]) enter() (alone bool) {
	if c.callers.Add(1) > 1 {
		c.crowded.Store(true)
		return false
	}
	return !c.crowded.Load()
}

func (c *combiner[T]) leave() { c.callers.Add(-1) }

// isOpen reports whether a batch is being gathered for a server.
func (c *combiner[T]) isOpen(server uint16) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.open[server] != nil
}

// do sends a request in a batch, and waits until that has ended, so the request may refer to the caller's memory. A
// caller whose ctx ends therefore cancels the whole batch. All its callers then get false, and go on alone.
func (c *combiner[T]) do(ctx context.Context, server uint16, item T, size int) bool {
	if ctx.Err() != nil {
		return false
	}
	g := c.join(server, item, size)
	select {
	case <-g.done:
	case <-ctx.Done():
		c.abandon(g)
		<-g.done
	}
	return !g.abandoned.Load()
}

func (c *combiner[T]) abandon(g *group[T]) {
	c.mu.Lock()
	defer c.mu.Unlock()
	g.abandoned.Store(true)
	g.cancel()
	c.closeLocked(g)
}

func (c *combiner[T]) join(server uint16, item T, size int) *group[T] {
	c.mu.Lock()
	defer c.mu.Unlock()
	if g := c.open[server]; g != nil && g.size+size > c.capacity {
		c.closeLocked(g)
	}
	g := c.open[server]
	if g == nil {
		g = &group[T]{server: server, done: make(chan struct{})}
		g.ctx, g.cancel = context.WithCancel(c.ctx)
		c.open[server] = g
	}
	g.items, g.size = append(g.items, item), g.size+size
	if g.size >= c.capacity {
		c.closeLocked(g)
	} else if c.inFlight[server] == 0 {
		c.startLocked(g)
	} else if g.timer == nil && !g.started {
		g.timer = time.AfterFunc(combineWait, func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.startLocked(g)
		})
	}
	return g
}

// closeLocked starts a batch, and lets no further request join it.
func (c *combiner[T]) closeLocked(g *group[T]) {
	if c.startLocked(g); c.open[g.server] == g {
		delete(c.open, g.server)
	}
}

// startLocked has a batch sent, unless it has done so before.
func (c *combiner[T]) startLocked(g *group[T]) {
	if g.started {
		return
	}
	if g.started = true; g.timer != nil {
		g.timer.Stop()
	}
	c.inFlight[g.server]++
	c.pool.Do(func() { c.run(g) })
}

func (c *combiner[T]) run(g *group[T]) {
	runtime.Gosched()
	c.mu.Lock()
	c.closeLocked(g)
	c.mu.Unlock()
	c.send(g.ctx, g.items)
	if len(g.items) == 1 && c.callers.Load() <= 1 {
		c.crowded.Store(false)
	}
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
	defer reads.leave()
	if reads.enter() {
		return f.readAlone(ctx, index, off, p, 0)
	}
	one, replicas := &piece{file: f, index: index, off: off, data: p}, c.replicas()
	if replicas.assign(one, len(p), reads.isOpen) {
		if !reads.do(ctx, one.target.Slot().Server(), one, max(len(p), sum.PageBytes)) {
			one.asked = false // the replica is not at fault
		}
	}
	if one.done {
		return nil
	}
	return one.readAlone(ctx) // it also explains an error
}

// askCombined is Client.Ask for a lookup.
func (c *Client) askCombined(ctx context.Context, q *wire.Query) (*wire.QueryResult, error) {
	defer c.lookups.leave()
	if c.lookups.enter() {
		return c.askAlone(ctx, q)
	}
	l := &Lookup{Query: *q}
	if !c.lookups.do(ctx, 0, l, 1) {
		return c.askAlone(ctx, q)
	}
	return l.Result, l.Err
}
