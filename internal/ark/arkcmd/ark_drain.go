package arkcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"gopherwood/ark"
	arkadmin "gopherwood/internal/ark/admin"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/lists"
)

const arkDrainWaitHelp = `Each new replica is complete before the old one is deleted. The servers may be down. The command is refused
if the other disks cannot hold the data at the replication factor. SERVER and DISK are the numbers in
"gopherwood ark status".

It waits until the disks are empty, and exits with 1 if the drain is canceled meanwhile. After Ctrl-C the drain
continues; run the command again to wait for it.`

const arkDrainHelp = `A drained disk stays in the cluster, and gets no data until --cancel returns it to service.

` + arkDrainWaitHelp

const arkRemoveHelp = `When the command succeeds, the disks are no longer needed, and their server can be stopped unless it has other
disks or is a metadata server. "gopherwood ark drain --cancel" undoes it. To remove files, use "gopherwood ark rm".

` + arkDrainWaitHelp

func newArkDrainCmd() *cobra.Command {
	d := &arkDrain{}
	cmd := d.command("drain", "Move all data off servers or disks", arkDrainHelp)
	cmd.Flags().BoolVar(&d.cancel, "cancel", false, "return draining, drained or removed disks to service")
	return cmd
}

func newArkRemoveCmd() *cobra.Command {
	d := &arkDrain{options: ark.DrainOptions{Remove: true}}
	cmd := d.command("remove", "Drain servers or disks, then remove them from the cluster", arkRemoveHelp)
	cmd.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return cliutil.UsageError{Err: d.withHint(err)} })
	return cmd
}

// arkDrain is the command drain or remove.
type arkDrain struct {
	arkShell
	targets []ark.Target
	options ark.DrainOptions
	cancel  bool
	detach  bool
}

// drainResult is its output in JSON.
type drainResult struct {
	Targets []string `json:"targets"`
	// State is "dry_run", or a disk mode: "draining" or "removing" with --detach, and "active" with --cancel.
	State string `json:"state"`
	*ark.Estimate
}

func (d *arkDrain) command(name, short, long string) *cobra.Command {
	cmd := d.adminCommand(name+" SERVER[:DISK]...", short, long, d.parse, d.run)
	cmd.Flags().BoolVar(&d.options.DryRun, "dry-run", false, "show how much would be copied, and change nothing")
	cmd.Flags().BoolVar(&d.detach, "detach", false, "return without waiting")
	describeWaitTimeout(cmd)
	return cmd
}

func (d *arkDrain) parse(cmd *cobra.Command, args []string) error {
	if d.cancel && d.options.DryRun {
		return errors.New("--cancel has no dry run")
	}
	d.targets = nil
	for _, arg := range args {
		t, err := ark.ParseTarget(arg)
		if err != nil {
			return d.withHint(err)
		}
		if !slices.Contains(d.targets, t) {
			d.targets = append(d.targets, t)
		}
	}
	return cobra.MinimumNArgs(1)(cmd, args)
}

// withHint helps a user who takes remove for rm.
func (d *arkDrain) withHint(err error) error {
	if d.options.Remove {
		return fmt.Errorf("%w; to remove files, use gopherwood ark rm", err)
	}
	return err
}

func (d *arkDrain) run(ctx context.Context, cmd *cobra.Command, c *ark.Client, _ []string) error {
	e, err := d.request(ctx, c.Admin())
	if err != nil {
		if ctx.Err() != nil && !d.options.DryRun {
			fmt.Fprintln(cmd.ErrOrStderr(), "the request may have taken effect: see gopherwood ark status")
		}
		return err
	}
	if !d.json {
		if err := d.show(cmd.OutOrStdout(), nil, func(w io.Writer) { writeEstimate(w, e) }); err != nil {
			return err
		}
	}
	if !d.cancel && !d.detach && !d.options.DryRun {
		if _, err := d.waiter(cmd, c).until(ctx, d.reached); err != nil {
			if ctx.Err() != nil {
				fmt.Fprintf(cmd.ErrOrStderr(), "the drain continues in the background; to stop it, run gopherwood ark drain --cancel %s\n", strings.Join(d.names(), " "))
			}
			return err
		}
	}
	state, text := d.outcome(e)
	return d.show(cmd.OutOrStdout(), drainResult{d.names(), state, e}, func(w io.Writer) { fmt.Fprintln(w, text) })
}

func (d *arkDrain) request(ctx context.Context, a ark.Admin) (*ark.Estimate, error) {
	if d.cancel {
		return a.CancelDrain(ctx, d.targets)
	}
	return a.Drain(ctx, d.targets, d.options)
}

// outcome is the result of a command that has succeeded, for scripts and for people.
func (d *arkDrain) outcome(e *ark.Estimate) (state, text string) {
	all, during, after := lists.Join(d.targets, ", ", describeTarget), arkadmin.Draining, arkadmin.Drained
	if d.options.Remove {
		during, after = arkadmin.Removing, arkadmin.Removed
	}
	switch {
	case d.options.DryRun && e.Moves == 0:
		return "dry_run", "dry run: nothing would be copied, and nothing was changed"
	case d.options.DryRun:
		return "dry_run", "dry run: nothing was changed"
	case d.cancel:
		return arkadmin.Active, "in service: " + all
	case d.detach:
		return during, during + " " + all + "; gopherwood ark rebalance shows the progress"
	}
	return after, after + " " + all
}

// reached is the moveGoal. A server or disk that is no longer listed has been removed.
func (d *arkDrain) reached(s *ark.Status) (bool, error) {
	all := true
	for _, server := range s.Servers {
		for i, disk := range server.Disks {
			t := ark.Target{Server: server.ID, Disk: i}
			if !slices.Contains(d.targets, t) && !slices.Contains(d.targets, ark.Target{Server: server.ID, Disk: ark.AllDisks}) {
				continue
			}
			switch {
			case disk.Mode == arkadmin.Active:
				return false, fmt.Errorf("the drain was canceled: %s is in service again", describeTarget(t))
			case d.options.Remove && (disk.Mode == arkadmin.Draining || disk.Mode == arkadmin.Drained):
				return false, fmt.Errorf("the removal was canceled: %s is %s, and stays in the cluster", describeTarget(t), disk.Mode)
			}
			all = all && arkadmin.Retired(disk)
		}
	}
	return all, nil
}

func (d *arkDrain) names() []string {
	return lists.Map(d.targets, ark.Target.String)
}

func describeTarget(t ark.Target) string {
	if t.Disk == ark.AllDisks {
		return "server " + t.String()
	}
	return "disk " + t.String()
}
