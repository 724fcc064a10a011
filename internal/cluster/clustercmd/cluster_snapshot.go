package clustercmd

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/spf13/cobra"

	"gopherwood/internal/platform/cliutil"
	numbers "gopherwood/internal/platform/member"
	"gopherwood/replica/admin"
)

const snapshotHelp = `An unreachable member does not block the others.

--purge removes overwritten and deleted values, such as a leaked secret, from the Raft logs and snapshots of all
members: each deletes its log and its older snapshots. It fails if it misses a member, or if one has data set aside.`

func (c *Client) snapshot() *cobra.Command {
	purge := false
	cmd := c.Command("snapshot", "Make each member in --admin write a snapshot now", snapshotHelp, cobra.NoArgs,
		func(ctx context.Context, cmd *cobra.Command, _ []string) error {
			if purge {
				return c.purgeLogs(ctx, cmd)
			}
			all, err := c.askEach(ctx)
			if err != nil {
				return err
			}
			return c.snapshotEach(ctx, cmd, all, (*admin.Client).Snapshot, "")
		})
	cmd.Flags().BoolVar(&purge, "purge", false, "on all members, also delete the log and the snapshots before it")
	cliutil.DryRunVar(cmd.Flags(), &c.dryRun, "show which members would be reached")
	return cmd
}

func (c *Client) purgeLogs(ctx context.Context, cmd *cobra.Command) error {
	all, missing, err := c.askMembers(ctx)
	if err != nil {
		return err
	}
	err = c.snapshotEach(ctx, cmd, all, (*admin.Client).Purge, ", and nothing older")
	for _, m := range missing {
		missed := fmt.Errorf("server %d was not purged: its admin port was not found (%s); start it, or add it to --admin, and repeat the purge", m.Server, m.Reason)
		if err != nil {
			missed = fmt.Errorf("%w; %w", err, missed)
		}
		err = missed
	}
	return err
}

// snapshotEach asks the members that have answered, at the same time, and prints a line for each.
func (c *Client) snapshotEach(ctx context.Context, cmd *cobra.Command, all []*Answer,
	take func(*admin.Client, context.Context) (*admin.Status, error), suffix string) (failed error) {
	var wg sync.WaitGroup
	for _, a := range all {
		switch {
		case a.err != nil: // one that has not even sent its status would keep the others waiting
		case c.dryRun:
			wg.Go(func() { a.err = a.Client.Authorize(ctx) })
		default:
			wg.Go(func() { a.Status, a.err = take(a.Client, ctx) })
		}
	}
	wg.Wait()
	for _, a := range all {
		if a.err != nil {
			failed = errors.Join(failed, fmt.Errorf("%s: %w", a.Addr, a.err))
			continue
		}
		verb, index := "has", a.Status.Snapshot
		if c.dryRun {
			verb, index = "would have", a.Status.Applied
		}
		line := fmt.Sprintf("server %d %s a snapshot at %d%s\n", numbers.Number(a.Status.Server), verb, index, suffix)
		if err := c.print(cmd, a.Status, line); err != nil {
			return err
		}
	}
	if c.dryRun && !c.json {
		fmt.Fprintln(cmd.OutOrStdout(), cliutil.DryRunNote)
	}
	return failed
}
