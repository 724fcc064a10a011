package chunkstore

import (
	"context"
	"errors"
	"slices"
	"time"

	"gopherwood/internal/ark/codec"
	"gopherwood/replica"
)

// proposal is a command for the table that waits for room in its log.
type proposal struct {
	data   []byte
	waiter replica.Waiter
}

// log applies a change to the live table, and makes it durable. done, if not nil, is called after that; without it the
// change is batched with later ones. d.order is held.
func (d *Disk) log(c *change, done func()) {
	d.stage(c)
	if done != nil || len(d.batch) >= maxBatchChanges || len(d.scratch) >= replica.MaxCommandBytes/2 {
		d.propose(done)
	}
}

// stage applies a change to the live table. It becomes durable together with the next one that is logged. d.order is
// held, and so is the change's entry.
func (d *Disk) stage(c *change) {
	if d.db.Err() != nil { // the row may have been misread
		return
	}
	d.mu.Lock()
	d.applyLive(c)
	d.mu.Unlock()
	d.scratch = codec.Append(d.scratch, c)
	if d.batch = append(d.batch, c); len(d.batch) == 1 {
		d.flushTimer.Reset(batchDelay)
	}
}

// propose appends the current batch to the table's log, a single-member replica that is local to this disk. It never
// waits for the disk, which may hang. d.order is held.
func (d *Disk) propose(done func()) {
	if len(d.batch) == 0 {
		return
	}
	d.mu.Lock()
	d.proposed, d.unapplied = append(d.proposed, d.batch), d.unapplied+len(d.batch)
	d.mu.Unlock()
	var w replica.Waiter
	if done != nil {
		w = replica.WaiterFunc(func(_ any, err error) {
			if err == nil {
				d.callbacks.add(done)
			}
		})
	}
	if d.drain(); len(d.backlog) > 0 || !d.offer(proposal{d.scratch, w}) {
		d.backlog = append(d.backlog, proposal{slices.Clone(d.scratch), w})
	}
	d.scratch, d.batch = d.scratch[:0], nil
}

// offer proposes a command. If the log has no room for it, it schedules a flush and returns false.
func (d *Disk) offer(p proposal) bool {
	err := d.r.TryPropose(p.data, p.waiter)
	if errors.Is(err, replica.ErrBusy) {
		d.flushTimer.Reset(batchDelay)
		return false
	}
	if err != nil {
		d.fail(err)
	}
	return true
}

func (d *Disk) drain() {
	for len(d.backlog) > 0 && d.offer(d.backlog[0]) {
		d.backlog[0] = proposal{}
		d.backlog = d.backlog[1:]
	}
}

// flush proposes as much as the log has room for.
func (d *Disk) flush() {
	d.order.Lock()
	defer d.order.Unlock()
	d.drain()
	d.propose(nil)
}

// sync flushes, and waits until what was proposed is durable.
func (d *Disk) sync(ctx context.Context) error {
	d.flush()
	return d.r.Sync(ctx)
}

// awaitBacklog waits while many changes are not durable or not saved, unless the disk fails or is closed. Whoever makes
// changes without waiting for each calls it now and then.
func (d *Disk) awaitBacklog() {
	for d.Err() == nil && !d.isClosed() {
		d.mu.Lock()
		long := d.unapplied >= maxUnapplied || d.rows.changed >= maxUnsavedRows
		d.mu.Unlock()
		if !long {
			return
		}
		time.Sleep(batchDelay)
	}
}
