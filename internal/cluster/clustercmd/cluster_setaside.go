package clustercmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"gopherwood/internal/cluster/recovery"
	"gopherwood/internal/platform/cliutil"
)

const setAsideHelp = `Move a stopped server's data into DIR/old, before a recovery or a restore, or to let it rejoin.

An earlier DIR/old becomes DIR/old-1, or gets the next free number. The myid file and the log directory stay where they
are, and nothing is deleted. If the command is interrupted, run it again, with or without --undo.

Exit codes: 0 success, 1 other failure, 2 usage error, 10 the server is running, or --undo is not possible.`

func newSetAsideCmd() *cobra.Command {
	var undo, dryRun bool
	cmd := &cobra.Command{
		Use:   "set-aside DIR",
		Short: "Move a stopped server's data into DIR/old, or back",
		Long:  setAsideHelp,
		Args:  cliutil.UsageArgs(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			moves, err := recovery.SetAside(args[0], undo, dryRun)
			for _, m := range moves {
				fmt.Fprintf(cmd.OutOrStdout(), "move %q to %q\n", m.From, m.To)
			}
			if err == nil && (dryRun || len(moves) == 0) {
				_, err = fmt.Fprintln(cmd.OutOrStdout(), "nothing was changed")
			}
			return err
		},
	}
	cmd.Flags().BoolVar(&undo, "undo", false, "move DIR/old back, if no server has run with the data that replaced it")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "print the moves, and change nothing")
	return cmd
}
