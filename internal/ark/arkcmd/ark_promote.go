package arkcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"gopherwood/ark"
	"gopherwood/internal/platform/cliutil"
)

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
	cmd.Flags().BoolVar(&s.json, "json", false, "print JSON")
	return cmd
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
