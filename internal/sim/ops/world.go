package ops

import (
	"context"
	"os"
	"slices"
	"time"

	"gopherwood/internal/sim/bubble"
)

// world is the machines of one run. One goroutine, the operator's, owns it: faults begin and end, and servers are
// restarted, whenever the operator waits.
type world struct {
	*bubble.World
	settings
	ledger *ledger
	hosts  [maxHosts + 1]*host // by server ID
	faults injector

	terminal  *bubble.Endpoint // the sockets of the operator's commands
	archivers []*archiver      // of the current action
	copies    []*host          // likewise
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
	w := &world{World: bubble.NewWorld(seed)}
	w.AfterStep, w.BeforeFatal, w.MaxSegments = w.afterStep, w.traceStatus, maxSegmentsPerStep
	w.ledger = newLedger(w.Trace)
	w.Net = bubble.NewNetwork(minLatency + bubble.UpTo(w.Rand, 3*time.Millisecond))
	w.terminal = w.Net.Endpoint(bubble.ClientHost, nil)
	w.settings = settings{
		diskLatency:   bubble.UpTo(w.Rand, 8*time.Millisecond),
		snapshotBytes: bubble.Pick(w.Rand, []int64{256 << 10, 1 << 20, 64 << 20}),
		retain:        3 + w.Rand.IntN(2),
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
	for _, h := range w.copies {
		w.kill(h)
	}
	w.archivers, w.copies = nil, nil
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

// afterStep is World.AfterStep.
func (w *world) afterStep() {
	for _, h := range slices.Concat(w.hosts[1:], w.copies) {
		w.supervise(h)
	}
	w.faults.step()
	if w.monitor != nil {
		w.monitor()
	}
}

// until waits for something that has to happen, at the latest once the background faults are suspended.
func (w *world) until(holds func() bool, format string, args ...any) {
	if w.Within(faultBudget, holds) {
		return
	}
	defer w.faults.limit(noFaults)()
	if !w.Within(convergeWithin, holds) {
		w.Fatalf("timed out waiting until "+format, args...)
	}
}

// call runs a blocking command while the world goes on, and returns the moment that it does.
func (w *world) call(command func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), commandTimeout)
	defer cancel()
	done := make(chan error, 1)
	w.Tasks.Go(func() { done <- command(ctx) })
	for end := time.Now().Add(convergeWithin); time.Now().Before(end); w.FinishStep() {
		select {
		case err := <-done:
			return err
		case <-time.After(stepEvery):
		}
	}
	w.Fatalf("a command ignores its deadline")
	return nil
}

// traceStatus adds the state of every server to the trace.
func (w *world) traceStatus() {
	for _, h := range w.hosts[1:] {
		if s := h.status(); s != nil {
			w.Trace.Printf("status: %+v", *s)
		}
	}
}

func (w *world) shuffled(ids []uint16) []uint16 {
	ids = slices.Clone(ids)
	w.Rand.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
	return ids
}
