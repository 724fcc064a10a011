package client

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// DeleteAllOptions tunes DeleteAll. The zero value works.
type DeleteAllOptions struct {
	// BatchSize is the most nodes that one transaction deletes. Zero is 250. A transaction is also kept to 64 KiB, and
	// to nodes with 4 MiB of data between them. It shrinks if it seems to exceed the server's jute.maxbuffer.
	BatchSize int

	// Check is called for each node before it is deleted, and again if DeleteAll starts over. An error ends DeleteAll,
	// once the nodes that passed are deleted. Nil: all pass.
	Check func(Entry) error

	// Progress is told now and then how many nodes have been deleted. Nil: nobody is.
	Progress func(deleted int64)
}

// DeleteAll deletes a node and everything below it, in bounded memory, and returns how many nodes it deleted. That
// number lacks those whose replies were lost with a connection.
//
// It is not atomic. It sends a few small transactions at a time, so that other clients' writes get their turn, and an
// error leaves the rest in place; call it again to go on. It continues after a failover, and starts over if nodes were
// added meanwhile. If others keep adding them, it gives up with zk.ErrNotEmpty.
func (c *Client) DeleteAll(ctx context.Context, root string, o DeleteAllOptions) (deleted int64, err error) {
	if o.BatchSize <= 0 {
		o.BatchSize = deleteBatchNodes
	}
	for passes, stalls := 0, 0; passes < maxDeletePasses && stalls < maxSends; {
		d := deleter{c: c, options: o, pipe: c.Pipeline(), deleted: deleted}
		repeated := err != nil
		err = d.pass(ctx, root)
		progressed := d.deleted > deleted
		if progressed {
			deleted, stalls = d.deleted, 0
		}
		switch {
		case (repeated || deleted > 0) && errors.Is(err, zk.ErrNoNode):
			return deleted, nil
		case errors.Is(err, zk.ErrNotEmpty):
			passes++
		case errors.Is(err, zk.ErrConnectionLoss) && !progressed && o.BatchSize > 1:
			o.BatchSize = max(1, o.BatchSize/deleteBatchShrink) // a server hangs up on a request that is too long
		case errors.Is(err, zk.ErrConnectionLoss), errors.Is(err, ErrListingInterrupted):
			stalls++
		default:
			return deleted, err
		}
	}
	return deleted, err
}

// deleter is one pass of DeleteAll. It deletes nodes in the order in which Walk visits them.
type deleter struct {
	c       *Client
	options DeleteAllOptions
	pipe    *Pipeline
	deleted int64

	batch    []wire.Op // not sent yet
	bytes    int       // of batch
	data     int       // bytes that the nodes in batch hold
	sent     []deletion
	denied   error // the first node that may not be read
	notEmpty error // the first node that still had children
}

// deletion is a transaction in flight.
type deletion struct {
	ops   []wire.Op
	reply *Pending[[]wire.MultiResult]
}

func (d *deleter) pass(ctx context.Context, root string) error {
	w := walker{c: d.c, pageBytes: deletePageBytes, visit: func(e Entry) error { return d.add(ctx, &e) }}
	err := w.walk(ctx, root)
	if err == nil {
		err = d.send(ctx, 0)
	}
	switch {
	case err != nil:
		return err
	case d.notEmpty != nil && d.denied != nil:
		return d.denied
	}
	return d.notEmpty
}

func (d *deleter) add(ctx context.Context, e *Entry) error {
	if d.options.Check != nil {
		if err := d.options.Check(*e); err != nil {
			return cmp.Or(d.send(ctx, 0), err)
		}
	}
	if e.Denied && d.denied == nil { // it can still be deleted if it has no children
		d.denied = &Error{Op: opName(zk.OpGetChildren2), Path: e.Path, Cause: zk.ErrNoAuth}
	}
	size, data := len(d.c.chroot)+len(e.Path)+deleteOpBytes, int(e.Stat.DataLength)
	if e.Denied { // its size is unknown
		data = wire.DefaultMaxFrame
	}
	if len(d.batch) >= d.options.BatchSize || d.bytes+size > deleteBatchBytes || d.data+data > deleteBatchDataBytes {
		if err := d.send(ctx, deletesInFlight-1); err != nil {
			return err
		}
	}
	d.batch = append(d.batch, wire.Op{Type: zk.OpDelete, Path: e.Path, Version: AnyVersion})
	d.bytes, d.data = d.bytes+size, d.data+data
	return nil
}

// send sends the batch, and waits until at most so many transactions are in flight.
func (d *deleter) send(ctx context.Context, inFlight int) error {
	if len(d.batch) > 0 {
		d.sent = append(d.sent, deletion{d.batch, start(ctx, d.pipe, d.c.multiOp(zk.OpMulti, d.batch))})
		d.batch, d.bytes, d.data = make([]wire.Op, 0, len(d.batch)), 0, 0
	}
	for len(d.sent) > inFlight {
		oldest := d.sent[0]
		d.sent = slices.Delete(d.sent, 0, 1)
		if err := d.settle(ctx, oldest); err != nil {
			return err
		}
		if d.options.Progress != nil {
			d.options.Progress(d.deleted)
		}
	}
	return nil
}

// settle waits for a transaction. One that failed is repeated node by node, since others may have deleted or added some.
func (d *deleter) settle(ctx context.Context, t deletion) error {
	results, err := t.reply.Wait(ctx)
	if e, ok := err.(*Error); ok && (e.OutcomeUnknown || errors.Is(err, zk.ErrConnectionLoss) || ctx.Err() != nil) {
		e.Op, e.Path = opName(zk.OpDelete), t.ops[0].Path
		return e
	}
	if err == nil && len(results) == len(t.ops) && results[0].Type != zk.OpError {
		d.deleted += int64(len(t.ops))
		return nil
	}
	singles := make([]*Pending[struct{}], len(t.ops))
	for i, o := range t.ops {
		singles[i] = d.pipe.Delete(ctx, o.Path, AnyVersion)
	}
	for _, single := range singles {
		switch _, err := single.Wait(ctx); {
		case err == nil:
			d.deleted++
		case isCode(err, zk.ErrNotEmpty):
			d.notEmpty = cmp.Or(d.notEmpty, err)
		case !isCode(err, zk.ErrNoNode):
			return err
		}
	}
	return nil
}
