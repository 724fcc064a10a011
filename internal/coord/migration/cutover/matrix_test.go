package cutover

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/platform/test/virtualtime"
)

// commands are the columns of the matrix.
var commands = []struct {
	name string
	make func(w *world) command
}{
	{"switch", switchByReconfig.command},
	{"switch --by-stopping", switchByStopping(3).command},
	{"back", backTo(3, "").command},
	{"back --by-files", func(w *world) command { return byFiles(w, "/out") }},
	{"back --undo", func(w *world) command {
		return func(ctx context.Context, m *Migration) (*adminserver.Migration, error) {
			return m.with(Options{DryRun: w.dryRun}).Undo(ctx)
		}
	}},
	{"finish", func(w *world) command { return finish(Options{DryRun: w.dryRun}) }},
}

// row is a state, and for each command the state after it. "-" is a refusal, and "!" precedes the state after a failure.
type row struct {
	name  string
	world func(t *testing.T) *world
	want  string
}

func with(base func(*testing.T) *world, changes ...func(*world)) func(*testing.T) *world {
	return func(t *testing.T) *world {
		w := base(t)
		for _, change := range changes {
			change(w)
		}
		return w
	}
}

func followingThree(t *testing.T) *world { return following(t, 3) }
func leading39(t *testing.T) *world      { return leading(t, 3, "3.9.5") }
func leading38(t *testing.T) *world      { return leading(t, 3, "3.8.0") }

func elected(t *testing.T) *world {
	w := leading39(t)
	w.state, w.firewall = "elected", true
	return w
}

func pendingByReconfig(w *world) { _ = w.backByReconfig("3") }

var matrix = []row{
	// switch, switch --by-stopping, back, back --by-files, back --undo, finish
	{"none", with(followingThree, stopped(1, 2, 3), func(w *world) { w.state = "none" }), "- - - returned - -"},
	{"following", followingThree, "leading leading following - - -"},
	{"joining", with(followingThree, func(w *world) { _ = w.join() }), "leading leading following - - -"},
	{"reconfig pending", with(followingThree, func(w *world) { w.needsVotes = true }), "leading - following - - -"},
	{"ZooKeeper half stopped", with(followingThree, stopped(1, 2)), "- leading following - - -"},
	{"elected", elected, "!elected leading - - - -"},
	{"elected, all stopped", with(elected, stopped(1, 2, 3)), "!elected leading - returned - -"},
	{"leading 3.9", leading39, "leading leading following - leading finished"},
	{"leading 3.8", leading38, "leading leading following - leading finished"},
	{"leading, no standby", withoutStandby, "leading leading - returned leading finished"},
	{"finished", with(withoutStandby, finished), "finished finished - returned finished finished"},
	{"returned", with(leading38, func(w *world) { _ = w.stopServing() }), "- - following returned leading -"},
	{"returned, all stopped", returned, "- - following returned leading -"},
	{"returned, one restarted", with(returned, running(1)), "- - following returned - -"},
	{"pending, all stopped", with(leading39, pendingByReconfig, stopped(1, 2, 3)), "- - - returned leading -"},
}

// summary is the state, as the matrix names it.
func (w *world) summary() string {
	switch {
	case w.state == "leading" && w.finished:
		return "finished"
	case w.state == "following" && w.pending:
		return "pending"
	}
	return w.state
}

// TestEveryCommandInEveryState runs each command as a dry run, for real, and again. Then it interrupts it at every call
// with every fault, and repeats it, at once and much later. The fake reports two writers and lost data as violations.
func TestEveryCommandInEveryState(t *testing.T) {
	for _, r := range matrix {
		for i, c := range commands {
			t.Run(r.name+"/"+c.name, func(t *testing.T) {
				t.Parallel()
				cell := cell{r.world, c.make, strings.Fields(r.want)[i]}
				virtualtime.Test(t, cell.dryRun)
				var calls []string
				virtualtime.Test(t, func(t *testing.T) { calls = cell.runTwice(t) })
				eachFault(t, calls, func(t *testing.T, faults map[callID]fault) { cell.resume(t, faults, 0) })
				if cell.want != "-" {
					eachFault(t, calls, func(t *testing.T, faults map[callID]fault) { cell.resume(t, faults, time.Hour) })
				}
			})
		}
	}
}

type cell struct {
	world   func(t *testing.T) *world
	command func(w *world) command
	want    string
}

func (c cell) dryRun(t *testing.T) {
	w := c.world(t)
	before, unknowable := w.summary(), w.needsVotes
	w.dryRun = true
	s, err := w.run(c.command(w))
	if refused := errors.Is(err, ErrRefused); s != nil || w.summary() != before || refused != (err != nil) || refused != (c.want == "-") && !unknowable {
		t.Errorf("the dry run returned %v, %v, and left the state %s", s, err, w.summary())
	}
}

func (c cell) runTwice(t *testing.T) (calls []string) {
	w := c.world(t)
	before := w.summary()
	_, err := w.run(c.command(w))
	c.verify(w, before, err)
	if c.want == "-" {
		w.wantActions("")
	}
	calls, w.calls = w.calls, nil
	_, err = w.run(c.command(w))
	c.verify(w, before, err)
	w.wantActions("")
	return calls
}

func (c cell) resume(t *testing.T, faults map[callID]fault, pause time.Duration) {
	w := c.world(t)
	before := w.summary()
	w.faultAt = faults
	_, _ = w.execute(c.command(w))
	time.Sleep(pause)
	w.mu.Lock()
	w.faultAt = nil
	w.mu.Unlock()
	_, err := w.run(c.command(w))
	c.verify(w, before, err)
}

func (c cell) verify(w *world, before string, err error) {
	w.t.Helper()
	want, fails := strings.CutPrefix(c.want, "!")
	if c.want == "-" {
		want, fails = before, true
	}
	if w.summary() != want || fails != (err != nil) || c.want == "-" && !errors.Is(err, ErrRefused) {
		w.t.Errorf("state %s and error %v, want %s; calls: %q", w.summary(), err, c.want, w.calls)
	}
}
