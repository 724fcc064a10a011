package follow

import (
	"errors"
	"fmt"
	"sync"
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
	busy   bool // a job was taken and is not done

	todo, room Signal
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

// isOver reports whether the queue is closed and no job is running.
func (w *jobQueue) isOver() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.closed && !w.busy
}

// next waits for a job; ok is false when the link has ended.
func (w *jobQueue) next(e Ensemble) (j job, ok bool) {
	for {
		w.mu.Lock()
		w.busy = false
		if w.closed {
			w.mu.Unlock()
			return j, false
		}
		if len(w.jobs) > 0 {
			j = w.jobs[0]
			if w.jobs = w.jobs[1:]; len(w.jobs) == 0 {
				w.jobs = nil
			}
			w.bytes -= j.bytes
			w.busy = true
			w.mu.Unlock()
			e.Notify(w.room)
			return j, true
		}
		w.mu.Unlock()
		if !e.Wait(w.todo, idle) {
			return j, false
		}
	}
}

// end records that the queue's goroutine has exited.
func (w *jobQueue) end() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.closed, w.busy, w.jobs = true, false, nil
}

// runQueue runs the link's jobs.
func (l *link) runQueue() {
	defer l.queue.end()
	for {
		j, ok := l.queue.next(l.e)
		if !ok {
			return
		}
		if term, leads := l.e.Leads(); !leads || term != l.term {
			l.fail(errDeposed)
			return
		}
		if err := j.do(); err != nil {
			l.fail(err)
			return
		}
	}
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
		if term, leads := l.e.Leads(); !leads || term != l.term {
			return errDeposed
		}
	}
	return <-outcome
}
