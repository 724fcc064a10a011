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
	return text + fmt.Sprintf("%s: %d asked, %s\n", verdict, len(c.Asked), english.Plural(len(c.Findings), "finding", ""))
}
