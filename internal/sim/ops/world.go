package ops

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"sync"
	"testing/synctest"
	"time"

	"gopherwood/internal/sim/bubble"
)

// world is the machines of one run. One goroutine, the operator's, owns it: faults begin and end, and servers are
// restarted, whenever the operator waits.
type world struct {
	settings
	rng    *rand.Rand // the operator's choices
	trace  *bubble.Trace
	ledger *ledger
	net    *bubble.Network
	hosts  [maxHosts + 1]*host // by server ID
	faults injector
	tasks  sync.WaitGroup
	counts map[string]int // Result.Counts

	terminal  *bubble.Endpoint // the sockets of the operator's commands
	archivers []*archiver      // of the current action
	tempDirs  []string

	monitor func() // an action's check after each step; nil: none
}

// settings are the same for all servers.
type settings struct {
	diskLatency   time.Duration
	snapshotBytes int64
	retain        int
	manual        bool // reconfigEnabled: the members do not follow edited files
}

func newWorld(seed uint64) *world {
	w := &world{rng: rand.New(rand.NewPCG(seed, 0)), trace: bubble.NewTrace(), counts: map[string]int{}}
	w.ledger = newLedger(w.trace)
	w.net = bubble.NewNetwork(minLatency + bubble.UpTo(w.rng, 3*time.Millisecond))
	w.terminal = w.net.Endpoint(bubble.ClientHost, nil)
	w.settings = settings{
		diskLatency:   bubble.UpTo(w.rng, 8*time.Millisecond),
		snapshotBytes: bubble.Pick(w.rng, []int64{256 << 10, 1 << 20, 64 << 20}),
		retain:        3 + w.rng.IntN(2),
	}
	w.faults.world = w
	for id := uint16(1); id <= maxHosts; id++ {
		w.hosts[id] = &host{id: id, disk: w.newDisk()}
	}
	return w
}

// stopExtras stops what an action has run beside the ensemble: archivers and clones.
func (w *world) stopExtras() {
	for _, a := range w.archivers {
		a.stop()
	}
	w.archivers = nil
	for _, h := range w.hosts[1:] {
		if h.hidden {
			w.setDisk(h.id, w.newDisk())
		}
	}
}

// close ends all goroutines but the clients'.
func (w *world) close() {
	w.stopExtras()
	w.terminal.Close()
	for _, h := range w.hosts[1:] {
		w.kill(h)
	}
	for _, dir := range w.tempDirs {
		_ = os.RemoveAll(dir) // it is only litter
	}
}

// step lets stepEvery pass.
func (w *world) step() {
	time.Sleep(stepEvery)
	w.tend()
}

// tend does what is due after each step.
func (w *world) tend() {
	synctest.Wait()
	if w.trace.Failure() != "" {
		runtime.Goexit()
	}
	if sent := w.net.Expire(); sent > maxSegmentsPerStep {
		w.fatalf("message storm: %d segments in one step", sent)
	}
	for _, h := range w.hosts[1:] {
		w.supervise(h)
	}
	w.faults.step()
	if w.monitor != nil {
		w.monitor()
	}
}

func (w *world) wait(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		w.step()
	}
}

// pause waits for a random time, which does not end on a tick.
func (w *world) pause(limit time.Duration) {
	w.wait(bubble.UpTo(w.rng, limit))
	time.Sleep(bubble.UpTo(w.rng, stepEvery))
}

// within reports whether holds becomes true in time.
func (w *world) within(d time.Duration, holds func() bool) bool {
	for end := time.Now().Add(d); !holds(); w.step() {
		if time.Now().After(end) {
			return false
		}
	}
	return true
}

// until waits for something that has to happen, at the latest once the background faults are suspended.
func (w *world) until(holds func() bool, format string, args ...any) {
	if w.within(faultBudget, holds) {
		return
	}
	defer w.faults.limit(noFaults)()
	if !w.within(convergeWithin, holds) {
		w.fatalf("timed out waiting until "+format, args...)
	}
}

// call runs a blocking command while the world goes on, and returns the moment that it does.
func (w *world) call(command func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), commandTimeout)
	defer cancel()
	done := make(chan error, 1)
	w.tasks.Go(func() { done <- command(ctx) })
	for end := time.Now().Add(convergeWithin); time.Now().Before(end); w.tend() {
		select {
		case err := <-done:
			return err
		case <-time.After(stepEvery):
		}
	}
	w.fatalf("a command ignores its deadline")
	return nil
}

// fatalf ends the run with a failure, after adding the state of every server to the trace.
func (w *world) fatalf(format string, args ...any) {
	for _, h := range w.hosts[1:] {
		if s := h.status(); s != nil {
			w.trace.Printf("status: %+v", *s)
		}
	}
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
	w.counts[kind]++
	w.trace.Printf("%s %s", kind, fmt.Sprint(details...))
}

func (w *world) oneIn(n int) bool { return w.rng.IntN(n) == 0 }

func (w *world) shuffled(ids []uint16) []uint16 {
	ids = slices.Clone(ids)
	w.rng.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
	return ids
}
