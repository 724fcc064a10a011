package governor

import (
	"context"
	"os"
	"runtime"
	"syscall"
	"time"

	"gopherwood/internal/platform/concurrent"
)

// Go's scheduler wakes a second thread whenever a goroutine becomes ready and a processor idles; it looks for work,
// finds that the first has done it, and sleeps again. A coordination server that is not busy passes one request from
// goroutine to goroutine, so it does that several times a request: with one processor a client alone got its writes
// answered in 109 µs, with two in 125, and three servers on one machine took a tenth less processor time. Hence this
// governor: while less than half of one processor is used, one is enough.
//
// The environment variable GOMAXPROCS, if it is set, switches it off.
const (
	// procsLook is how often the governor looks: a load that comes suddenly has one processor for no longer.
	procsLook = 50 * time.Millisecond
	// procsCalm and procsBusy are shares of one processor: below the first for long enough, one is enough; above the
	// second, it is not.
	procsCalm = 0.5
	procsBusy = 0.75
	// procsCalmLooks is how many looks in a row must be calm. It doubles each time that one processor turned out too
	// few within procsSoonLooks, up to procsMostLooks: every change stops the world for some tens of microseconds.
	procsCalmLooks = 20
	procsSoonLooks = 200
	procsMostLooks = 1200
	// After a look that found less than procsIdle of one processor used, the next waits for procsParkCPU of CPU time.
	procsIdle    = 0.02
	procsParkCPU = 10 * time.Millisecond
)

// procsGovernor decides between one processor and all. It belongs to the goroutine of govern.
type procsGovernor struct {
	narrow    bool
	calm      int // looks in a row that were calm
	needed    int // calm looks before narrow
	sinceLast int // looks since it became narrow
}

// look takes the share of one processor that was used since the last look, and says whether to change.
func (g *procsGovernor) look(used float64) (change bool) {
	g.sinceLast++
	if g.narrow {
		if used < procsBusy {
			return false
		}
		if g.sinceLast < procsSoonLooks {
			g.needed = min(2*g.needed, procsMostLooks)
		} else {
			g.needed = procsCalmLooks
		}
		g.narrow, g.calm = false, 0
		return true
	}
	if used >= procsCalm {
		g.calm = 0
		return false
	}
	if g.calm++; g.calm < g.needed {
		return false
	}
	g.narrow, g.sinceLast = true, 0
	return true
}

// StartProcs runs the governor until stop is called, which gives the runtime all processors again.
func StartProcs() (stop func()) {
	if os.Getenv("GOMAXPROCS") != "" || runtime.GOMAXPROCS(0) == 1 {
		return func() {}
	}
	return concurrent.Start(govern)
}

func govern(ctx context.Context) {
	defer runtime.SetDefaultGOMAXPROCS()
	g := procsGovernor{needed: procsCalmLooks}
	for {
		at, used := time.Now(), processorTime()
		if !concurrent.Sleep(ctx, procsLook) {
			return
		}
		load := float64(processorTime()-used) / float64(max(1, time.Since(at)))
		switch changed := g.look(load); {
		case changed && g.narrow:
			runtime.GOMAXPROCS(1)
		case changed:
			runtime.SetDefaultGOMAXPROCS()
		case g.narrow && load < procsIdle:
			park(ctx)
			g.sinceLast += int(time.Since(at) / procsLook)
		}
	}
}

// processorTime is what this process has used so far; it does not fail for oneself.
func processorTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
