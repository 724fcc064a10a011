package clustercmd

import (
	"context"
	"fmt"

	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"gopherwood/internal/cluster/doctor"
	"gopherwood/internal/platform/cliutil"
	numbers "gopherwood/internal/platform/member"
)

// checkup is the report, with those that were asked.
type checkup struct {
	*doctor.Report
	Asked []*Answer `json:"asked"`
}

func (c *Client) doctor() *cobra.Command {
	return c.Command("doctor", "Diagnose problems and suggest fixes", "It finds the members that --admin leaves out, and names those that it can't reach. Warnings alone exit with 0.", cobra.NoArgs,
		func(ctx context.Context, cmd *cobra.Command, _ []string) error {
			all, missing, err := c.askMembers(ctx)
			if err != nil {
				return err
			}
			in := doctor.Input{Members: toDoctor(all), Missing: map[uint16]string{}, Services: c.services.doctors(ctx)}
			for _, m := range missing {
				in.Missing[numbers.Inside(m.Server)] = m.Reason
			}
			report := &checkup{doctor.Examine(ctx, in), all}
			if err := c.print(cmd, report, report.text()); err != nil {
				return err
			}
			if !report.Healthy {
				return cliutil.ErrUnhealthy
			}
			return nil
		})
}

func (c *checkup) text() (text string) {
	for _, f := range c.Findings {
		who := "ensemble"
		if f.Server != 0 {
			who = fmt.Sprintf("server %d", numbers.Number(f.Server))
		}
		text += fmt.Sprintf("%s: %s: %s\n    %s\n", f.Level, who, f.What, f.Do)
	}
	verdict := "healthy"
	if !c.Healthy {
		verdict = "not healthy"
	}
	return text + fmt.Sprintf("%s: %d asked, %s\n",
		verdict, len(c.Asked), english.Plural(len(c.Findings), "finding", ""))
}

const checkRestartHelp = `Changes nothing. Succeeds if the remaining voters are healthy, and keep a quorum while the others are gone
and one of them restarts. Retries until the timeout, then exits with 11. It finds the members that
--admin leaves out, and warns of settings that differ between them.

For Ark, all data must also have its replicas, and the servers that --keep leaves out must be drained or removed.`

func (c *Client) checkRestart() *cobra.Command {
	var plan doctor.Restart
	var override string
	cmd := c.Command("check-restart", "Check that a rolling restart or scale-down keeps the quorum", checkRestartHelp, cobra.NoArgs,
		func(ctx context.Context, cmd *cobra.Command, _ []string) error {
			verdict, err := plan.Await(ctx, c.services.doctors(ctx), func(ctx context.Context) ([]doctor.Member, error) {
				all, _, err := c.askMembers(ctx)
				return toDoctor(all), err
			})
			if err != nil {
				return err
			}
			err = c.print(cmd, verdict.Report, verdictText(verdict, override))
			if err != nil || verdict.Healthy {
				return err
			}
			return cliutil.ErrUnsafeRestart
		})
	f := cmd.Flags()
	f.UintSliceVar(&plan.Keep, "keep", nil, "IDs of the remaining servers, such as 0,1,2 (default: all)")
	cliutil.Range(f, "keep", 0, numbers.MaxNumber)
	f.BoolVar(&plan.MayBeAbsent, "allow-absent", false, "succeed if no server answers, as before the first installation")
	f.BoolVar(&plan.Descending, "descending", false, "the highest ID restarts first and is ready before the next, as in a StatefulSet; allows a restart that repairs servers or the quorum")
	f.StringVar(&override, "override-hint", "", "how to skip this check, printed after a refusal")
	return cmd
}

func verdictText(r doctor.Verdict, override string) string {
	text, refused := "", "refused: the restart could lose the quorum"
	if r.Risk != "" {
		refused += ", or " + r.Risk
	}
	for _, f := range r.Findings {
		text += fmt.Sprintf("%s: %s\n    %s\n", f.Level, f.What, f.Do)
	}
	switch {
	case r.Healthy:
		return text + "the restart can proceed\n"
	case override != "":
		refused += "; " + override
	}
	return text + refused + "\n"
}
