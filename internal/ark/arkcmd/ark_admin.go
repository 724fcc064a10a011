package arkcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"gopherwood/ark"
	arkadmin "gopherwood/internal/ark/admin"
	"gopherwood/internal/platform/cliutil"
)

const arkAdminHelp = arkServersHelp + `

Exit codes: 0 success, 1 other failure, 2 usage error, 5 not allowed for the certificate's role, 8 timed out,
10 refused by the cluster, and nothing was changed.`

// adminCommand makes a command that uses [ark.Admin].
func (s *arkShell) adminCommand(use, short, long string, args cobra.PositionalArgs, run arkRun) *cobra.Command {
	cmd := s.command(use, short, long, args, func(ctx context.Context, cmd *cobra.Command, c *ark.Client, args []string) error {
		err := run(ctx, cmd, c, args)
		if _, refused := errors.AsType[*ark.RefusedError](err); refused {
			return &cliutil.CodeError{Code: cliutil.ExitRefused, Err: err}
		}
		return err
	})
	cmd.Long = strings.TrimSuffix(cmd.Long, arkHelp) + arkAdminHelp
	cmd.Flags().BoolVar(&s.json, "json", false, "print JSON")
	return cmd
}

// waiter returns what waits for data movement on behalf of a command.
func (s *arkShell) waiter(cmd *cobra.Command, c *ark.Client) *moveWaiter {
	return &moveWaiter{status: c.Status, patience: s.timeout, display: newMoveDisplay(cmd.ErrOrStderr())}
}

// describeWaitTimeout corrects the help of --timeout for a command that waits.
func describeWaitTimeout(cmd *cobra.Command) {
	cmd.Flags().Lookup("timeout").Usage = "how long to retry unreachable servers; it does not limit the wait for moves"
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

// progressOf is one line about the moves that are running or queued.
func progressOf(m ark.Movement) string {
	moves, total := fmt.Sprintf("%d moves running, %d queued", len(m.Running), m.Queued), m.DoneBytes+m.LeftBytes
	if total <= 0 {
		return moves
	}
	line := fmt.Sprintf("%d%% of %s", 100*m.DoneBytes/total, bytesOf(total))
	if m.LeftMs > 0 {
		line += fmt.Sprintf(", about %s left", arkadmin.Roughly(m.LeftMs))
	}
	if m.Rate > 0 {
		line += fmt.Sprintf(", %s/s", bytesOf(m.Rate))
	}
	return line + "; " + moves
}
