package cutover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/migration/preflight"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/vfs/vfstest"
)

// How long things take in the fake, in virtual time. None is derived from limits.go: shortening a limit there has to
// fail a test. They are chosen so that no call coincides with an event, which keeps every run deterministic.
const (
	statusLatency  = 250 * time.Millisecond
	callLatency    = 7 * time.Millisecond
	readyDelay     = 610 * time.Millisecond // from /switch to Ready
	voteDelay      = 70 * time.Millisecond  // from /join to Votes
	commitDelay    = 2 * time.Second        // from proposing a takeover to applying it
	electionDelay  = 3 * time.Second        // on either side
	inFlightDelay  = 9 * time.Second        // of a delayed reconfig
	diskDelay      = 900 * time.Millisecond // from a standby's acknowledgement to its disk
	operatorDelay  = 33 * time.Millisecond  // from an instruction to its execution
	commandTimeout = 100 * time.Second
	leaseTime      = 30 * time.Second
)

// fault is what goes wrong with one call. On a hook, failedRequest and lostReply are a nonzero exit status before and
// after its work.
type fault string

const (
	noFault       fault = ""
	failedRequest fault = "failed request"        // not carried out
	lostReply     fault = "lost reply"            // carried out, then an error
	lateEffect    fault = "late effect"           // an error, then carried out (a reconfig or takeover; else lostReply)
	leaderChange  fault = "leader change"         // the ensemble loses its leader before the call
	leaderCrash   fault = "leader crash"          // it does so during the call, whose effect survives
	cancelBefore  fault = "cancelled before call" // the command's context ends
	cancelAfter   fault = "cancelled after call"
	killBefore    fault = "killed before call" // no further call has an effect, not even to clean up
	killAfter     fault = "killed after call"
)

var allFaults = []fault{failedRequest, lostReply, lateEffect, leaderChange, leaderCrash, cancelBefore, cancelAfter, killBefore, killAfter}

var errInjected = errors.New("injected fault")

// world is a stateful fake of both sides of a migration. It refuses what the real servers refuse, and records a
// violation for every call that risks split brain or data loss. It lives in one synctest bubble.
//
// Tests set fields before run and read them after it. In between mu guards all of them, and every method that is not
// part of an interface or a Hook needs it held, unless it says otherwise.
type world struct {
	t  *testing.T
	mu sync.Mutex
	ensembleState
	zooKeeperState

	dryRun   bool // the command must not change anything
	faultAt  map[callID]fault
	faultsOn map[string]fault  // by the name of the call, for its first occurrence
	before   map[string]func() // runs before every call of that name
	cancel   context.CancelFunc

	killed      bool
	stateBefore string

	calls      []string
	counts     map[string]int
	findings   []preflight.Finding
	out        strings.Builder
	violations []string
}

// callID is the nth call of a name, from 1. Calls of different names may be concurrent.
type callID struct {
	name string
	n    int
}

// following is an ensemble of three that follows a ZooKeeper of so many voters, the last of which leads.
func following(t *testing.T, voters int) *world {
	w := &world{t: t, faultAt: map[callID]fault{}, counts: map[string]int{}, faultsOn: map[string]fault{}, before: map[string]func(){}}
	w.state, w.zxid, w.canFollow = "following", 0x100000010, true
	w.provable, w.fs = true, vfstest.NewMem(1)
	for i := range uint64(3) {
		w.members = append(w.members, &fakeMember{w: w, number: 251 + i, settings: usualSettings})
	}
	for range voters {
		w.addServer()
	}
	w.zkLeader, w.logEnd = uint64(voters), w.zxid
	return w
}

// leading is an ensemble after a cutover by reconfig, with every ZooKeeper as its standby.
func leading(t *testing.T, voters int, version string) *world {
	w := following(t, voters)
	w.state, w.handed = "leading", true
	for _, z := range w.servers {
		z.standby, z.version = true, version
	}
	return w
}

// returned is an ensemble that has stopped serving, with all three ZooKeepers stopped.
func returned(t *testing.T) *world {
	w := leading(t, 3, "3.8.0")
	_ = w.stopServing()
	for _, z := range w.servers {
		z.up, z.standby = false, false
	}
	return w
}

// command is one call of the package.
type command func(ctx context.Context, m *Migration) (*adminserver.Migration, error)

// run runs a command, lets everything that is in flight end, and checks what has to hold whatever the outcome. It takes
// mu itself.
func (w *world) run(do command) (*adminserver.Migration, error) {
	w.t.Helper()
	s, err := w.execute(do)
	time.Sleep(time.Hour)
	w.checkInvariants(err)
	return s, err
}

// execute runs a command as a process of its own. It takes mu itself.
func (w *world) execute(do command) (*adminserver.Migration, error) {
	ctx, cancel := context.WithTimeout(w.t.Context(), commandTimeout)
	defer cancel()
	w.mu.Lock()
	w.cancel, w.killed, w.findings = cancel, false, nil
	w.mu.Unlock()
	return do(ctx, &Migration{Ensemble: w, ZooKeeper: w, Backups: w, Out: w, OnFindings: func(f []preflight.Finding) { w.findings = f }})
}

// checkInvariants checks the state after a command that has ended with err. It takes mu itself.
func (w *world) checkInvariants(err error) {
	w.t.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.state == "leading" && w.hasQuorum() && !w.hasRival {
		w.violate("both the ensemble and ZooKeeper accept writes")
	}
	if w.joining && w.isLinked() && !w.inDoubt {
		w.violate("the join outlives its lease")
	}
	if text := fmt.Sprint(err); !w.killed {
		if strings.Contains(text, "ZooKeeper is still the source of truth") && (w.state != "following" || w.inDoubt) {
			w.violate("the error says that ZooKeeper is the source of truth, but the state is %s", w.state)
		}
		if strings.Contains(text, "context canceled") || strings.Contains(text, "context deadline") {
			w.violate("the error has raw Go words")
		}
	}
	if len(w.violations) > 0 {
		w.t.Errorf("violations:\n  %s\nerror: %v\ncalls: %q", strings.Join(w.violations, "\n  "), err,
			slices.Compact(slices.Clone(w.calls)))
	}
}

func (w *world) violate(format string, args ...any) {
	w.violations = append(w.violations, fmt.Sprintf(format, args...))
}

// change notes that a call would change either side.
func (w *world) change(what string) {
	if w.dryRun {
		w.violate("a dry run sent %s", what)
	}
}

// call carries out one call of the package under mu, with its latency and its fault.
func (w *world) call(ctx context.Context, name string, do func(fault) error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.killed {
		return errInjected
	}
	w.calls = append(w.calls, name)
	w.counts[name]++
	f := w.faultAt[callID{name, w.counts[name]}]
	if f == noFault {
		f = w.faultsOn[name]
		delete(w.faultsOn, name)
	}
	if f == cancelBefore || f == killBefore {
		w.killed = f == killBefore
		w.cancel()
		return context.Canceled
	}
	latency := callLatency
	if strings.HasPrefix(name, "status") {
		latency = statusLatency
	}
	if !w.wait(ctx, latency) {
		return ctx.Err()
	}
	if prepare := w.before[name]; prepare != nil {
		prepare()
	}
	switch f {
	case failedRequest:
		return errInjected
	case leaderChange:
		w.loseLeader()
	}
	err := do(f)
	switch f {
	case leaderCrash:
		w.loseLeader()
		return errInjected
	case lostReply, lateEffect:
		return errInjected
	case cancelAfter, killAfter:
		w.killed = w.killed || f == killAfter
		w.cancel()
		return context.Canceled
	}
	return err
}

// wait releases mu for d, and reports whether the context has lasted that long.
func (w *world) wait(ctx context.Context, d time.Duration) bool {
	w.mu.Unlock()
	defer w.mu.Lock()
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// after runs an event under mu later.
func (w *world) after(d time.Duration, event func()) {
	time.AfterFunc(d, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		event()
	})
}

// Write is the command's output. An operator reads it and follows its instructions, except in a dry run.
func (w *world) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	text := string(p)
	switch {
	case w.dryRun || w.operatorAway || w.killed:
	case strings.HasPrefix(text, "stop "), strings.HasPrefix(text, "now stop "):
		for _, z := range w.servers {
			if strings.Contains(text, fmt.Sprintf("%d (%s)", z.ID, z.Host)) {
				w.after(operatorDelay, func() { w.stopServer(z) })
			}
		}
	case strings.Contains(text, "Stop all"):
		w.after(operatorDelay, func() {
			for _, z := range w.servers {
				w.stopServer(z)
			}
			for _, z := range w.servers {
				w.startServer(z)
			}
		})
	}
	return w.out.Write(p)
}

// wantActions compares the calls that ask for a change, separated by commas.
func (w *world) wantActions(want string) {
	w.t.Helper()
	actions := slices.DeleteFunc(slices.Clone(w.calls), func(name string) bool {
		verb, _, _ := strings.Cut(name, " ")
		return verb[0] != '/' && verb != "reconfig" && verb != "stop" && verb != "start"
	})
	if i := slices.Index(actions, "/join"); i >= 0 { // leave out the renewals
		actions = append(actions[:i+1], slices.DeleteFunc(slices.Clone(actions[i+1:]), func(name string) bool { return name == "/join" })...)
	}
	if got := strings.Join(actions, ", "); got != want {
		w.t.Errorf("actions:\n got %s\nwant %s", got, want)
	}
}

func (w *world) wantOutput(parts ...string) {
	w.t.Helper()
	for _, part := range parts {
		if !strings.Contains(w.out.String(), part) {
			w.t.Errorf("the output lacks %q:\n%s", part, &w.out)
		}
	}
}

// lines are ZooKeeper's original members.
func (w *world) lines() member.Lines {
	lines := member.Lines{}
	for _, z := range w.servers {
		lines[z.ID] = z.Line
	}
	return lines
}
