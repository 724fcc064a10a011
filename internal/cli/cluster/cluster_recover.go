package cluster

import (
	"fmt"

	"github.com/spf13/cobra"

	"gopherwood/internal/cli/cliutil"
	"gopherwood/internal/ops/recovery"
)

const recoverHelp = `Rebuild an ensemble that has lost its quorum for good, from a survivor's data directory.

It works offline and leaves the survivors unchanged. The new data directory has the whole log of the best survivor, so
every acknowledged write on any of the disks named. All sessions end, and zxids continue above the old ones.

  1. Stop all servers, and move their data directories aside.
  2. Compare the survivors with --dry-run: the highest TERM wins, then the highest INDEX.
  3. Recover on ONE server.
  4. Start it, and then the others with empty directories. They vote once all of them have joined.

Old servers that return with their data are fenced. If a majority of the voters still has its data, don't recover: start
those, and the others with empty directories. It works for every service that embeds package replica.

Exit codes: 0 done, 1 any other failure, 2 wrong usage, 10 known data loss without --allow-data-loss.`

func newRecoverCmd() *cobra.Command {
	var f rebuildFlags
	cmd := &cobra.Command{
		Use:   "recover SURVIVOR_DIR... --data-dir DIR",
		Short: "Rebuild an ensemble that has lost its quorum, from a survivor's data directory",
		Long:  recoverHelp,
		Example: `  gopherwood cluster recover --dry-run /mnt/server1 /mnt/server4
  gopherwood cluster recover /var/lib/gopherwood.old --data-dir /var/lib/gopherwood`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 || f.Dir == "" && !f.DryRun {
				return cliutil.Usagef("name a survivor's data directory, and the new one to make: gopherwood cluster recover SURVIVOR_DIR --data-dir DIR")
			}
			report, err := recovery.Recover(f.options(cmd), args)
			if err == nil {
				return f.print(cmd, report, report.String())
			}
			if report != nil {
				fmt.Fprint(cmd.ErrOrStderr(), report.Table())
			}
			return err
		},
	}
	f.declare(cmd, "the ID of the server that will use it (default: DIR/myid, or that of the only survivor)")
	cmd.Flags().BoolVar(&f.AllowDataLoss, "allow-data-loss", false, "use a survivor that is corrupt, fenced or an old copy")
	return cmd
}
