package client

import (
	"context"
	"time"

	"gopherwood/internal/platform/concurrent"
	"gopherwood/zk"
)

// Pipeline sends requests without waiting for the answers to those before. They are carried out in order, and a write
// is never carried out unless those before it in the same pipeline were sent to the same server connection: when the
// connection is lost, every call whose answer has not come fails with zk.ErrConnectionLoss (OutcomeUnknown tells those
// that had been sent from those that had not), and so does every later call of this pipeline. Make another one to go
// on. A call that a server refuses does not stop the pipeline.
//
// The calls of one Pipeline are to come from one goroutine at a time; each waits at Options.MaxPendingBytes.
type Pipeline struct {
	c      *Client
	broken bool // guarded by Client.mu
}

// Pipeline starts one.
func (c *Client) Pipeline() *Pipeline { return &Pipeline{c: c} }

// Pending is a call whose answer may not have come yet.
type Pending[T any] struct {
	op op[T]

	timeout time.Duration // of each Wait; 0: none
}

// Done is closed when the answer, or an error, is there.
func (p *Pending[T]) Done() <-chan struct{} { return p.op.call.done }

// Wait is the answer. A context that ends stops the waiting, not the request: its error says OutcomeUnknown for a
// write. Wait may be called again.
func (p *Pending[T]) Wait(ctx context.Context) (T, error) {
	if !concurrent.IsClosed(p.Done()) {
		if p.timeout > 0 {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, p.timeout)
			defer cancel()
		}
		if concurrent.Await(ctx, p.Done()) != nil {
			return p.op.read(p.op.call.fail(ctx.Err(), !p.op.call.again))
		}
	}
	return p.op.read(p.op.call.err)
}

// start submits an operation of a pipeline.
func start[T any](ctx context.Context, p *Pipeline, o op[T]) *Pending[T] {
	o.call.pipe = p
	return begin(ctx, p.c, o)
}

// begin submits an operation without waiting for its answer.
func begin[T any](ctx context.Context, c *Client, o op[T]) *Pending[T] {
	if limit := c.opts.RequestTimeout; limit > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, limit)
		defer cancel()
	}
	if err := c.submit(ctx, o.call); err != nil {
		o.call.err = err
		close(o.call.done)
	}
	return &Pending[T]{op: o, timeout: c.opts.RequestTimeout}
}

// Create is Client.Create2 without waiting.
func (p *Pipeline) Create(ctx context.Context, path string, data []byte, o CreateOptions) *Pending[Created] {
	return start(ctx, p, p.c.createOp(zk.OpCreate2, path, data, &o))
}

// Set is Client.Set without waiting.
func (p *Pipeline) Set(ctx context.Context, path string, data []byte, version int32) *Pending[zk.Stat] {
	return start(ctx, p, p.c.setOp(path, data, version))
}

// Delete is Client.Delete without waiting.
func (p *Pipeline) Delete(ctx context.Context, path string, version int32) *Pending[struct{}] {
	return start(ctx, p, p.c.deleteOp(path, version))
}

// Get is Client.Get without waiting. It sees the writes before it in the pipeline.
func (p *Pipeline) Get(ctx context.Context, path string) *Pending[Node] {
	return start(ctx, p, p.c.getOp(path, nil))
}

// Sync is Client.Sync without waiting: reads after it in the pipeline are linearizable.
func (p *Pipeline) Sync(ctx context.Context, path string) *Pending[struct{}] {
	return start(ctx, p, p.c.syncOp(path))
}

// Created is a node just made.
type Created struct {
	Path string
	Stat zk.Stat
}

// Node is a node's data and Stat.
type Node struct {
	Data []byte
	Stat zk.Stat
}
