package cutover

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/vfs/vfstest"
	"gopherwood/internal/sim/bubble"
	"gopherwood/internal/sim/cutover/zkmodel"
)

// world is the machines of one run. The operator's goroutine owns it: servers are restarted, faults end and monitors
// look whenever the operator waits.
type world struct {
	*bubble.World
	settings
	ctx    context.Context // ends with the run
	ledger *ledger
	judge  *judge
	news   []*newHost
	olds   []*oldHost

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
	w := &world{World: bubble.NewWorld(o.Seed), ctx: ctx}
	w.AfterStep, w.BeforeFatal, w.MaxSegments = w.afterStep, w.traceStatus, maxSegmentsPerStep
	w.Net = bubble.NewNetwork(minLatency + bubble.UpTo(w.Rand, 2*time.Millisecond))
	if w.settings = drawSettings(w.Rand); o.adjust != nil {
		o.adjust(&w.settings)
	}
	w.original = originalMembers(w.clientPortInLine)
	w.ledger = newLedger(w.Trace)
	w.judge = &judge{world: w}
	ensemble := &zkmodel.Ensemble{
		Logf:  func(id uint64, format string, args ...any) { w.Trace.Logf(fmt.Sprint("zk", id), format, args...) },
		Failf: w.Trace.Failf, Elected: w.judge.elected, Proposed: w.judge.proposed,
	}
	for id := uint16(1); id <= servers; id++ {
		w.news = append(w.news, &newHost{id: id, disk: w.newDisk()})
		w.olds = append(w.olds, &oldHost{Host: ensemble.NewHost(uint64(id), w.Settings, w.original, w.diffLimit), id: uint64(id)})
		w.reservePorts(id)
		w.reservePorts(servers + id)
	}
	return w
}

func (w *world) newDisk() *vfstest.Mem { return vfstest.NewMem(w.Rand.Uint64()) }

// shutDown ends all processes.
func (w *world) shutDown() {
	for i := range servers {
		w.olds[i].disable()
		w.stopNew(w.news[i])
	}
}

// afterStep is World.AfterStep.
func (w *world) afterStep() {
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

// until waits for something that has to happen.
func (w *world) until(d time.Duration, holds func() bool, what string) {
	if !w.Within(d, holds) {
		w.Fatalf("timed out waiting until %s", what)
	}
}

// traceStatus adds the state of every server to the trace.
func (w *world) traceStatus() {
	for _, p := range w.processes() {
		w.Trace.Printf("status: %+v", *p.operator.Migration())
	}
	for _, h := range w.olds {
		w.Trace.Printf("ZooKeeper %d: running: %v, mode %q, members %q", h.id, h.Running(), h.Mode(), h.Members())
	}
}
