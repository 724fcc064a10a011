package client

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/wire"
)

// queue sends deferred changes in order, in batches, one batch at a time.
//
// The client's other requests must not overtake a change that they depend on. They wait for it, except the commands that sync a
// file: those join its batch, so that a small file needs one commit, and shares it with concurrent ones.
type queue struct {
	c       *Client
	channel channel // used only by run

	mu      sync.Mutex
	batches []*commandBatch // oldest first
	running bool            // the first is in flight
}

// commandBatch is a wire.OpBatch. Only the last one of a queue grows.
type commandBatch struct {
	session *session
	entries []queued
	bytes   int
	touches map[entryKey]bool
	due     bool // it is sent as soon as possible
	closed  bool // it has been sent
	timer   *time.Timer
	done    chan struct{}
}

// queued is a command, and what gets its result before anybody who waits for its batch goes on.
type queued struct {
	cmd    *wire.Command
	finish func(*wire.Result, error)
}

// entryKey is a name in a directory, or without a name an inode.
type entryKey struct {
	id   namespace.Inode
	name string
}

func (q *queue) init(c *Client) { q.c, q.channel.number = c, maxCommands+channels }

// add queues a command, and returns its batch.
func (q *queue) add(s *session, cmd *wire.Command, finish func(*wire.Result, error)) *commandBatch {
	q.mu.Lock()
	defer q.mu.Unlock()
	var b *commandBatch
	if n := len(q.batches); n > 0 {
		b = q.batches[n-1]
	}
	if b == nil || b.closed || b.session != s || len(b.entries) == wire.MaxCommands || b.bytes+len(cmd.Data) > wire.MaxCommandBytes {
		if b != nil {
			q.sendLocked(b)
		}
		b = &commandBatch{session: s, touches: make(map[entryKey]bool), done: make(chan struct{})}
		b.timer = time.AfterFunc(deferDelay, func() { q.send(b) })
		q.batches = append(q.batches, b)
	}
	b.entries, b.bytes = append(b.entries, queued{cmd, finish}), b.bytes+len(cmd.Data)
	if cmd.At != 0 {
		b.touches[entryKey{id: cmd.Inode}], b.touches[entryKey{id: cmd.Dir}], b.touches[entryKey{cmd.Dir, cmd.Name}] = true, true, true
	}
	return b
}

// admit waits until there is room for another deferred change: while more than two batches are not durable, there is none.
func (q *queue) admit(ctx context.Context) error {
	for {
		q.mu.Lock()
		all := q.batches
		q.mu.Unlock()
		if len(all) <= 2 {
			return nil
		}
		if err := q.await(ctx, all[0]); err != nil {
			return err
		}
	}
}

func (q *queue) send(b *commandBatch) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.sendLocked(b)
}

// sendLocked makes a batch due. Those before it already are.
func (q *queue) sendLocked(b *commandBatch) {
	if b.due {
		return
	}
	if b.due = true; !q.running {
		q.running = true
		q.c.pool.Do(q.run)
	}
}

func (q *queue) run() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.batches) > 0 && q.batches[0].due {
		b := q.batches[0]
		b.closed = true
		q.mu.Unlock()
		b.timer.Stop()
		q.commit(b)
		q.mu.Lock()
		q.batches = q.batches[1:]
		close(b.done)
	}
	q.running = false
}

// commit sends a batch until it has an answer, or the client is closed.
func (q *queue) commit(b *commandBatch) {
	c := q.c
	q.channel.seq++
	cmd := &wire.Command{
		Op: wire.OpBatch, Level: topology.LevelSmallFiles, Session: b.session.id, Channel: q.channel.number, Seq: q.channel.seq,
		Holder: c.dirs.currentHolder(), Time: c.time.Load(),
	}
	for _, e := range b.entries {
		cmd.Batch = append(cmd.Batch, e.cmd)
	}
	c.requests.Add(int64(len(cmd.Batch)))
	d := &wire.Result{}
	err := c.router.Call(c.ctx, wire.KindCommand, c.addressed(cmd), d)
	if err == nil {
		d, err = c.received(b.session, cmd, d)
	}
	if err == nil && len(d.Batch) != len(b.entries) {
		err = errBatchLength
	}
	if err == nil {
		c.dirs.noteTime(time.UnixMicro(d.Time).UnixMilli())
	}
	for i, e := range b.entries {
		switch {
		case err != nil:
			e.finish(nil, err)
		case e.cmd.At != 0 && d.Batch[i].Text == "":
			e.finish(nil, mapError(d.Batch[i].Error))
		default:
			e.finish(c.received(b.session, e.cmd, &d.Batch[i]))
		}
	}
}

// await sends a batch, and waits until it and all before it have ended. The batch may be nil.
func (q *queue) await(parent context.Context, b *commandBatch) error {
	if b == nil {
		return nil
	}
	select {
	case <-b.done:
		return nil
	default:
	}
	q.send(b)
	ctx, cancel := q.c.opContext(parent)
	defer cancel()
	select {
	case <-b.done:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", ErrUnknown, ctx.Err())
	}
}

// flush waits for all queued changes.
func (q *queue) flush(ctx context.Context) error { return q.await(ctx, q.last(q.pending())) }

// pending returns the batches that have not ended.
func (q *queue) pending() []*commandBatch {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.batches
}

// last returns the last of some batches that touches one of the keys; without keys, the last of all. It may be nil.
func (q *queue) last(batches []*commandBatch, keys ...entryKey) *commandBatch {
	if len(batches) == 0 {
		return nil
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, b := range slices.Backward(batches) {
		if len(keys) == 0 || slices.ContainsFunc(keys, func(k entryKey) bool { return b.touches[k] }) {
			return b
		}
	}
	return nil
}

// precede waits for the changes that a command must follow. It may send the command with them, and then returns its result.
func (q *queue) precede(ctx context.Context, s *session, cmd *wire.Command) (d *wire.Result, sent bool, err error) {
	batches := q.pending()
	switch {
	case len(batches) == 0 || cmd.Op == wire.OpKeepAlive || cmd.Op == wire.OpCreateTemp:
		return nil, false, nil
	case cmd.Inode == 0 || cmd.Dir != 0 || cmd.Path != "" || cmd.To != "":
		return nil, false, q.await(ctx, q.last(batches))
	}
	b := q.last(batches, entryKey{id: cmd.Inode})
	if b == nil || cmd.Op != wire.OpWriteInline && (cmd.Op != wire.OpSync || cmd.Flags&wire.Closes != 0 || len(cmd.Written) > 1) {
		return nil, false, q.await(ctx, b)
	}
	var result struct { // the batch may outlast this call
		d   *wire.Result
		err error
	}
	if err := q.await(ctx, q.add(s, cmd, func(d *wire.Result, err error) { result.d, result.err = d, err })); err != nil {
		return nil, true, err
	}
	return result.d, true, result.err
}

// ask sends a query whose answer includes the changes that were deferred before it.
func (q *queue) ask(ctx context.Context, query *wire.Query, send func(context.Context, *wire.Query) (*wire.QueryResult, error)) (*wire.QueryResult, error) {
	batches := q.pending()
	if len(batches) == 0 {
		return send(ctx, query)
	}
	b := q.last(batches)
	if query.Inode != 0 && !query.List {
		keys := []entryKey{{query.Inode, query.Name}}
		for _, e := range query.Via {
			keys = append(keys, entryKey{e.Dir, e.Name})
		}
		b = q.last(batches, keys...)
	}
	if err := q.await(ctx, b); err != nil {
		return nil, err
	}
	r, err := send(ctx, query)
	if err != nil {
		return r, err
	}
	if again := q.last(batches[slices.Index(batches, b)+1:], entryKey{id: r.Attr.ID}); again != nil { // a changed directory, or another link to a file
		if err := q.await(ctx, again); err != nil {
			return nil, err
		}
		return send(ctx, query)
	}
	return r, nil
}
