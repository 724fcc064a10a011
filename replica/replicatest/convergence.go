package replicatest

import (
	"bytes"
	"io"
	"math/rand/v2"
	"sync"
	"testing"

	"gopherwood/internal/engine/node"
	"gopherwood/internal/sim/engine"
	"gopherwood/replica"
)

// oneSim: the simulator replaces crypto/rand.Reader, so that one simulation runs at a time.
var oneSim sync.Mutex

// convergence runs simulations.
func convergence(t *testing.T, k *Kit) error {
	oneSim.Lock()
	defer oneSim.Unlock()
	var instances []replica.StateMachine // of the present simulation
	var term uint64                      // the highest that has been applied in it
	own := &engine.Own{
		New: func() node.StateMachine {
			sm, err := k.fresh()
			if err != nil {
				panic(err) // the simulation's violation
			}
			instances = append(instances, sm)
			return k.adapt(sm, &term)
		},
		Command: func(r *rand.Rand) []byte { return k.command(r, term) },
		Result:  func(result any) uint64 { return uint64(printOf(result)) },
	}
	var sum engine.Stats
	for seed := k.Seed; seed < k.Seed+uint64(k.Seeds); seed++ {
		r := engine.Run(engine.Options{Seed: seed, Own: own})
		for _, sm := range instances {
			release(sm)
		}
		instances, term = nil, 0
		if r.Violation != "" {
			return k.failure("does not converge: seed %d: %s\n%s", seed, r.Violation, r)
		}
		sum.Add(&r.Stats)
	}
	t.Logf("%d seeds: %s", k.Seeds, &sum)
	return nil
}

// adapter is a state machine as the simulator knows one.
type adapter struct {
	sm   replica.StateMachine
	term *uint64 // is raised to that of each command
}

func (a adapter) Apply(c node.Command) any {
	*a.term = max(*a.term, c.Term)
	return a.sm.Apply(replica.Command{Index: c.Index, Term: c.Term, TimeMs: c.TimeMs, ClockMs: c.ClockMs, Origin: uint64(c.Origin), Data: c.Data})
}

func (a adapter) View() (node.View, error) { return a.sm.View() }

func (a adapter) Restore(r io.Reader) error { return a.sm.Restore(r) }

func (a adapter) BeginBatch() {
	if b, ok := a.sm.(replica.Batcher); ok {
		b.BeginBatch()
	}
}

func (a adapter) EndBatch() {
	if b, ok := a.sm.(replica.Batcher); ok {
		b.EndBatch()
	}
}

// durableAdapter lets the simulator treat a Durable machine as one in memory.
type durableAdapter struct {
	adapter
	k     *Kit
	marks uint64
}

func (a *durableAdapter) Apply(c node.Command) any {
	result := a.adapter.Apply(c) // the simulator makes a batch of each command
	a.marks++
	if err := a.k.commit(a.sm, a.marks); err != nil {
		panic(err) // the simulation's violation
	}
	return result
}

// View is written at once: the simulation has one goroutine, and a Commit may wait for a view to be closed.
func (a *durableAdapter) View() (node.View, error) {
	b, err := a.k.write(a.sm)
	return writtenView{bytes.NewReader(b)}, err
}

func (a *durableAdapter) Restore(r io.Reader) error {
	a.marks++
	return a.k.install(a.sm, r, a.marks)
}

type writtenView struct{ io.WriterTo }

func (writtenView) Close() {}

type batchingMachine interface {
	node.StateMachine
	node.Batcher
}

type digesting struct {
	batchingMachine
	replica.Digester
}

// adapt returns sm as the simulator takes it.
func (k *Kit) adapt(sm replica.StateMachine, term *uint64) node.StateMachine {
	var m batchingMachine = adapter{sm, term}
	if isDurable(sm) {
		m = &durableAdapter{adapter: adapter{sm, term}, k: k}
	}
	if d, ok := sm.(replica.Digester); ok {
		return digesting{m, d}
	}
	return m
}
