package cluster

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/internal/cli/cliutil"
	numbers "gopherwood/internal/member"
	"gopherwood/internal/ops/doctor"
)

// restartPoll is the time between two attempts of check-restart.
const restartPoll = 500 * time.Millisecond

const checkRestartHelp = `Changes nothing. Succeeds if the remaining voters are healthy, and keep a quorum while the others are gone
and one of them restarts. Retries until the timeout, then exits with 11. It finds the members that
--admin leaves out, and warns of settings that differ between them.

For Ark, all data must also have its replicas, and the servers that --keep leaves out must be drained or removed.`

func (c *Client) checkRestart() *cobra.Command {
	var plan restartPlan
	cmd := c.command("check-restart", "Check that a rolling restart or scale-down keeps the quorum", checkRestartHelp, cobra.NoArgs,
		func(ctx context.Context, cmd *cobra.Command, _ []string) error {
			report, err := c.awaitRestartable(ctx, &plan)
			if err != nil {
				return err
			}
			if err := c.Emit(cmd, report, func(w io.Writer) error { return plan.writeText(w, report) }); err != nil || report.Healthy {
				return err
			}
			return cliutil.ErrUnsafeRestart
		})
	f := cmd.Flags()
	f.UintSliceVar(&plan.keep, "keep", nil, "IDs of the remaining servers, such as 0,1,2 (default: all)")
	cliutil.Range(f, "keep", 0, numbers.MaxNumber)
	f.BoolVar(&plan.mayBeAbsent, "allow-absent", false, "succeed if no server answers, as before the first installation")
	f.BoolVar(&plan.descending, "descending", false, "the highest ID restarts first and is ready before the next, as in a StatefulSet; allows a restart that repairs servers or the quorum")
	f.StringVar(&plan.override, "override-hint", "", "how to skip this check, printed after a refusal")
	return cmd
}

// awaitRestartable examines the ensemble until the plan is safe or ctx ends, and returns the last report.
func (c *Client) awaitRestartable(ctx context.Context, plan *restartPlan) (*doctor.Report, error) {
	var last *doctor.Report
	for {
		all, _, err := c.askMembers(ctx)
		if err != nil {
			return nil, err
		}
		if last != nil && ctx.Err() != nil { // these answers were cut short
			return last, nil
		}
		last = plan.examine(toDoctor(all))
		plan.examineArk(ctx, last, doctor.Best(toDoctor(all)))
		settings := doctor.Examine(ctx, doctor.Input{Members: toDoctor(all), Only: doctor.SettingsCheck})
		last.Findings = append(last.Findings, settings.Findings...) // they are only warnings
		if isConclusive(last, toDoctor(all)) {
			return last, nil
		}
		select {
		case <-time.After(restartPoll):
		case <-ctx.Done():
			return last, nil
		}
	}
}

func (p restartPlan) writeText(w io.Writer, r *doctor.Report) error {
	text, refused := "", "refused: the restart could lose the quorum"
	if p.isArk {
		refused += ", or access to data"
	}
	for _, f := range r.Findings {
		text += fmt.Sprintf("%s: %s\n    %s\n", f.Level, f.What, f.Do)
	}
	switch {
	case r.Healthy:
		text += "the restart can proceed\n"
	case p.override != "":
		text += refused + "; " + p.override + "\n"
	default:
		text += refused + "\n"
	}
	_, err := io.WriteString(w, text)
	return err
}
