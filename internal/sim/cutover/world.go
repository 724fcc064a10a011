package cutover

import (
	"context"
	"fmt"
	"math/rand/v2"
	"runtime"
	"sync"
	"testing/synctest"
	"time"

	"gopherwood/internal/member"
	"gopherwood/internal/sim/bubble"
	"gopherwood/internal/sim/cutover/zkmodel"
	"gopherwood/internal/vfs"
)

// world is the machines of one run. The operator's goroutine owns it: servers are restarted, faults end and monitors
// look whenever the operator waits.
type world struct {
	settings
	ctx    context.Context // ends with the run
	rng    *rand.Rand      // the operator's choices
	trace  *bubble.Trace
	net    *bubble.Network
	ledger *ledger
	judge  *judge
	news   []*newHost
	olds   []*oldHost
	tasks  sync.WaitGroup
	counts *counts

	original  member.Lines // of the old servers
	firewall  firewall
	slow      bool      // a slowness is in progress
	disturbed time.Time // when a new server last stopped
	explained time.Time // when the status last explained why writes fail, or had no need to
}

// settings are what a seed draws once.
type settings struct {
	zkmodel.Settings
	diffLimit        int  // how far a learner may be behind and still get a DIFF
	clientPortInLine bool // else the old servers have clientPort=
}

func drawSettings(rng *rand.Rand) settings {
	return settings{
		Settings:         zkmodel.Settings{Version: bubble.Pick(rng, []string{"3.8.0", "3.9.5"}), ReconfigEnabled: rng.IntN(5) > 0, SyncEnabled: rng.IntN(4) > 0},
		diffLimit:        bubble.Pick(rng, []int{2, 20, 500}),
		clientPortInLine: rng.IntN(2) == 0,
	}
}

func newWorld(ctx context.Context, o Options) *world {
	w := &world{ctx: ctx, rng: rand.New(rand.NewPCG(o.Seed, 0)), trace: bubble.NewTrace(), counts: &counts{kinds: map[string]int{}}}
	w.net = bubble.NewNetwork(minLatency + bubble.UpTo(w.rng, 2*time.Millisecond))
	if w.settings = drawSettings(w.rng); o.adjust != nil {
		o.adjust(&w.settings)
	}
	w.original = originalMembers(w.clientPortInLine)
	w.ledger = newLedger(w.trace)
	w.judge = &judge{world: w}
	ensemble := &zkmodel.Ensemble{
		Logf:  func(id uint64, format string, args ...any) { w.trace.Logf(fmt.Sprint("zk", id), format, args...) },
		Failf: w.trace.Failf, Elected: w.judge.elected, Proposed: w.judge.proposed,
	}
	for id := uint16(1); id <= servers; id++ {
		w.news = append(w.news, &newHost{id: id, disk: w.newDisk()})
		w.olds = append(w.olds, &oldHost{Host: ensemble.NewHost(uint64(id), w.Settings, w.original, w.diffLimit), id: uint64(id)})
		w.reservePorts(id)
		w.reservePorts(servers + id)
	}
	return w
}

func (w *world) newDisk() *vfs.Mem { return vfs.NewMem(w.rng.Uint64()) }

// shutDown ends all processes.
func (w *world) shutDown() {
	for i := range servers {
		w.olds[i].disable()
		w.stopNew(w.news[i])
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
	for i := range servers {
		w.superviseNew(w.news[i])
		w.superviseOld(w.olds[i])
	}
	w.expireFirewall()
	w.observe()
	w.judge.watchFence()
	w.watchRivalData()
	w.watchHealth()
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

// until waits for something that has to happen.
func (w *world) until(d time.Duration, holds func() bool, what string) {
	if !w.within(d, holds) {
		w.fatalf("timed out waiting until %s", what)
	}
}

// fatalf ends the run with a failure, after adding the state of every server to the trace.
func (w *world) fatalf(format string, args ...any) {
	for _, p := range w.processes() {
		w.trace.Printf("status: %+v", *p.operator.Migration())
	}
	for _, h := range w.olds {
		w.trace.Printf("ZooKeeper %d: running: %v, mode %q, members %q", h.id, h.Running(), h.Mode(), h.Members())
	}
	w.trace.Failf(format, args...)
	runtime.Goexit()
}

func (w *world) must(err error, what string) {
	if err != nil {
		w.fatalf("%s: %v", what, err)
	}
}

func (w *world) oneIn(n int) bool { return w.rng.IntN(n) == 0 }

// counts is Result.Counts.
type counts struct {
	mu    sync.Mutex
	kinds map[string]int
}

// count records that something has occurred, for the trace and for Result.Counts. Any goroutine may call it.
func (w *world) count(kind string, details ...any) {
	w.trace.Printf("%s %s", kind, fmt.Sprint(details...))
	w.counts.mu.Lock()
	defer w.counts.mu.Unlock()
	w.counts.kinds[kind]++
}
