package clustercmd

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"gopherwood/internal/cluster/doctor"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/replica/admin"
)

func (c *Client) remove() *cobra.Command {
	cmd := c.Command("remove ID", "Remove a server from the ensemble",
		"A removed server that is still running keeps replicating as a learner; stop it.", cobra.ExactArgs(1),
		func(ctx context.Context, cmd *cobra.Command, args []string) error {
			id, err := serverArg(args[0])
			if err != nil {
				return err
			}
			if c.dryRun {
				return c.previewRemoval(ctx, cmd, id)
			}
			s, err := OnLeader(ctx, c, func(ctx context.Context, cl *admin.Client) (*admin.Status, error) {
				return cl.Remove(ctx, id)
			})
			return c.changed(cmd, s, err)
		})
	cliutil.DryRunVar(cmd.Flags(), &c.dryRun, "show the voters that would remain")
	return cmd
}

func (c *Client) previewRemoval(ctx context.Context, cmd *cobra.Command, id uint16) error {
	r, err := OnLeader(ctx, c, func(ctx context.Context, cl *admin.Client) (*doctor.Removal, error) {
		if err := cl.Authorize(ctx); err != nil {
			return nil, err
		}
		status, err := cl.Status(ctx)
		if err != nil {
			return nil, err
		}
		return doctor.PredictRemoval(status, id)
	})
	if err != nil {
		return err
	}
	return c.print(cmd, r, fmt.Sprintf(
		"would remove server %d (%s); voters %d would remain, with %d running and a quorum of %d\n%s\n",
		r.Server, r.Kind, r.Voters, r.Running, r.Quorum, cliutil.DryRunNote))
}
