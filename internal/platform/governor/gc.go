package governor

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
	"time"
)

// The garbage collector's default lets a heap grow to twice what is alive. Nearly all of a large heap here is the tree,
// whose pages hold no pointers: collecting costs next to nothing however large it is, while headroom in proportion to
// it would cost hundreds of megabytes. So after each collection the governor sets the collector's percentage such that
// the headroom is a tenth of what is alive, at least 16 MiB: a million znodes of 100 B take some 270 MiB resident, not
// 500.
//
// Large values make garbage so fast that there would be dozens of collections per second. So the headroom is also what
// the process allocates in gcInterval, up to gcBurstHeadroom.
//
// A server of the file system has little alive and lets go of 4 MiB at a time: with headroom for some dozens of those
// it writes a quarter more.
//
// The environment variable GOGC, if it is set, switches the governor off.
const (
	MinHeadroom  = 16 << 20
	ArkHeadroom  = 256 << 20
	gcShare      = 10 // headroom is a gcShare-th of the live heap
	gcMaxPercent = 800

	gcInterval      = 250 * time.Millisecond
	gcBurstHeadroom = 64 << 20
)

// The metrics of what the last collection found alive, and of all that was ever allocated.
const liveHeap, allocations = "/gc/heap/live:bytes", "/gc/heap/allocs:bytes"

// burstHeadroom is the headroom for a process that has allocated so many bytes in that time.
func burstHeadroom(bytes uint64, in time.Duration) uint64 {
	return uint64(min(float64(bytes)*gcInterval.Seconds()/max(in, time.Millisecond).Seconds(), gcBurstHeadroom))
}

// gcPercent is the collector's percentage for so many bytes alive, and at least so much headroom.
func gcPercent(live, least uint64) int {
	headroom := max(least, live/gcShare)
	return int(min(gcMaxPercent, max(1, headroom*100/max(1, live))))
}

// governor adjusts the collector after each collection. It has no goroutine: an object that nobody keeps is found dead
// by every collection, and the runtime then calls adjust, which leaves the next one.
type governor struct {
	least   uint64 // headroom
	stopped atomic.Bool

	// Only adjust uses these.
	percent   int // as last set
	allocated uint64
	at        time.Time // of the last collection
}

// StartGC begins; nil if the operator has decided otherwise.
func StartGC(least uint64) *governor {
	if os.Getenv("GOGC") != "" {
		return nil
	}
	g := &governor{least: least, percent: gcPercent(0, least)}
	debug.SetGCPercent(g.percent)
	g.arm()
	return g
}

func (g *governor) arm() {
	canary := new([16]byte)
	runtime.AddCleanup(canary, (*governor).adjust, g)
}

func (g *governor) adjust() {
	if g.stopped.Load() {
		return
	}
	sample := []metrics.Sample{{Name: liveHeap}, {Name: allocations}}
	metrics.Read(sample)
	live, allocated := sample[0].Value.Uint64(), sample[1].Value.Uint64()
	least := max(g.least, burstHeadroom(allocated-g.allocated, time.Since(g.at)))
	g.allocated, g.at = allocated, time.Now()
	// Setting it stops the world for a moment: small steps are not worth that.
	if p := gcPercent(live, least); p*10 < g.percent*9 || p*9 > g.percent*10 {
		g.percent = p
		debug.SetGCPercent(p)
	}
	g.arm()
}

// Stop ends it and gives the collector its default back.
func (g *governor) Stop() {
	if g != nil {
		g.stopped.Store(true)
		debug.SetGCPercent(100)
	}
}
