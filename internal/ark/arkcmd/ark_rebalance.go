package arkcmd

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"gopherwood/ark"
	arkadmin "gopherwood/internal/ark/admin"
)

const arkRebalanceHelp = `The cluster moves data by itself: to even out the disks, to drain them, and to replace lost replicas. This
command shows all such moves, the time left, and why any are blocked.

--pause cancels and suspends only the moves that even out the disks. --wait returns when no move is running,
planned or blocked; after Ctrl-C the moves continue.

Small files that are kept in the metadata never move by themselves. --small-files moves those that exceed the
inline size of "gopherwood ark config" to the storage servers, and returns when it has. After Ctrl-C, only the
files that it has begun are completed.`

// arkRebalance is the command rebalance.
type arkRebalance struct {
	arkShell
	wait, pause, resume, smallFiles bool
}

func newArkRebalanceCmd() *cobra.Command {
	r := &arkRebalance{}
	cmd := r.adminCommand("rebalance", "Show, await, pause or resume data movement", arkRebalanceHelp, r.validate, r.run)
	f := cmd.Flags()
	f.BoolVar(&r.wait, "wait", false, "wait until all moves have finished")
	f.BoolVar(&r.pause, "pause", false, "suspend rebalancing; drains and self-healing continue")
	f.BoolVar(&r.resume, "resume", false, "resume rebalancing")
	f.BoolVar(&r.smallFiles, "small-files", false, "move files that exceed the inline size out of the metadata")
	describeWaitTimeout(cmd)
	return cmd
}

func (r *arkRebalance) validate(cmd *cobra.Command, args []string) error {
	if r.pause && r.resume {
		return errors.New("give either --pause or --resume")
	}
	if r.smallFiles && (r.pause || r.resume) {
		return errors.New("--small-files cannot be combined with --pause or --resume")
	}
	return cobra.NoArgs(cmd, args)
}

func (r *arkRebalance) run(ctx context.Context, cmd *cobra.Command, c *ark.Client, _ []string) error {
	if r.smallFiles {
		moved, err := c.Admin().MoveSmallFiles(ctx)
		if err != nil {
			if moved.Files > 0 {
				fmt.Fprintf(cmd.ErrOrStderr(), "at least %d files were moved; the same command moves the others\n",
					moved.Files)
			}
			return err
		}
		return r.show(cmd.OutOrStdout(), moved, func(w io.Writer) { writeMovedFiles(w, moved) })
	}
	if r.pause || r.resume {
		e, err := c.Admin().Configure(ctx, ark.Change{PauseRebalancing: &r.pause})
		if err != nil {
			return err
		}
		if !r.wait { // the status would not show the effect yet
			return r.show(cmd.OutOrStdout(), settingsResult{Estimate: e}, settingsResult{Estimate: e}.writeRebalancing)
		}
	}
	s, err := r.status(ctx, cmd, c)
	if err != nil {
		return err
	}
	report := movementReport{s.Movement, s.Settings, append(arkadmin.Obstacles(s), arkadmin.Suspensions(s.Settings)...)}
	return r.show(cmd.OutOrStdout(), report, report.write)
}

func writeMovedFiles(w io.Writer, m ark.MovedFiles) {
	fmt.Fprintf(w, "moved %d files with %s to the storage servers\n", m.Files, bytesOf(m.Bytes))
	if m.InlineSize > 0 {
		fmt.Fprintf(w, "files of up to %s stay in the metadata; see gopherwood ark config --inline-size\n",
			bytesOf(m.InlineSize))
	}
}

func (r *arkRebalance) status(ctx context.Context, cmd *cobra.Command, c *ark.Client) (*ark.Status, error) {
	if !r.wait {
		return c.Status(ctx)
	}
	s, err := r.waiter(cmd, c).until(ctx, func(s *ark.Status) (bool, error) { return s.Movement.Settled, nil })
	if ctx.Err() != nil {
		fmt.Fprintln(cmd.ErrOrStderr(), "the moves continue in the background")
	}
	return s, err
}

// movementReport is the output of rebalance.
type movementReport struct {
	ark.Movement
	Settings ark.Settings       `json:"settings"`
	Findings []arkadmin.Finding `json:"findings"`
}

func (r movementReport) write(w io.Writer) {
	switch {
	case len(r.Running)+r.Queued > 0:
		fmt.Fprintln(w, progressOf(r.Movement))
	case r.Settled:
		fmt.Fprintln(w, "no moves are running or planned")
	default:
		fmt.Fprintln(w, "no moves are running yet")
	}
	if len(r.Running) > 0 {
		t := newTable(w, "CHAIN", "REASON", "FROM", "TO", "COPIED", "SIZE")
		for _, m := range r.Running[:min(len(r.Running), maxListedMoves)] {
			t.row(m.Chain, m.Reason, m.From, m.To, bytesOf(m.CopiedBytes), bytesOf(m.Bytes))
		}
		t.flush()
	}
	if more := len(r.Running) - maxListedMoves; more > 0 {
		fmt.Fprintf(w, "and %d more; --json lists all\n", more)
	}
	writeFindings(w, r.Findings)
}
