package arkcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/ark"
	"gopherwood/internal/platform/cliutil"
)

const arkFsckHelp = `Reads every replica of every file, repairs corrupt ones, and names the files that have a problem:

  missing       no serving replica has some of the written data
  corrupt       no serving replica has it intact
  unavailable   the data is on servers or disks that are down
  outdated      a newer version of some data is in quarantine
  overwritten   it was changed after the backup that was restored
  degraded      readable, but a corrupt replica could not be repaired

It also lists orphaned chunks, which belong to no file: usually those written after a backup that was
restored. The file system stays in use meanwhile. Exit code 11: a file has a problem, or a replica is absent.`

func newArkFsckCmd() *cobra.Command {
	s := &arkShell{}
	var o ark.CheckOptions
	validate := func(cmd *cobra.Command, args []string) error {
		if o.Salvage && o.DeleteOrphans {
			return errors.New("--salvage keeps what --delete-orphans deletes: give one of them")
		}
		return cobra.NoArgs(cmd, args)
	}
	cmd := s.command("fsck", "Verify all files; report corruption and orphaned chunks", arkFsckHelp, validate,
		func(ctx context.Context, cmd *cobra.Command, c *ark.Client, _ []string) error {
			display := cliutil.NewProgress(cmd.ErrOrStderr(), 0)
			if display.Terminal {
				o.Progress = func(s ark.CheckSummary) {
					display.Show(fmt.Sprintf("checked %d chunk replicas, %s", s.CheckedChunks, bytesOf(s.CheckedBytes)))
				}
			}
			if s.dryRun {
				o.Salvage, o.DeleteOrphans, o.AcceptOverwritten = false, false, false
			}
			r, err := c.Check(ctx, o)
			if display.Clear(); err != nil {
				return err
			}
			err = s.show(cmd.OutOrStdout(), r, arkReport{r}.writeCheck)
			if err == nil && o.AcceptOverwritten && r.AbsentReplicas == 0 {
				cmd.PrintErrln("the overwritten files are readable now; the exit code is that of a second check")
				r, err = c.Check(ctx, ark.CheckOptions{Quick: o.Quick})
			}
			if err != nil {
				return err
			}
			return arkReport{r}.checkVerdict()
		})
	f := cmd.Flags()
	f.BoolVar(&o.Quick, "quick", false, "compare with the disks' chunk tables only, and read no data")
	f.BoolVar(&o.Salvage, "salvage", false, "turn orphaned chunks into files in /lost+found, and put quarantined chunks back where a file's are lost or older")
	f.BoolVar(&o.AcceptOverwritten, "accept-overwritten", false, "make overwritten files readable as they are")
	f.BoolVar(&o.DeleteOrphans, "delete-orphans", false, "delete orphaned chunks now, and the quarantined chunks of healthy files")
	f.BoolVar(&s.dryRun, "dry-run", false,
		"only list what the other flags would act on; corrupt replicas are still repaired")
	return s.withJSON(cmd)
}

// arkReport presents the result of fsck or promote.
type arkReport struct{ *ark.Report }

func (r arkReport) checkVerdict() error {
	switch {
	case r.AffectedFiles > 0 && r.QuarantinedChunks > 0 && r.AbsentReplicas == 0:
		return &cliutil.CodeError{Code: cliutil.ExitUnhealthy, Err: fmt.Errorf("%d files have problems, and the quarantine may have their data: try --salvage before you remove them", r.AffectedFiles)}
	case r.DamagedFiles > 0 && r.AbsentReplicas == 0:
		return &cliutil.CodeError{Code: cliutil.ExitUnhealthy, Err: fmt.Errorf("%d files have lost data: put them "+
			"again, or remove them or their snapshots; then run this again", r.DamagedFiles)}
	case r.AbsentReplicas > 0:
		return &cliutil.CodeError{Code: cliutil.ExitUnhealthy, Err: fmt.Errorf("%d chain replicas are down or resyncing, and were not checked: see gopherwood ark status", r.AbsentReplicas)}
	case slices.ContainsFunc(r.Files, func(f ark.FileProblem) bool { return f.Problem == "overwritten" }):
		return &cliutil.CodeError{Code: cliutil.ExitUnhealthy, Err: fmt.Errorf("%d files have problems; overwritten ones were changed after the restored backup, "+
			"and may have a wrong length: replace or remove them, or keep this list; "+
			"--accept-overwritten lists them a last time, and makes them readable", r.AffectedFiles)}
	case r.AffectedFiles > 0:
		return &cliutil.CodeError{Code: cliutil.ExitUnhealthy, Err: fmt.Errorf("%d files have problems", r.AffectedFiles)}
	}
	return nil
}

func (r arkReport) writeFiles(w io.Writer) {
	for _, f := range r.Files {
		fmt.Fprintf(w, "%-11s  %s  (%d chunks, from byte %d)\n", f.Problem, cliutil.Printable(f.Path), f.Chunks, f.Offset)
	}
	if more := r.AffectedFiles - int64(len(r.Files)); more > 0 {
		fmt.Fprintf(w, "and %d more files\n", more)
	}
}

func (r arkReport) writeCheck(w io.Writer) {
	r.writeFiles(w)
	for _, o := range r.Orphans {
		fmt.Fprintf(w, "%-11s  inode %d  (%d chunks, %s, written %s)\n", "orphaned", o.Inode, o.Chunks, bytesOf(o.Bytes), o.Written.Format(time.RFC3339))
	}
	fmt.Fprintf(w, "checked %d files and %d chunk replicas (%s): %d files have problems\n", r.CheckedFiles, r.CheckedChunks, bytesOf(r.CheckedBytes), r.AffectedFiles)
	for _, line := range []struct {
		n    int64
		text string
	}{
		{r.RepairedChunks, "corrupt chunk replicas were repaired"},
		{r.SalvagedChunks, "chunks were salvaged; those without a file are in /lost+found"},
		{r.DeletedChunks, "orphaned or displaced chunks were deleted"},
		{r.OrphanedChunks, fmt.Sprintf("orphaned chunks (%s) are quarantined until %s: see --salvage and --delete-orphans", bytesOf(r.OrphanedBytes), r.OrphansExpire.Format(time.RFC3339))},
		{r.QuarantinedChunks, "chunks that a resync displaced are quarantined: see --salvage and --delete-orphans"},
	} {
		if line.n > 0 {
			fmt.Fprintln(w, line.n, line.text)
		}
	}
}

const arkPromoteHelp = `A chain is unavailable when every replica with its latest writes is down. If one of those disks can be
brought back, do that: nothing is lost. If not, this command lists the files that would lose data:

  missing    reading the lost parts will be an error
  outdated   open or written in place, and may go back to older contents

Nothing changes without --apply. Exit code 10: some chain could not be promoted.`

var errNotPromoted error = &cliutil.CodeError{
	Code: cliutil.ExitRefused, Err: errors.New("not all chains were promoted: see the list, and run the command again"),
}

func newArkPromoteCmd() *cobra.Command {
	s := &arkShell{}
	var o ark.PromoteOptions
	cmd := s.command("promote", "Restart unavailable chains from an older replica", arkPromoteHelp, cobra.NoArgs,
		func(ctx context.Context, cmd *cobra.Command, c *ark.Client, _ []string) error {
			o.Apply = o.Apply && !s.dryRun
			r, err := c.Promote(ctx, o)
			if err != nil {
				return err
			}
			err = s.show(cmd.OutOrStdout(), r, func(w io.Writer) { arkReport{r}.writePromotions(w, o) })
			if o.Apply && slices.ContainsFunc(r.Promotions, func(p ark.Promotion) bool { return !p.Applied }) {
				return cmp.Or(err, errNotPromoted)
			}
			return err
		})
	cmd.Flags().BoolVar(&o.Apply, "apply", false, "promote, and accept the loss")
	cliutil.DryRunVar(cmd.Flags(), &s.dryRun, "list the files even with --apply")
	return s.withJSON(cmd)
}

func (r arkReport) writePromotions(w io.Writer, o ark.PromoteOptions) {
	for _, p := range r.Promotions {
		source := fmt.Sprintf("the replica on server %d, disk %d", p.Server, p.Disk)
		switch {
		case p.Applied:
			fmt.Fprintf(w, "chain %d: promoted %s\n", p.Chain, source)
		case p.Server == 0:
			fmt.Fprintf(w, "chain %d: no replica is running; start one of the servers %v, with an empty disk if need be\n", p.Chain, p.WaitsFor)
		case o.Apply:
			fmt.Fprintf(w, "chain %d: not promoted, because its replicas have just changed\n", p.Chain)
		default:
			fmt.Fprintf(w, "chain %d: waits for the original disks of servers %v; would promote %s\n", p.Chain, p.WaitsFor, source)
		}
	}
	r.writeFiles(w)
	switch {
	case len(r.Promotions) == 0:
		fmt.Fprintln(w, "all chains are available: there is nothing to promote")
	case o.Apply:
		fmt.Fprintf(w, "%d files are affected; keep this list, because fsck can't tell an outdated file later\n", r.AffectedFiles)
	default:
		fmt.Fprintf(w, "%d files would be affected; nothing was changed. If those disks are lost for good, add --apply\n", r.AffectedFiles)
	}
}
