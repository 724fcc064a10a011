package clustercmd

import (
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"gopherwood/internal/cluster/recovery"
	"gopherwood/internal/platform/cliutil"
)

const moveLogHelp = `Move a stopped server's Raft log to its log directory (dataLogDir), or to another one. Snapshots stay in the
data directory. With the data directory itself as --to, the log moves back.

The command can be interrupted at any time: the log is then whole in one of the two places. Run it again, with
either of them. In an ensemble, move one server's log at a time.

Exit codes: 0 success, 1 other failure, 2 usage error.`

func newMoveLogCmd() *cobra.Command {
	var dataDir, to string
	cmd := &cobra.Command{
		Use:   "move-log --data-dir DIR --to DIR",
		Short: "Move a stopped server's Raft log to another disk, or back",
		Long:  moveLogHelp,
		Args:  cliutil.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if dataDir == "" || to == "" {
				return cliutil.Usagef("--data-dir and --to are required: the server's data directory, and where its log is to be")
			}
			segments, err := recovery.MoveLog(dataDir, to)
			switch {
			case err != nil:
			case segments == "":
				_, err = fmt.Fprintln(cmd.OutOrStdout(), "The Raft log is in the data directory. Remove dataLogDir from the server's configuration, and start it.")
			default:
				_, err = fmt.Fprintf(cmd.OutOrStdout(), "The Raft log is in %s. Start the server with dataLogDir=%s.\n",
					cliutil.Printable(segments), cliutil.Printable(filepath.Dir(segments)))
			}
			return err
		},
	}
	cmd.Flags().StringVar(&dataDir, "data-dir", "", "the server's data directory (dataDir)")
	cmd.Flags().StringVar(&to, "to", "", "the log directory (dataLogDir), or the data directory to move the log back")
	return cmd
}
