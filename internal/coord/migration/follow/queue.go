package follow

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/zk"
)

// jobQueue holds a link's jobs for the Raft log, in order. A separate goroutine runs them, so that the reader can
// answer ZooKeeper's pings while the ensemble is busy.
type jobQueue struct {
	mu sync.Mutex
	// guarded by mu
	jobs   []job
	bytes  int
	closed bool

	todo, room Signal
	over       atomic.Bool // no job is running, and none will
}

type job struct {
	bytes int
	do    func() error
}

var errLinkEnded = errors.New("the link was closed")

// add enqueues a job, and blocks while the queue holds too many bytes.
func (w *jobQueue) add(e Ensemble, bytes int, do func() error) error {
	for {
		w.mu.Lock()
		closed, full := w.closed, w.bytes > 0 && w.bytes+bytes > maxQueued
		if !closed && !full {
			w.jobs = append(w.jobs, job{bytes, do})
			w.bytes += bytes
		}
		w.mu.Unlock()
		switch {
		case closed:
			return errLinkEnded
		case !full:
			e.Notify(w.todo)
			return nil
		case !e.Wait(w.room, idle):
			return errLinkEnded
		}
	}
}

func (w *jobQueue) close(e Ensemble) {
	w.mu.Lock()
	w.closed, w.jobs = true, nil
	w.mu.Unlock()
	e.Notify(w.todo)
}

// take removes the first job, which is zero if there is none. ok is false when the link has ended.
func (w *jobQueue) take() (j job, ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.jobs) > 0 {
		j, w.jobs[0] = w.jobs[0], job{}
		w.jobs, w.bytes = w.jobs[1:], w.bytes-j.bytes
	}
	return j, !w.closed
}

// runQueue runs the link's jobs.
func (l *link) runQueue() {
	defer l.queue.over.Store(true)
	defer l.queue.close(l.e)
	for j, ok := l.queue.take(); ok; j, ok = l.queue.take() {
		if j.do == nil {
			if !l.e.Wait(l.queue.todo, idle) {
				return
			}
			continue
		}
		l.e.Notify(l.queue.room)
		if l.isDeposed() {
			l.fail(errDeposed)
			return
		}
		if err := j.do(); err != nil {
			l.fail(err)
			return
		}
	}
}

// isDeposed reports whether the term in which the link began has ended.
func (l *link) isDeposed() bool {
	term, leads := l.e.Leads()
	return !leads || term != l.term
}

var errDeposed = errors.New("this server is no longer the leader")

// proposeAsync enqueues a command, and does not wait for its result: a transaction that does not apply is recorded in
// the state.
func (l *link) proposeAsync(b []byte) error {
	return l.queue.add(l.e, len(b), func() error {
		if len(b) > stageBytes { // only a transaction can be that long
			return l.stageTxn(b)
		}
		return l.e.Propose(b, nil)
	})
}

// proposeAndWait proposes a command and waits until it is applied.
func (l *link) proposeAndWait(command []byte) error {
	outcome, done := make(chan error, 1), NewSignal()
	err := l.e.Propose(command, func(code zk.Code, err error) {
		if err == nil && code != zk.OK {
			err = fmt.Errorf("the ensemble failed to apply ZooKeeper's data: %v", code)
		}
		outcome <- err
		l.e.Notify(done)
	})
	if err != nil {
		return err
	}
	for len(outcome) == 0 {
		if !l.e.Wait(done, time.Second) {
			return errLinkEnded
		}
		if l.isDeposed() {
			return errDeposed
		}
	}
	return <-outcome
}
