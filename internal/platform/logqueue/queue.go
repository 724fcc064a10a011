package logqueue

import (
	"bytes"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"
)

// Queue is a bounded asynchronous writer of lines. Its methods may be called from any goroutine. A writer goroutine
// runs while there are batches. Nothing waits for it without a limit, because a blocked write cannot be canceled.
type Queue struct {
	out io.Writer

	json    atomic.Bool  // the format of the warning about dropped lines
	dropped atomic.Int64 // lines, since the start

	mu sync.Mutex
	// guarded by mu
	current     *batch   // is being written; nil: there is no writer, and no backlog
	backlog     []*batch // oldest first
	queuedBytes int      // in backlog
	loss        loss     // as of the last batch that was finished
	periodStart time.Time
	waited      time.Duration // by Write, since periodStart
}

// batch is the lines of one write to the output.
type batch struct {
	text         []byte
	droppedAfter int64         // lines that were dropped between this batch and the next
	done         chan struct{} // closed when it has been written or dropped
}

// loss is what the output lacks, and does not yet say so.
type loss struct {
	lines int64
	torn  bool // the output ends in the middle of a line
}

// UseJSON selects JSON for the warning about dropped lines.
func (q *Queue) UseJSON() { q.json.Store(true) }

// Write queues whole lines, or drops them. It never fails.
func (q *Queue) Write(p []byte) (int, error) {
	if done, budget := q.add(p); budget > 0 {
		began := time.Now()
		closesWithin(done, budget)
		q.mu.Lock()
		defer q.mu.Unlock()
		q.waited += time.Since(began)
	}
	return len(p), nil
}

// add returns how long the caller may wait for done. That is zero if the writer is behind.
func (q *Queue) add(p []byte) (done <-chan struct{}, budget time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.current != nil {
		q.appendLocked(p)
		return nil, 0
	}
	q.current = newBatch(p)
	go q.run(q.current, q.loss)
	if now := time.Now(); now.Sub(q.periodStart) >= waitPeriod {
		q.periodStart, q.waited = now, 0
	}
	return q.current.done, waitBudget - q.waited
}

func (q *Queue) appendLocked(p []byte) {
	var last *batch
	if n := len(q.backlog); n > 0 {
		last = q.backlog[n-1]
	}
	switch {
	case q.queuedBytes >= maxQueuedBytes:
		last.droppedAfter += q.drop(p)
		return
	case last != nil && last.droppedAfter == 0 && len(last.text)+len(p) <= maxBatchBytes:
		last.text = append(last.text, p...)
	default:
		q.backlog = append(q.backlog, newBatch(p))
	}
	q.queuedBytes += len(p)
}

// drop counts the lines of text as dropped, and returns their number.
func (q *Queue) drop(text []byte) int64 {
	lines := int64(bytes.Count(text, []byte{'\n'}))
	q.dropped.Add(lines)
	return lines
}

// run is the writer goroutine.
func (q *Queue) run(b *batch, l loss) {
	for ; b != nil; b = q.finish(b, l) {
		q.report(&l)
		l.lines += q.drop(q.put(b.text, &l)) + b.droppedAfter
		q.report(&l)
	}
}

// report tries to write the warning about dropped lines, if there are any.
func (q *Queue) report(l *loss) {
	if l.lines == 0 {
		return
	}
	var line bytes.Buffer
	var handler slog.Handler = slog.NewTextHandler(&line, nil)
	if q.json.Load() {
		handler = slog.NewJSONHandler(&line, nil)
	}
	slog.New(handler).Warn("log lines were dropped because the output was blocked or failing", "lines", l.lines)
	if len(q.put(line.Bytes(), l)) == 0 {
		l.lines = 0
	}
}

// put writes text at the start of a line, and returns the part that it could not write.
func (q *Queue) put(text []byte, l *loss) (rest []byte) {
	if l.torn {
		if _, err := q.out.Write([]byte{'\n'}); err != nil {
			return text
		}
	}
	n, err := q.out.Write(text)
	l.torn = err != nil && n > 0 && text[n-1] != '\n'
	return text[n:]
}

// finish returns the batch to write after b, or nil if the writer has to end.
func (q *Queue) finish(b *batch, l loss) *batch {
	q.mu.Lock()
	defer q.mu.Unlock()
	close(b.done)
	if q.current != b { // this writer has been replaced
		return nil
	}
	q.loss = l
	return q.advanceLocked()
}

func (q *Queue) advanceLocked() *batch {
	q.current = nil
	if len(q.backlog) > 0 {
		q.current, q.backlog[0] = q.backlog[0], nil
		q.backlog = q.backlog[1:]
		q.queuedBytes -= len(q.current.text)
	}
	return q.current
}

// replaceWriter continues with the backlog without waiting for the write in progress.
func (q *Queue) replaceWriter() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if b := q.advanceLocked(); b != nil {
		go q.run(b, q.loss)
	}
}

// flush waits until the queue is empty. If the output is blocked or too slow, it drops the backlog instead.
func (q *Queue) flush() {
	for began := time.Now(); time.Since(began) < flushTimeout; {
		q.mu.Lock()
		b := q.current
		q.mu.Unlock()
		if b == nil {
			return
		}
		if !closesWithin(b.done, stallTimeout) {
			q.dropBacklog()
			return
		}
	}
	if warning := q.dropBacklog(); warning != nil {
		closesWithin(warning.done, stallTimeout)
	}
}

// dropBacklog replaces the backlog with a batch that only reports it. It returns nil if the queue is empty.
func (q *Queue) dropBacklog() *batch {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.current == nil {
		return nil
	}
	warning := newBatch(nil)
	for _, b := range q.backlog {
		warning.droppedAfter += q.drop(b.text) + b.droppedAfter
		close(b.done)
	}
	q.backlog, q.queuedBytes = []*batch{warning}, 0
	return warning
}

func newBatch(text []byte) *batch { return &batch{text: bytes.Clone(text), done: make(chan struct{})} }

func closesWithin(done <-chan struct{}, limit time.Duration) bool {
	select {
	case <-done:
		return true
	case <-time.After(limit):
		return false
	}
}
