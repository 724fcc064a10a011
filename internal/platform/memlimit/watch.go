package memlimit

import (
	"cmp"
	"context"
	"io/fs"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
	"time"

	"gopherwood/internal/platform/concurrent"
)

// Plan divides a limit, in bytes. The zero value is no limit.
//
//	Data < Heap < Runtime < Limit
type Plan struct {
	Limit   int64 // the cgroup's
	Runtime int64 // for the Go runtime; the rest is for the program's code, socket buffers and the page cache
	Heap    int64 // for what is alive
	Data    int64 // for the replicated state
}

// PlanFor divides a cgroup's limit.
func PlanFor(limit int64) Plan {
	reserve := min(limit/2, reserveBytes+limit/reserveShare)
	return Plan{Limit: limit, Runtime: limit - reserve/3, Heap: limit - reserve*5/8, Data: limit - reserve}
}

// Buffer is the size for each of the few queues that grow when a disk or a follower lags; 0 without a limit.
func (p Plan) Buffer() int64 { return (p.Limit - p.Data) / bufferShare }

// Watcher follows the limit, and gives the Go runtime its part unless GOMEMLIMIT is set. Any goroutine may use it.
type Watcher struct {
	root    fs.FS
	limit   atomic.Int64
	outside atomic.Int64 // see Exclude
	runtime int64        // the limit that the runtime was given; owned by run, while that runs
	stop    func()
}

// Watch reads the limit, and follows it until Close.
func Watch() *Watcher {
	w := &Watcher{root: os.DirFS("/")}
	w.reread()
	w.stop = concurrent.Start(w.run)
	return w
}

// Plan is that of the present limit.
func (w *Watcher) Plan() Plan { return PlanFor(w.limit.Load()) }

// Exclude takes memory outside Go's heap from the runtime's part, from the next reading of the limit on.
func (w *Watcher) Exclude(bytes int64) { w.outside.Store(bytes) }

// Live is how much the last garbage collection has found alive.
func (w *Watcher) Live() int64 {
	sample := [1]metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(sample[:])
	return int64(sample[0].Value.Uint64())
}

// Close ends the watching, and lifts the runtime's limit.
func (w *Watcher) Close() {
	w.stop()
	w.set(0)
}

func (w *Watcher) run(ctx context.Context) {
	for read := time.Now(); ; {
		pause := rereadEvery
		if plan := w.Plan(); plan.Limit != 0 {
			if pause = collectEvery; w.Live() >= plan.Heap {
				runtime.GC()
			}
		}
		if !concurrent.Sleep(ctx, concurrent.UntilTick(pause)) {
			return
		}
		if pause == rereadEvery || time.Since(read) >= rereadEvery {
			w.reread()
			read = time.Now()
		}
	}
}

func (w *Watcher) reread() { w.set(lowestLimit(w.root, cgroupDirs(w.root))) }

func (w *Watcher) set(limit int64) {
	share := PlanFor(limit).Runtime
	share = max(share-w.outside.Load(), share/minRuntimeShare)
	w.limit.Store(limit)
	if w.runtime != share && os.Getenv("GOMEMLIMIT") == "" {
		w.runtime = share
		debug.SetMemoryLimit(cmp.Or(share, math.MaxInt64))
	}
}
