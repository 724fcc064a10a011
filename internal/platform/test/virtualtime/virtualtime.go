// Package virtualtime runs a test in a testing/synctest bubble in a way that is safe under the race detector.
//
// In Go 1.26 all timers of a bubble share one race detector context, and a timer that is already due runs on the goroutine
// that sets or reads it. When two goroutines do that at once, they corrupt the context and the process crashes with
// SIGSEGV or "ThreadSanitizer: CHECK failed". With one CPU they cannot overlap, and the detector still reports
// unsynchronized accesses.
package virtualtime

import (
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
)

// Test is synctest.Test. Under the race detector, the process uses one CPU until all concurrent calls have returned.
func Test(t *testing.T, test func(*testing.T)) {
	t.Helper()
	if raceEnabled {
		oneCPU.acquire()
		defer oneCPU.release()
	}
	synctest.Test(t, test)
}

var oneCPU cpuLimit

// cpuLimit keeps GOMAXPROCS at 1 while it has a holder. Parallel tests acquire and release it in any order.
type cpuLimit struct {
	mu       sync.Mutex
	holders  int
	previous int // GOMAXPROCS before the first holder
}

func (l *cpuLimit) acquire() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.holders++; l.holders == 1 {
		l.previous = runtime.GOMAXPROCS(1)
	}
}

func (l *cpuLimit) release() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.holders--; l.holders == 0 {
		runtime.GOMAXPROCS(l.previous)
	}
}
