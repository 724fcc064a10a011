package cutover

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/platform/test/testenv"
	"gopherwood/internal/platform/test/virtualtime"
)

// scenario is a command in a prepared world, and its outcome if nothing else goes wrong.
type scenario struct {
	name    string
	prepare func(w *world)
	actions string // the calls that ask for a change, in order
	state   string // the ensemble's afterwards
	output  []string
	check   func(t *testing.T, w *world)

	// The command succeeds if these four are zero.
	fails   bool
	errIs   error
	errText string
	refused bool

	sweep bool // repeat it with every fault at every call
}

// method is one way to cut over or roll back.
type method struct {
	world   func(t *testing.T) *world
	command func(w *world) command
	goal    string // the ensemble's state after success
}

// test runs scenarios, each in a bubble of its own.
func (m method) test(t *testing.T, scenarios []scenario) {
	for _, sc := range scenarios {
		t.Run(sc.name, func(t *testing.T) {
			var calls []string
			virtualtime.Test(t, func(t *testing.T) {
				w, err := m.play(t, sc, nil)
				sc.verify(t, w, err)
				calls = w.calls
			})
			if sc.sweep && !t.Failed() {
				m.sweep(t, sc, calls)
			}
		})
	}
}

// sweep injects every fault into every call of a scenario, one at a time. The command may then succeed or fail, but it
// must cause no violation, and may report success only if it has reached its goal.
func (m method) sweep(t *testing.T, sc scenario, calls []string) {
	eachFault(t, calls, func(t *testing.T, faults map[callID]fault) { _, _ = m.play(t, sc, faults) })
}

// eachFault runs test in a bubble for every fault at every call. Of a long series of polls it takes the first and the
// last ones. Under the race detector it takes a sample; see faultStride.
func eachFault(t *testing.T, calls []string, test func(*testing.T, map[callID]fault)) {
	const first, last = 8, 3
	counts := map[string]int{}
	for _, name := range calls {
		counts[name]++
	}
	for name, count := range counts {
		for n := 1; n <= count; n++ {
			if n > first && n <= count-last {
				continue
			}
			for i, f := range allFaults {
				if (len(name)+n+i)%testenv.Size(9, faultStride) != 0 {
					continue
				}
				virtualtime.Test(t, func(t *testing.T) {
					defer func() {
						if t.Failed() {
							t.Logf("with the fault %q at call %d of %q", f, n, name)
						}
					}()
					test(t, map[callID]fault{{name, n}: f})
				})
			}
		}
	}
}

func (m method) play(t *testing.T, sc scenario, faults map[callID]fault) (*world, error) {
	w := m.world(t)
	w.faultAt = faults
	if sc.prepare != nil {
		sc.prepare(w)
	}
	w.stateBefore = w.state
	s, err := w.run(m.command(w))
	if err == nil && !w.killed {
		if problem := m.checkSuccess(w, s); problem != nil {
			t.Errorf("the command succeeded, but %v; calls: %q", problem, w.calls)
		}
	}
	return w, err
}

func (m method) checkSuccess(w *world, s *adminserver.Migration) error {
	switch {
	case w.dryRun && (s != nil || w.joining || w.state != w.stateBefore):
		return fmt.Errorf("the dry run returned %v, and left state %s, joining %v", s, w.state, w.joining)
	case w.dryRun:
		return nil
	case s == nil || s.State != m.goal || w.state != m.goal:
		return fmt.Errorf("it returned %+v in state %s", s, w.state)
	case m.goal == "following" && !s.Follows:
		return errors.New("the ensemble had no link to ZooKeeper yet")
	}
	return nil
}

func (sc scenario) verify(t *testing.T, w *world, err error) {
	switch fails := sc.fails || sc.refused || sc.errIs != nil || sc.errText != ""; {
	case fails != (err != nil):
		t.Errorf("error = %v, want failure: %v", err, fails)
	case sc.errIs != nil && !errors.Is(err, sc.errIs):
		t.Errorf("error = %v, want %v", err, sc.errIs)
	case sc.errText != "" && !strings.Contains(err.Error(), sc.errText):
		t.Errorf("error = %v, want one with %q", err, sc.errText)
	}
	if w.state != sc.state {
		t.Errorf("state = %s, want %s", w.state, sc.state)
	}
	if sc.refused && !errors.Is(err, ErrRefused) {
		t.Errorf("error = %v, want a refusal", err)
	}
	if sc.actions != anyActions {
		w.wantActions(sc.actions)
	}
	w.wantOutput(sc.output...)
	if sc.check != nil {
		sc.check(t, w)
	}
}

// anyActions is for a scenario in which several sequences of calls would be right.
const anyActions = "*"

// inject prepares a fault for the first call of a name.
func inject(name string, f fault) func(*world) {
	return func(w *world) { w.faultsOn[name] = f }
}

func dryRun(w *world) { w.dryRun = true }

func wantZooKeeperQuorum(t *testing.T, w *world) {
	if !w.hasQuorum() {
		t.Error("ZooKeeper is left without a quorum")
	}
}

func wantLeftVote(t *testing.T, w *world) {
	if w.joining {
		t.Error("the new servers are left joining")
	}
}

// with returns a copy of m that has these options.
func (m Migration) with(o Options) *Migration {
	m.Options = o
	return &m
}
