package journal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"gopherwood/history/change"
	"gopherwood/internal/coord/history/timeline"
	"gopherwood/internal/platform/concurrent"
)

// Journal is one server's history. Its methods are safe for concurrent use, except that with Options.Manual only one of
// Step, Sync, PurgeAt and Close may run at a time.
type Journal struct {
	opts    Options
	held    holdings
	writer  writer
	readers sync.Pool        // of *blockReader
	moved   concurrent.Event // a batch was appended, or the journal was closed

	requests  chan func() // for the writer's goroutine
	stop      chan struct{}
	stopped   chan struct{}
	finishErr error        // of the goroutine, once stopped is closed
	close     func() error // shutDown, once
}

// ErrClosed is the error of Sync and PurgeAt after Close.
var ErrClosed = errors.New("journal: closed")

// Open loads the journal in opts.Dir. It fails only for invalid options: trouble with the disk is logged and leaves a gap.
func Open(opts Options) (*Journal, error) {
	if err := opts.validate(); err != nil {
		return nil, err
	}
	j := &Journal{opts: opts, requests: make(chan func()), stop: make(chan struct{}), stopped: make(chan struct{})}
	j.close = sync.OnceValue(j.shutDown)
	h, w := &j.held, &j.writer
	h.blockBytes, h.queueBytes, h.work = opts.BlockBytes, opts.QueueBytes, make(chan struct{}, 1)
	h.stats.MaxBytes, h.stats.MaxAge = opts.MaxBytes, opts.MaxAge
	w.opts, w.held = &j.opts, h
	w.ensemble = w.loadIdentity()
	h.stored, h.ensemble = w.load(), w.ensemble
	h.resumeLocked()
	w.expiry = expiry{seenMs: cmp.Or(j.Position().StampMs, opts.Now().UnixMilli()), seenAt: opts.Uptime()}
	h.report(w.sizeBytes(), "")
	if !opts.Manual {
		go j.run()
	}
	return j, nil
}

// run is the writer's goroutine.
func (j *Journal) run() {
	defer close(j.stopped)
	for {
		j.Step()
		select {
		case <-j.held.work:
		case <-concurrent.NextTick(tickInterval):
		case request := <-j.requests:
			request()
		case <-j.stop:
			j.finishErr = j.writer.close()
			return
		}
	}
}

// do runs work as the writer. After the timeout it returns, but work that has begun goes on.
func (j *Journal) do(timeout time.Duration, work func() error) error {
	if concurrent.IsClosed(j.stop) {
		return ErrClosed
	}
	if j.opts.Manual {
		return work()
	}
	late := time.After(timeout)
	done := make(chan error, 1)
	for requests := j.requests; ; requests = nil {
		select {
		case requests <- func() { done <- work() }:
		case err := <-done:
			return err
		case <-j.stopped:
			return ErrClosed
		case <-late:
			return timedOut(timeout)
		}
	}
}

func timedOut(after time.Duration) error {
	return fmt.Errorf("journal: timed out after %v waiting for the disk", after)
}

// Position returns that of the last batch; zero if there is none.
func (j *Journal) Position() Position {
	j.held.mu.Lock()
	defer j.held.mu.Unlock()
	if t := j.held.tail; t != nil {
		return Position{Index: t.index, TimeMs: t.timeMs, StampMs: t.untilMs, Zxid: t.through}
	}
	return Position{}
}

// Append adds a batch to the journal. It never waits for I/O. A batch that begins after the last one's end leaves a
// gap; one that begins before it replaces everything.
func (j *Journal) Append(b Batch) {
	j.held.append(&b)
	j.moved.Signal()
}

// Wait returns once the journal has passed a zxid, is closed, or ctx ends.
func (j *Journal) Wait(ctx context.Context, after int64) {
	for {
		moved := j.moved.After()
		if j.Position().Zxid > after || concurrent.IsClosed(j.stop) || concurrent.Await(ctx, moved) != nil {
			return
		}
	}
}

// Rewind drops every block with a log entry at or after an index. It must precede the first Append.
func (j *Journal) Rewind(index uint64) { j.held.rewind(index) }

// Identify names the ensemble. If the stored ID differs, everything from before Open is dropped.
func (j *Journal) Identify(ensemble string) {
	if j.held.identify(ensemble) {
		j.opts.Log.Warn("deleting the history of another ensemble", "dir", j.opts.Dir)
	}
}

// Sync makes all batches durable. It returns within a bounded time; after an error, a crash may turn them into a gap.
func (j *Journal) Sync() error { return j.do(syncTimeout, j.writer.sync) }

// PurgeAt removes every record from before a time, from disk and from memory. nowMs is as for ResolveAt. With a
// *change.ClockError it has removed nothing. After another error, some may remain, or return when the Raft log is replayed.
func (j *Journal) PurgeAt(beforeMs, nowMs int64) error {
	if beforeMs != timeline.End {
		beforeMs--
	}
	return j.do(purgeTimeout, func() error {
		var p timeline.Point
		err := j.inspect(func(v *view, r *blockReader) (b *block, err error) {
			p, b, err = v.locate(r, beforeMs, nowMs)
			return b, err
		})
		if err != nil {
			return err
		}
		return j.writer.purge(p.Last)
	})
}

// Step does one round of the writer's work. Only with Options.Manual may it be called from outside.
func (j *Journal) Step() { j.writer.step() }

// Stats returns the current figures.
func (j *Journal) Stats() Stats {
	v := j.held.view()
	defer v.release()
	j.held.mu.Lock()
	s := j.held.stats
	j.held.mu.Unlock()
	for i := range v.memory {
		s.QueuedBytes += int64(v.memory[i].rawBytes + v.memory[i].valueBytes)
	}
	v.narrow(change.Everything, 0)
	if all := v.intervals(); len(all) > 0 {
		s.OldestMs = all[len(all)-1].FromMs
	}
	// An interval that begins with the ensemble has no time of its own.
	for i := 0; s.OldestMs == 0 && i < v.len(); i++ {
		if b := v.at(i); b.rawBytes > 0 {
			s.OldestMs = b.oldestMs
		}
	}
	return s
}

// Close syncs and stops the journal. What it holds can still be read. If the disk hangs, Close returns an error after a
// bounded time, and the writer ends when the disk responds.
func (j *Journal) Close() error { return j.close() }

func (j *Journal) shutDown() error {
	j.held.mu.Lock()
	j.held.closed = true
	j.held.mu.Unlock()
	close(j.stop)
	j.moved.Signal()
	if j.opts.Manual {
		return j.writer.close()
	}
	select {
	case <-j.stopped:
		return j.finishErr
	case <-time.After(syncTimeout):
		return timedOut(syncTimeout)
	}
}
