package replica

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/platform/concurrent"
)

// logWriter is the queue in front of the goroutine that owns the raftlog.Writer. Everything that is queued while a
// write runs goes into the next one: group commit by itself.
type logWriter struct {
	mu     sync.Mutex
	wake   sync.Cond
	queue  []*raftlog.Record // guarded by mu
	closed bool              // guarded by mu
	rolls  []chan<- rolled   // guarded by mu; see requestRoll

	staged  []*raftlog.Record // owned by the loop: added since the last kick
	noSpace atomic.Bool       // the disk is full
	moved   atomic.Bool       // something was written since the last watermark
	lastNs  atomic.Int64      // how long the last write took
	spare   chan struct{}     // asks for the next segment
	mark    chan struct{}     // moved has become true
}

func (w *logWriter) init() {
	w.wake.L = &w.mu
	w.spare, w.mark = make(chan struct{}, 1), make(chan struct{}, 1)
}

// move asks for a watermark.
func (w *logWriter) move() {
	if !w.moved.Swap(true) {
		concurrent.Notify(w.mark)
	}
}

// add and kick are the loop's: what one round adds is written together.
func (w *logWriter) add(rec *raftlog.Record) { w.staged = append(w.staged, rec) }

func (w *logWriter) kick() {
	if len(w.staged) == 0 {
		return
	}
	w.mu.Lock()
	w.queue = append(w.queue, w.staged...)
	w.wake.Signal()
	w.mu.Unlock()
	clear(w.staged)
	w.staged = w.staged[:0]
}

// requestRoll has the writer go on in a new segment, after the records that it has taken.
func (w *logWriter) requestRoll() <-chan rolled {
	done := make(chan rolled, 1)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.rolls = append(w.rolls, done)
	w.wake.Signal()
	return done
}

func (w *logWriter) close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.closed = true
	w.wake.Signal()
}

// take waits for records and takes all; none when it is closed. It calls roll for each requestRoll meanwhile.
// What it returned last is used again, and holds nothing
// while it waits.
func (w *logWriter) take(last []*raftlog.Record, roll func() (uint64, error)) []*raftlog.Record {
	clear(last)
	into := last[:0]
	w.mu.Lock()
	defer w.mu.Unlock()
	for (len(w.queue) == 0 || len(w.rolls) > 0) && !w.closed {
		if len(w.rolls) == 0 {
			w.wake.Wait()
			continue
		}
		done := w.rolls[0]
		w.rolls = w.rolls[1:]
		w.mu.Unlock()
		segment, err := roll()
		done <- rolled{segment, err}
		w.mu.Lock()
	}
	if w.closed {
		return nil
	}
	into = append(into, w.queue...)
	clear(w.queue)
	w.queue = w.queue[:0]
	return into
}

// writeLog is the goroutine that owns the log's writing half.
func (r *Replica) writeLog() {
	w := r.dir.Log.Writer()
	w.AwaitSpace = r.waitForSpace
	roll := func() (uint64, error) {
		segment, err := w.Roll()
		if err != nil && !errors.Is(err, raftlog.ErrNoSpace) && r.ctx.Err() == nil && !r.files.check() {
			r.fatal(err)
		}
		r.writer.noSpace.Store(false)
		r.writer.move()
		return segment, err
	}
	var records []*raftlog.Record
	for {
		if records = r.writer.take(records, roll); records == nil || !r.files.await(r.ctx) {
			return
		}
		began := time.Now()
		err := w.Write(records)
		for errors.Is(err, raftlog.ErrNoSpace) && r.waitForSpace() {
			err = w.Write(records)
		}
		if err == nil {
			err = w.Sync()
		}
		if err != nil {
			r.files.check()
			if r.files.await(r.ctx) { // an exit would lose the only copy of the state
				r.fatal(err)
			}
			return
		}
		if r.writer.noSpace.CompareAndSwap(true, false) {
			r.log.Info("disk space is available again; writes resume")
		}
		took := time.Since(began)
		r.writer.lastNs.Store(int64(took))
		r.writer.move()
		r.meters.LogWrite.Add(took, 1)
		if r.cfg.Observer != nil {
			r.cfg.Observer.Synced(took)
		}
		if r.dir.Log.NeedsPrepare() {
			concurrent.Notify(r.writer.spare)
		}
		r.inbox.persisted(records)
	}
}

// watermarkPause is the least time between two watermarks on a slow disk, whose syncs the log needs.
func (w *logWriter) watermarkPause() time.Duration {
	if last := time.Duration(w.lastNs.Load()); last >= slowSync {
		return min(watermarkRest*last, maxWatermarkEvery)
	}
	return 0
}

// waitForSpace pauses a writer that found the disk full, and is false when the replica stops.
func (r *Replica) waitForSpace() bool {
	if !r.writer.noSpace.Swap(true) {
		r.log.Error("the disk is full: writes are blocked until there is space, and reads continue; free space on the data directory's filesystem", "dir", r.cfg.Dir)
	}
	return concurrent.Sleep(r.ctx, noSpaceRetry)
}

// prepareLog is the goroutine that keeps a spare segment ready and the durable watermark fresh, and checks the files.
func (r *Replica) prepareLog() {
	var watermark <-chan time.Time // nil while nothing has moved
	for files, marked := concurrent.NextTick(fileCheckEvery), time.Now(); ; {
		var err error
		select {
		case <-r.writer.spare:
		case <-files:
			r.files.check()
			files = concurrent.NextTick(fileCheckEvery)
		case <-r.writer.mark:
			watermark = time.After(watermarkEvery)
		case <-watermark:
			if time.Since(marked) < r.writer.watermarkPause() {
				watermark = time.After(watermarkEvery)
				break
			}
			r.writer.moved.Store(false)
			err, marked, watermark = r.dir.Log.Watermark(), time.Now(), nil
			if errors.Is(err, raftlog.ErrNoSpace) { // the log is valid with an earlier watermark
				err = nil
				r.writer.move()
			}
		case <-r.ctx.Done():
			return
		}
		if err == nil && r.dir.Log.NeedsPrepare() { // also if a compaction left something to remove
			err = r.dir.Log.Prepare()
		}
		// Where there is no space for the next segment, the writer says so when it matters.
		if err != nil && !errors.Is(err, raftlog.ErrNoSpace) && r.ctx.Err() == nil && !r.files.check() {
			r.fatal(err)
			return
		}
	}
}
