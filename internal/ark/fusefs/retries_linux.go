package fusefs

import (
	"sync"
	"time"
)

// retries are the threads that have just got ESTALE. The kernel resolves their paths again, but only once: a second
// ESTALE would reach the program.
type retries struct {
	mu      sync.Mutex
	threads map[uint32]retry
}

type retry struct {
	at    time.Time // of its last request
	stage stage
}

type stage uint8

const (
	noRetry   stage = iota
	resolving       // an open may follow
	notFound        // only a create may follow
)

// expect notes that a thread has got ESTALE.
func (r *retries) expect(pid uint32) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.threads == nil || len(r.threads) >= maxRetrying {
		r.threads = make(map[uint32]retry)
	}
	r.threads[pid] = retry{time.Now(), resolving}
}

// expects reports whether a thread may be retrying.
func (r *retries) expects(pid uint32) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return pid == 0 || time.Since(r.threads[pid].at) < retryWindow
}

// note records the result of a thread's request that arrived at the given time, however long it has taken. It returns
// the thread's previous stage.
func (r *retries) note(pid uint32, came time.Time, next stage) stage {
	r.mu.Lock()
	defer r.mu.Unlock()
	was := r.threads[pid]
	if came.Sub(was.at) >= retryWindow {
		was.stage = noRetry
	}
	if was.stage == resolving && next != noRetry {
		r.threads[pid] = retry{time.Now(), next}
	} else {
		delete(r.threads, pid)
	}
	return was.stage
}
