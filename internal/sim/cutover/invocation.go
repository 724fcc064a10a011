package cutover

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"gopherwood/internal/coord/migration/cutover"
	"gopherwood/internal/coord/migration/migrate"
	"gopherwood/internal/platform/vfs/vfstest"
	"gopherwood/internal/sim/bubble"
	"gopherwood/zk"
)

// mishap is what happens to a command at one of its steps.
type mishap string

const (
	cancelled   mishap = "cancelled"    // Ctrl-C
	killed      mishap = "killed"       // no further call has an effect
	lostRequest mishap = "lost request" // the step fails without an effect, as a failing hook does
	lostReply   mishap = "lost reply"   // the step has its effect, and fails
	faulted     mishap = "fault"        // one of faultTable
)

var mishaps = []mishap{cancelled, killed, lostRequest, lostReply, faulted, faulted, faulted}

// errLost is an error after which the outcome is unknown.
var errLost = fmt.Errorf("simulated: %w", zk.ErrConnectionLoss)

// plan says how a command is interrupted; the zero value: not at all. Its steps are the calls that change something.
type plan struct {
	mishap mishap
	fault  fault         // if the mishap is one
	step   int           // from 1
	at     string        // or the step's name
	after  bool          // the delay counts from the end of the step, not from its beginning
	delay  time.Duration // for all but lost requests and replies
}

func (w *world) drawPlan(steps int) plan {
	delay := bubble.Pick(w.Rand, []time.Duration{1, 5 * w.Net.Latency(), 25 * w.Net.Latency(), time.Second})
	return plan{mishap: bubble.Pick(w.Rand, mishaps), fault: bubble.Pick(w.Rand, faultTable), step: 1 + w.Rand.IntN(steps), after: w.OneIn(2), delay: bubble.UpTo(w.Rand, delay)}
}

// invocation is one run of a command. It stands between package cutover and the world.
type invocation struct {
	world   *world
	sockets *sockets
	plan    plan
	dryRun  bool
	due     chan struct{} // the mishap is

	files    *vfstest.Mem // of the operator's machine
	exported *migrate.Exported

	mu     sync.Mutex
	rng    *rand.Rand
	steps  int
	dead   bool
	struck bool // the mishap has happened
}

// read is a call that changes nothing.
func (in *invocation) read(call func() error) error {
	in.mu.Lock()
	dead := in.dead
	in.mu.Unlock()
	if dead {
		return errKilled
	}
	return call()
}

// change is a step.
func (in *invocation) change(what string, call func() error) error {
	return in.read(func() (err error) {
		if in.dryRun && !strings.HasPrefix(what, "/join") {
			in.world.Trace.Failf("a dry run has called %s", what)
		}
		switch planned := in.nextStep(what); {
		case !planned:
			err = call()
		case in.plan.mishap == lostRequest:
			err = in.lose()
		case in.plan.mishap == lostReply:
			_ = call()
			err = in.lose()
		case in.plan.after:
			err = call()
			in.arm()
		default:
			in.arm()
			err = call()
		}
		in.world.Trace.Printf("  step %s: %v", what, err)
		return err
	})
}

// nextStep counts a step, and reports whether it is the planned one.
func (in *invocation) nextStep(what string) bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.steps++
	return in.steps == in.plan.step || what == in.plan.at
}

func (in *invocation) lose() error {
	in.strike()
	return errLost
}

func (in *invocation) arm() { time.AfterFunc(in.plan.delay, func() { close(in.due) }) }

func (in *invocation) strike() {
	in.world.Count("mishap: " + string(in.plan.mishap))
	in.mu.Lock()
	defer in.mu.Unlock()
	in.struck, in.dead = true, in.plan.mishap == killed
}

func (in *invocation) upTo(limit time.Duration) time.Duration {
	in.mu.Lock()
	defer in.mu.Unlock()
	return bubble.UpTo(in.rng, limit)
}

// Write implements io.Writer for the command's output.
func (in *invocation) Write(b []byte) (int, error) {
	in.world.Trace.Logf("out", "%s", strings.TrimSpace(string(b)))
	return len(b), nil
}

func (w *world) newInvocation(p plan, dryRun bool) *invocation {
	return &invocation{
		world: w, sockets: w.openSockets(bubble.ClientHost, nil), plan: p, dryRun: dryRun,
		due: make(chan struct{}), files: vfstest.NewMem(w.Rand.Uint64()), rng: w.NewRand(),
	}
}

// run runs a command while the world goes on.
func (in *invocation) run(command func(context.Context, *cutover.Migration) error) error {
	w := in.world
	timeout := commandTimeout
	if w.slow {
		timeout = slowCommandTimeout
	}
	ctx, cancel := context.WithTimeout(w.ctx, timeout)
	defer cancel()
	m := &cutover.Migration{Ensemble: ensemble{in}, ZooKeeper: zooKeeper{in}, Backups: backups{in}, Out: in}
	m.DryRun = in.dryRun
	done := make(chan error, 1)
	w.Tasks.Go(func() { done <- command(ctx, m) })
	due := in.due
	for end := time.Now().Add(timeout + cleanupTimeout); time.Now().Before(end); w.FinishStep() {
		select {
		case err := <-done:
			return err
		case <-due:
			due = nil
			if in.strike(); in.plan.mishap == faulted {
				w.inject(in.plan.fault)
			} else {
				cancel()
			}
		case <-time.After(stepEvery):
		}
	}
	w.Fatalf("a command ignores its deadline")
	return nil
}
