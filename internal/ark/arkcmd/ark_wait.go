package arkcmd

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/ark"
	arkadmin "gopherwood/internal/ark/admin"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/concurrent"
)

// moveGoal says whether what is waited for has happened, or why it never will.
type moveGoal func(*ark.Status) (reached bool, err error)

// moveWaiter follows data movement by polling the status. It holds nothing in the cluster, so it outlasts leaders.
type moveWaiter struct {
	status   func(context.Context) (*ark.Status, error)
	patience time.Duration // for which the status may be unavailable
	display  *moveDisplay
}

// until returns the status in which the goal is reached.
func (w *moveWaiter) until(ctx context.Context, goal moveGoal) (*ark.Status, error) {
	defer w.display.Clear()
	successes, failures := 0, 0 // consecutive ones
	for polls := 0; ; polls++ {
		s, err := w.poll(ctx)
		if err != nil {
			return nil, err
		}
		switch reached, err := goal(s); {
		case err != nil:
			if successes, failures = 0, failures+1; failures == confirmations {
				return nil, err
			}
		case reached:
			if successes, failures = successes+1, 0; successes == confirmations {
				return s, nil
			}
		default:
			if successes, failures = 0, 0; polls > 0 { // the first status may name obstacles that the command has just lifted
				w.display.show(s)
			}
		}
		if !concurrent.Sleep(ctx, pollInterval) {
			return nil, ctx.Err()
		}
	}
}

// poll retries until the patience ends.
func (w *moveWaiter) poll(ctx context.Context) (*ark.Status, error) {
	for deadline := time.Now().Add(w.patience); ; {
		attempt, cancel := context.WithTimeout(ctx, min(pollTimeout, time.Until(deadline)))
		s, err := w.status(attempt)
		cancel()
		switch {
		case err == nil:
			return s, nil
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case time.Until(deadline) <= pollInterval:
			return nil, &cliutil.CodeError{Code: cliutil.ExitNoServer, Err: fmt.Errorf(
				"no metadata leader has responded for %s; the moves resume when one is elected, so run this command again to wait for them: %w", arkadmin.Compact(w.patience), err)}
		}
		w.display.showSilence()
		if !concurrent.Sleep(ctx, pollInterval) {
			return nil, ctx.Err()
		}
	}
}

// moveDisplay shows progress: on a terminal in a line that is redrawn, and elsewhere in a line now and then. An obstacle
// is printed when it appears.
type moveDisplay struct {
	*cliutil.Progress
	told map[string]bool // the remedies of the present obstacles
}

func newMoveDisplay(out io.Writer) *moveDisplay {
	return &moveDisplay{Progress: cliutil.NewProgress(out, reportInterval)}
}

func (d *moveDisplay) show(s *ark.Status) {
	obstacles := arkadmin.Obstacles(s)
	d.tell(obstacles)
	switch m := s.Movement; {
	case len(m.Running)+m.Queued > 0:
		d.Show(progressOf(m))
	case len(obstacles) > 0 || d.Terminal:
		d.Show("waiting")
	}
}

func (d *moveDisplay) showSilence() {
	d.tell([]arkadmin.Finding{{Level: arkadmin.Warning, What: "no metadata leader responds; retrying", Do: "start a majority of the servers in --masters, or all of them in a new cluster"}})
}

func (d *moveDisplay) tell(obstacles []arkadmin.Finding) {
	present := make(map[string]bool)
	for _, f := range obstacles {
		if present[f.Do] = true; !d.told[f.Do] {
			var text strings.Builder
			writeFindings(&text, []arkadmin.Finding{f})
			d.Print(text.String())
		}
	}
	d.told = present
}

// waiter returns what waits for data movement on behalf of a command.
func (s *arkShell) waiter(cmd *cobra.Command, c *ark.Client) *moveWaiter {
	return &moveWaiter{status: c.Status, patience: s.timeout, display: newMoveDisplay(cmd.ErrOrStderr())}
}

// describeWaitTimeout corrects the help of --timeout for a command that waits.
func describeWaitTimeout(cmd *cobra.Command) {
	cmd.Flags().Lookup("timeout").Usage = "how long to retry unreachable servers; it does not limit the wait for moves"
}

// progressOf is one line about the moves that are running or queued.
func progressOf(m ark.Movement) string {
	moves, total := fmt.Sprintf("%d moves running, %d queued", len(m.Running), m.Queued), m.DoneBytes+m.LeftBytes
	if total <= 0 {
		return moves
	}
	line := fmt.Sprintf("%d%% of %s", 100*m.DoneBytes/total, bytesOf(total))
	if m.LeftMs > 0 {
		line += fmt.Sprintf(", about %s left", arkadmin.Roughly(m.LeftMs))
	}
	if m.Rate > 0 {
		line += fmt.Sprintf(", %s/s", bytesOf(m.Rate))
	}
	return line + "; " + moves
}
