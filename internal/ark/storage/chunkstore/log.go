package chunkstore

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/engine/replica"
)

// tableLog makes the changes of the table durable, in batches.
type tableLog struct {
	table     *chunkTable
	callbacks *callbackQueue
	r         *replica.Replica

	order      sync.Mutex // keeps changes in the same order in the live table and in the log; guards what follows
	batch      []*change  // applied to the live table and not proposed yet
	scratch    []byte     // their encoding
	backlog    []proposal // bounded by the writes that the server admits, and by chunkTable.awaitBacklog
	flushTimer *time.Timer
}

// proposal is a command for the table that waits for room in its log.
type proposal struct {
	data   []byte
	waiter replica.Waiter
}

// add applies a change to the live table, and makes it durable. done, if not nil, is called after that; without it the
// change is batched with later ones. l.order is held.
func (l *tableLog) add(c *change, done func()) {
	l.stage(c)
	if done != nil || len(l.batch) >= maxBatchChanges || len(l.scratch) >= replica.MaxCommandBytes/2 {
		l.propose(done)
	}
}

// lockAndAdd is add for a caller that does not hold l.order.
func (l *tableLog) lockAndAdd(c *change, done func()) {
	l.order.Lock()
	defer l.order.Unlock()
	l.add(c, done)
}

// stage applies a change to the live table. It becomes durable together with the next one that is logged. l.order is
// held, and so is the change's entry.
func (l *tableLog) stage(c *change) {
	if l.table.db.Err() != nil { // the row may have been misread
		return
	}
	l.table.mu.Lock()
	l.table.applyLive(c)
	l.table.mu.Unlock()
	l.scratch = codec.Append(l.scratch, c)
	if l.batch = append(l.batch, c); len(l.batch) == 1 {
		l.flushTimer.Reset(batchDelay)
	}
}

// propose appends the current batch to the table's log, a single-member replica that is local to this disk. It never
// waits for the disk, which may hang. l.order is held.
func (l *tableLog) propose(done func()) {
	if len(l.batch) == 0 {
		return
	}
	l.table.noteProposed(l.batch)
	var w replica.Waiter
	if done != nil {
		w = replica.WaiterFunc(func(_ any, err error) {
			if err == nil {
				l.callbacks.add(done)
			}
		})
	}
	if l.drain(); len(l.backlog) > 0 || !l.offer(proposal{l.scratch, w}) {
		l.backlog = append(l.backlog, proposal{slices.Clone(l.scratch), w})
	}
	l.scratch, l.batch = l.scratch[:0], nil
}

// offer proposes a command. If the log has no room for it, it schedules a flush and returns false.
func (l *tableLog) offer(p proposal) bool {
	err := l.r.TryPropose(p.data, p.waiter)
	if errors.Is(err, replica.ErrBusy) {
		l.flushTimer.Reset(batchDelay)
		return false
	}
	if err != nil {
		l.table.life.fail(err)
	}
	return true
}

func (l *tableLog) drain() {
	for len(l.backlog) > 0 && l.offer(l.backlog[0]) {
		l.backlog[0] = proposal{}
		l.backlog = l.backlog[1:]
	}
}

// flush proposes as much as the log has room for.
func (l *tableLog) flush() {
	l.order.Lock()
	defer l.order.Unlock()
	l.drain()
	l.propose(nil)
}

// sync flushes, and waits until what was proposed is durable.
func (l *tableLog) sync(ctx context.Context) error {
	l.flush()
	return l.r.SyncProposals(ctx)
}

// insert adds and commits an item whose data are already durable. l.order is held.
func (l *tableLog) insert(e *entry, i *item) {
	c := l.table.keepChange(e, i)
	c.Small = l.table.images.smallOf(i)
	l.stage(c)
	l.add(e.change(commit, i.Record.Version), nil)
}
