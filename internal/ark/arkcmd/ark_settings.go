package arkcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/ark"
	arkadmin "gopherwood/internal/ark/admin"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/platform/bytesize"
	"gopherwood/internal/platform/cliutil"
)

const arkConfigHelp = `The settings are stored in the metadata, apply to the whole cluster, and need no restart. Without flags they
are shown. "gopherwood ark rebalance --wait" waits until a new replication factor is reached.`

const arkMaintenanceHelp = `Turn it on before planned reboots, so that the data of the stopped servers is not copied elsewhere. Failover,
resyncs and drains continue. It ends by itself after --for; "on" again sets a new end. Without an argument the
present state is shown.`

func newArkConfigCmd() *cobra.Command {
	s := &arkShell{}
	var change settingsChange
	validate := func(cmd *cobra.Command, args []string) error {
		if change.AllowFewer && !cmd.Flags().Changed("copies") {
			return errors.New("--force needs --copies")
		}
		return cobra.NoArgs(cmd, args)
	}
	cmd := s.adminCommand("config", "Show or change the settings for replication, self-healing, the trash and roles", arkConfigHelp, validate,
		s.reporting(change.apply, writeConfig))
	f := cmd.Flags()
	f.IntVar(&change.Copies, "copies", 0, "replication factor")
	f.BoolVar(&change.AllowFewer, "force", false, "allow a lower replication factor, which deletes replicas")
	cliutil.DurationVar(f, &change.HealAfter, "heal-after", 0,
		"how long a disk is down before its replicas are recreated elsewhere")
	f.Var(cliutil.Func("size", func(text string) (err error) {
		change.MoveRate, change.DefaultMoveRate, err = parseMoveRate(text)
		return err
	}), "move-rate", `data per second that each server sends, and receives, for moves, such as 500MiB; `+
		`"auto" is 100MiB for each disk`)
	f.Var(cliutil.Func("size", func(text string) (err error) {
		change.InlineSize, change.DefaultInlineSize, err = parseInlineSize(text)
		return err
	}), "inline-size", `size up to which mounts keep new files in the metadata, from 0 to 16KiB; `+
		`"auto" is 16KiB while only the metadata servers have disks, and otherwise 0`)
	f.Var(cliutil.Func("duration", func(text string) (err error) {
		change.Trash, err = parseRetention(text)
		return err
	}), "trash", `how long the trash keeps removed files, such as 3d, or "off"`)
	f.Var(cliutil.Func("on|off", func(text string) error {
		if change.Roles = new(text == "on"); text != "on" && text != "off" {
			return errors.New(`use "on" or "off"`)
		}
		return nil
	}), "roles", "whether certificates without a role are refused")
	f.BoolVar(&change.DryRun, "dry-run", false, "show how much would be copied or deleted, and change nothing")
	cliutil.Range(f, "copies", 1, topology.MaxCopies)
	cliutil.Range(f, "heal-after", topology.MinHealAfterMs*time.Millisecond, topology.MaxHealAfterMs*time.Millisecond)
	return cmd
}

func parseRetention(text string) (*time.Duration, error) {
	if text == "off" {
		return new(time.Duration), nil
	}
	d, err := cliutil.ParseDuration(text)
	if most := topology.MaxTrashMs * time.Millisecond; err != nil {
		return nil, fmt.Errorf(`%w, or "off"`, err)
	} else if d < time.Second || d > most {
		return nil, fmt.Errorf(`it is out of range; use 1s to %dd, or "off"`, most/(24*time.Hour))
	}
	return &d, nil
}

func newArkMaintenanceCmd() *cobra.Command {
	s := &arkShell{}
	var period time.Duration
	var change settingsChange
	parse := func(cmd *cobra.Command, args []string) error {
		switch {
		case len(args) > 1 || len(args) == 1 && args[0] != "on" && args[0] != "off":
			return errors.New(`give "on", "off" or no argument`)
		case len(args) == 1 && args[0] == "on":
			change.Maintenance = &period
		case cmd.Flags().Changed("for"):
			return errors.New(`--for needs the argument "on"`)
		case len(args) == 1:
			change.Maintenance = new(time.Duration)
		}
		return nil
	}
	cmd := s.adminCommand("maintenance [on|off]", "Suspend self-healing and rebalancing for a while", arkMaintenanceHelp, parse,
		s.reporting(change.apply, writeMaintenance))
	cmd.ValidArgs = []string{"on", "off"}
	cliutil.DurationVar(cmd.Flags(), &period, "for", time.Hour, "how long the maintenance lasts")
	cliutil.Range(cmd.Flags(), "for", time.Second, topology.MaxMaintenanceMs*time.Millisecond)
	return cmd
}

// settingsResult is the output of a command that shows or changes settings.
type settingsResult struct {
	*ark.Estimate
	DryRun bool `json:"dry_run,omitempty"`
	// Expiring counts the files and directories that a shorter --trash would delete. Only a dry run has it.
	Expiring int64 `json:"trash_expiring,omitempty"`
	shown    bool  // no change was asked for
}

// settingsChange has the flags of config or maintenance.
type settingsChange ark.Change

// apply makes the change. An empty one only reads the settings, which also works during an upgrade.
func (change *settingsChange) apply(ctx context.Context, c *ark.Client, _ []string) (settingsResult, error) {
	if *change != (settingsChange{DryRun: change.DryRun}) {
		e, err := c.Admin().Configure(ctx, ark.Change(*change))
		r := settingsResult{Estimate: e, DryRun: change.DryRun}
		if err == nil && change.DryRun && change.Trash != nil {
			r.Expiring, err = arkadmin.CountExpiring(ctx, c.Trash(), *change.Trash)
		}
		return r, err
	}
	s, err := c.Status(ctx)
	if err != nil {
		return settingsResult{}, err
	}
	m := s.Movement
	e := &ark.Estimate{Moves: len(m.Running) + m.Queued, Bytes: m.LeftBytes, LeftMs: m.LeftMs, Settings: s.Settings}
	return settingsResult{Estimate: e, DryRun: change.DryRun, shown: true}, nil
}

func writeConfig(w io.Writer, r settingsResult) {
	s := r.Settings
	fmt.Fprintf(w, "copies       %d\n", s.Copies)
	fmt.Fprintf(w, "heal-after   %s\n", arkadmin.Compact(time.Duration(s.HealAfterMs)*time.Millisecond))
	fmt.Fprintf(w, "move-rate    %s\n", moveRateOf(s))
	fmt.Fprintf(w, "inline-size  %s\n", inlineSizeOf(s))
	fmt.Fprintf(w, "rebalancing  %s\n", rebalancingOf(s))
	fmt.Fprintf(w, "maintenance  %s\n", maintenanceOf(s))
	trash, roles := "off", "off"
	if s.TrashMs > 0 {
		trash = arkadmin.Compact(time.Duration(s.TrashMs) * time.Millisecond)
	}
	if s.Roles {
		roles = "on"
	}
	fmt.Fprintf(w, "trash        %s\nroles        %s\n", trash, roles)
	r.writeConsequences(w)
}

func writeMaintenance(w io.Writer, r settingsResult) {
	fmt.Fprintf(w, "maintenance mode is %s\n", maintenanceOf(r.Settings))
	r.writeConsequences(w)
}

func (r settingsResult) writeRebalancing(w io.Writer) {
	fmt.Fprintf(w, "rebalancing is %s\n", rebalancingOf(r.Settings))
	r.writeConsequences(w)
}

func (r settingsResult) writeConsequences(w io.Writer) {
	if r.shown {
		return
	}
	if r.Expiring > 0 {
		fmt.Fprintf(w, "would delete %s from the trash for good\n", filesOf(r.Expiring, false))
	}
	writeEstimate(w, r.Estimate)
	if r.DryRun {
		fmt.Fprintln(w, cliutil.DryRunNote)
	}
}

func moveRateOf(s ark.Settings) string {
	if s.MoveRatePerDisk {
		return bytesOf(s.MoveRate) + "/s per disk"
	}
	return bytesOf(s.MoveRate) + "/s"
}

func inlineSizeOf(s ark.Settings) string {
	switch {
	case s.DefaultInlineSize:
		return bytesOf(s.InlineSize) + " (auto)"
	case s.InlineSize != s.MaxInlineSize:
		return fmt.Sprintf("%s (%s for now)", bytesOf(s.MaxInlineSize), bytesOf(s.InlineSize))
	}
	return bytesOf(s.InlineSize)
}

func rebalancingOf(s ark.Settings) string {
	switch {
	case s.RebalancingPaused:
		return "paused"
	case !s.MaintenanceUntil.IsZero():
		return "suspended for maintenance"
	}
	return "on"
}

func maintenanceOf(s ark.Settings) string {
	if s.MaintenanceUntil.IsZero() {
		return "off"
	}
	return "on until " + s.MaintenanceUntil.Format(time.RFC3339)
}

// parseMoveRate returns bytes per second. It needs a unit, because --scrub-rate counts in MiB and JSON in bytes.
func parseMoveRate(text string) (rate int64, auto bool, err error) {
	if text == "auto" {
		return 0, true, nil
	}
	n, err := bytesize.ParseRate(text)
	if err == nil && (n < topology.MinMoveRate || n > topology.MaxMoveRate) {
		err = fmt.Errorf("it is out of range; use %dKiB to %dTiB", topology.MinMoveRate>>10, topology.MaxMoveRate>>40)
	}
	return n, false, err
}

// parseInlineSize returns bytes.
func parseInlineSize(text string) (size *int64, auto bool, err error) {
	if text == "auto" {
		return nil, true, nil
	}
	n, err := bytesize.Parse(text)
	if err == nil && n > topology.MaxInline {
		err = fmt.Errorf(`it is out of range; use 0 to %dKiB, or "auto"`, topology.MaxInline>>10)
	}
	return &n, false, err
}

// writeEstimate prints what remains to be copied after a change, or would after a dry run.
func writeEstimate(w io.Writer, e *ark.Estimate) {
	switch {
	case e.Moves > 0 && e.Bytes == 0:
		fmt.Fprintf(w, "to change: %d replicas, with no data to copy\n", e.Moves)
	case e.Moves > 0:
		fmt.Fprintf(w, "to copy: %s in %d replicas, about %s at %s\n",
			bytesOf(e.Bytes), e.Moves, arkadmin.Roughly(e.LeftMs), moveRateOf(e.Settings))
	}
	for _, note := range e.Notes {
		fmt.Fprintf(w, "note: %s\n", note)
	}
}
