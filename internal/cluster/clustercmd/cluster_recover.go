package clustercmd

import (
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"gopherwood/internal/cluster/recovery"
	"gopherwood/internal/engine/fsm"
	"gopherwood/internal/platform/cliutil"
)

const recoverHelp = `Recover from permanent quorum loss, using a surviving server's data directory.

Recovery runs offline and does not modify the survivors. The new data directory gets the whole Raft log of
the most up-to-date survivor, and so every acknowledged write on any of the given disks. All sessions end,
and zxids continue above the old ones.

  1. Compare survivors with --dry-run: highest TERM wins, then highest INDEX.
  2. Stop all servers, and run "gopherwood cluster set-aside" on each.
  3. Recover on ONE server.
  4. Start it, then the others. They become voters once all of them have
     joined.

Old servers that return with their data are fenced. If a majority of the voters still has its data, do not
recover: start those, and the others with empty directories. This works for any service that embeds package
replica. If the service keeps its state in a database, the recovered server needs the chosen survivor's;
Ark's is verified and copied.

If a command makes every server panic or hang, prefer a corrected release. Otherwise add --skip-command with the ID in a
server's log, and with those of the copies that the dry run lists. Later commands may then get other results.

Exit codes: 0 success, 1 other failure, 2 usage error, 10 known data loss without --allow-data-loss.`

func newRecoverCmd(described services) *cobra.Command {
	f := rebuildFlags{Options: recovery.Options{Services: described.recoveries()}}
	cmd := &cobra.Command{
		Use:   "recover SURVIVOR_DIR... --data-dir DIR",
		Short: "Recover from quorum loss with a survivor's data directory",
		Long:  recoverHelp,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 || f.Dir == "" && !f.DryRun {
				return cliutil.Usagef("a survivor's data directory and a new --data-dir are required: gopherwood cluster recover SURVIVOR_DIR --data-dir DIR")
			}
			report, err := recovery.Recover(f.options(cmd), args)
			if err == nil {
				return emit(cmd.OutOrStdout(), f.json, report, report.String())
			}
			if report != nil {
				fmt.Fprint(cmd.ErrOrStderr(), report.Table())
			}
			return err
		},
	}
	f.declare(cmd, "the ID of the server that will use it (default: DIR/myid, or that of the only survivor)")
	cmd.Flags().StringArrayVar(&f.LogDirs, "data-log-dir", nil, "a survivor's dataLogDir, if it is no longer at the path that the server used; repeatable")
	cmd.Flags().BoolVar(&f.AllowDataLoss, "allow-data-loss", false,
		"use a survivor that is corrupt, fenced or an old copy, leave newer data behind, and skip commands")
	cmd.Flags().Var(commandIDs(&f.Skip), "skip-command",
		"leave out the command with this ID; repeatable; needs --allow-data-loss")
	return cmd
}

// commandIDs is a repeatable flag.
func commandIDs(all *[]fsm.CommandID) pflag.Value {
	return cliutil.Func("id", func(text string) error {
		var id fsm.CommandID
		err := id.UnmarshalText([]byte(text))
		*all = append(*all, id)
		return err
	})
}
