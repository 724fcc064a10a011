package arkfs

import (
	"context"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"testing/synctest"
	"time"

	"gopherwood/internal/sim/bubble"
	"gopherwood/internal/vfs"
)

// world is the machines of one run. One goroutine, the operator's, owns it: faults begin and end, and servers are
// restarted, whenever the operator waits.
type world struct {
	settings
	ctx     context.Context // ends with the run
	rng     *rand.Rand      // the operator's choices
	trace   *bubble.Trace
	net     *bubble.Network
	model   *model
	hosts   []*host
	faults  injector
	counts  counters
	watcher watcher
	auditor auditor
	tasks   sync.WaitGroup
}

// settings are the same for all servers.
type settings struct {
	chunkBytes                 int
	chainsPerDisk              int
	snapshotBytes              int64
	diskLatency                time.Duration // at most
	servers, disksEach, copies int           // at bootstrap
	racks                      int           // labels; 0: servers have none
	keepRemoved                time.Duration
	unequal                    bool // capacities
}

// counters are Result.Counts. Any goroutine may add to them.
type counters struct {
	mu     sync.Mutex
	byKind map[string]int
}

func (c *counters) add(kind string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.byKind[kind]++
}

// newWorld draws a cluster. first is the run's first operation, or nil if it has none.
func newWorld(ctx context.Context, seed uint64, first *operation) *world {
	w := &world{ctx: ctx, rng: rand.New(rand.NewPCG(seed, 0)), trace: bubble.NewTrace(), model: newModel()}
	w.counts.byKind = map[string]int{}
	w.faults = injector{world: w, rng: w.newRand()}
	w.watcher = watcher{world: w, seen: map[string]bool{}, disturbed: map[uint16]time.Time{}}
	w.auditor.world = w
	w.net = bubble.NewNetwork(minLatency + bubble.UpTo(w.rng, 3*time.Millisecond))
	w.settings = settings{
		// The store logs chunks of up to 16 KiB. Over 64 KiB they have several checksums, and their own connections.
		chunkBytes:    bubble.Pick(w.rng, []int{4 << 10, 8 << 10, 24 << 10, 24 << 10, 80 << 10}),
		chainsPerDisk: 2 + w.rng.IntN(2),
		snapshotBytes: bubble.Pick(w.rng, []int64{1 << 20, 64 << 20}),
		keepRemoved:   keepRemoved,
		diskLatency:   bubble.UpTo(w.rng, 8*time.Millisecond),
	}
	w.servers, w.disksEach, w.copies = metadataServers+w.rng.IntN(maxServers-metadataServers+1), 1+w.rng.IntN(maxDisks), replicas
	if first != nil {
		w.chainsPerDisk, w.unequal = 2+w.rng.IntN(3), w.oneIn(2)
		if w.oneIn(2) {
			w.racks = 2 + w.rng.IntN(maxRacks-1)
		}
		if first.cluster != nil {
			first.cluster(w)
		}
	}
	w.trace.Printf("%+v, network latency %v", w.settings, w.net.Latency())
	for range w.servers {
		w.addHost(w.disksEach)
	}
	return w
}

// emptyDisk returns new contents for a disk.
func (w *world) emptyDisk(d *disk) *vfs.Mem {
	mem := vfs.NewMem(w.rng.Uint64())
	mem.SetDirect(w.oneIn(2))
	mem.SetCapacity(d.capacity)
	return mem
}

// wait lets at least d pass.
func (w *world) wait(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		time.Sleep(bubble.StepEvery)
		synctest.Wait()
		if w.trace.Failure() != "" {
			runtime.Goexit()
		}
		w.net.Expire()
		for _, h := range w.hosts {
			w.supervise(h)
		}
		w.faults.step()
		w.auditor.step()
	}
}

// pause waits for a random time, which does not end on a tick.
func (w *world) pause() {
	w.wait(bubble.UpTo(w.rng, maxPause))
	time.Sleep(bubble.UpTo(w.rng, bubble.StepEvery))
}

// until waits for something that has to happen: for try to succeed.
func (w *world) until(what string, try func() error) {
	for end := time.Now().Add(convergeWithin); ; w.wait(2 * bubble.StepEvery) {
		err := try()
		if err == nil {
			return
		}
		if time.Now().After(end) {
			w.fatalf("timed out waiting until %s: %v", what, err)
		}
	}
}

// fatalf ends the run with a failure, and the calling goroutine.
func (w *world) fatalf(format string, args ...any) {
	w.trace.Failf(format, args...)
	runtime.Goexit()
}

func (w *world) must(err error, what string) {
	if err != nil {
		w.fatalf("%s: %v", what, err)
	}
}

// count records that something has occurred, for the trace and for Result.Counts.
func (w *world) count(kind string, details ...any) {
	w.counts.add(kind)
	w.trace.Printf("%s %s", kind, fmt.Sprint(details...))
}

func (w *world) newRand() *rand.Rand { return rand.New(rand.NewPCG(w.rng.Uint64(), 0)) }

func (w *world) oneIn(n int) bool { return w.rng.IntN(n) == 0 }

func shuffled[T any](rng *rand.Rand, all []T) []T {
	all = slices.Clone(all)
	rng.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all
}
