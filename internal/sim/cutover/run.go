package cutover

import (
	"context"
	"math/rand/v2"
	"testing"
	"time"

	"gopherwood/internal/sim/bubble"
)

// Options select a run. What they leave open is drawn from the seed.
type Options struct {
	Seed uint64

	adjust func(*settings) // changes what was drawn
	script func(*operator) // runs without random faults, in place of the random actions
}

// Result is the outcome of a run.
type Result struct {
	Failure string         // the first broken promise; empty if there is none
	Trace   string         // server logs, actions and faults
	Counts  map[string]int // how often each action, outcome, fault and remedy has occurred
	Elapsed time.Duration  // virtual
}

// Run simulates one migration. It replaces crypto/rand's source, so t must not be parallel.
func Run(t *testing.T, o Options) (r Result) {
	bubble.Run(t, o.Seed, func() {
		ctx, cancel := context.WithCancel(context.Background())
		w := newWorld(ctx, o)
		w.tasks.Go(func() {
			defer w.shutDown()
			defer cancel()
			(&operator{world: w, noFaults: o.script != nil}).run(o)
		})
		w.tasks.Wait()
		r = Result{Failure: w.trace.Failure(), Trace: w.trace.String(), Counts: w.counts.kinds, Elapsed: w.trace.Elapsed()}
		time.Sleep(2 * time.Minute) // for goroutines that wait for a timeout
	})
	return r
}

// operator is the person who migrates.
type operator struct {
	*world
	noFaults bool
	settled  bool // nothing was done since settle
}

func (op *operator) run(o Options) {
	op.bootstrap(o.script == nil && op.oneIn(8))
	if o.script != nil {
		o.script(op)
		op.settle()
		return
	}
	for i := range actionsPerSeed {
		// Each action has its own random numbers, so a different schedule in one does not change the next.
		op.rng = rand.New(rand.NewPCG(o.Seed, uint64(i+1)))
		a := op.drawAction()
		op.count("action: " + a.name)
		a.do(op)
		op.settled = false
		if op.pause(time.Second); op.oneIn(3) || i == actionsPerSeed-1 {
			op.settle()
		}
	}
}

func (op *operator) drawAction() action {
	var weighted []action
	for _, a := range actionTable {
		for range a.weight {
			weighted = append(weighted, a)
		}
	}
	return bubble.Pick(op.rng, weighted)
}
