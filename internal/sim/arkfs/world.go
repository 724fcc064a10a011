package arkfs

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"gopherwood/internal/platform/vfs/vfstest"
	"gopherwood/internal/sim/bubble"
)

// world is the machines of one run. One goroutine, the operator's, owns it: faults begin and end, and servers are
// restarted, whenever the operator waits.
type world struct {
	*bubble.World
	settings
	ctx     context.Context // ends with the run
	model   *model
	hosts   []*host
	faults  injector
	watcher watcher
	auditor auditor
}

// settings are the same for all servers.
type settings struct {
	chunkBytes                 int
	chainsPerDisk              int
	diskLatency                time.Duration // at most
	servers, disksEach, copies int           // at bootstrap
	racks                      int           // labels; 0: servers have none
	keepRemoved, trash         time.Duration
	unequal                    bool // capacities
	databases                  databaseSettings
}

// newWorld draws a cluster. first is the run's first operation, or nil if it has none.
func newWorld(ctx context.Context, seed uint64, first *operation) *world {
	w := &world{World: bubble.NewWorld(seed), ctx: ctx, model: newModel()}
	w.AfterStep = w.afterStep
	w.faults = injector{world: w, rng: w.NewRand()}
	w.watcher = watcher{world: w, seen: map[string]bool{}, disturbed: map[uint16]time.Time{}}
	w.auditor.world = w
	w.Net = bubble.NewNetwork(minLatency + bubble.UpTo(w.Rand, 3*time.Millisecond))
	w.settings = settings{
		// The store logs chunks of up to 16 KiB. Over 64 KiB they have several checksums, and their own connections.
		chunkBytes:    bubble.Pick(w.Rand, []int{4 << 10, 8 << 10, 24 << 10, 24 << 10, 80 << 10}),
		chainsPerDisk: 2 + w.Rand.IntN(2),
		databases:     drawDatabaseSettings(rand.New(rand.NewPCG(w.Rand.Uint64(), 0))),
		keepRemoved:   keepRemoved,
		trash:         []time.Duration{-1, shortTrash, shortTrash}[seed%3],
		diskLatency:   bubble.UpTo(w.Rand, 8*time.Millisecond),
	}
	w.servers, w.disksEach, w.copies = metadataServers+w.Rand.IntN(maxServers-metadataServers+1), 1+w.Rand.IntN(maxDisks), replicas
	if first != nil {
		w.chainsPerDisk, w.unequal = 2+w.Rand.IntN(3), w.OneIn(2)
		if w.OneIn(2) {
			w.racks = 2 + w.Rand.IntN(maxRacks-1)
		}
		if first.cluster != nil {
			first.cluster(w)
		}
	}
	w.Trace.Printf("%+v, network latency %v", w.settings, w.Net.Latency())
	for range w.servers {
		w.addHost(w.disksEach)
	}
	return w
}

// emptyDisk returns new contents for a disk.
func (w *world) emptyDisk(d *disk) *vfstest.Mem {
	mem := vfstest.NewMem(w.Rand.Uint64())
	mem.SetDirect(w.OneIn(2))
	mem.SetCapacity(d.capacity)
	return mem
}

// afterStep is World.AfterStep.
func (w *world) afterStep() {
	for _, h := range w.hosts {
		w.supervise(h)
	}
	w.faults.step()
	w.auditor.step()
}

// until waits for something that has to happen: for try to succeed.
func (w *world) until(what string, try func() error) {
	for end := time.Now().Add(convergeWithin); ; w.Wait(2 * bubble.StepEvery) {
		err := try()
		if err == nil {
			return
		}
		if time.Now().After(end) {
			w.Fatalf("timed out waiting until %s: %v", what, err)
		}
	}
}

func shuffled[T any](rng *rand.Rand, all []T) []T {
	all = slices.Clone(all)
	rng.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all
}
