package cliutil

import (
	"context"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"
)

// UsageArgs marks a wrong number of arguments as wrong usage.
func UsageArgs(check cobra.PositionalArgs) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if err := check(cmd, args); err != nil {
			return Usagef("%w; usage: %s", err, cmd.UseLine())
		}
		return nil
	}
}

// Until is a context that also ends with Ctrl-C or SIGTERM.
func Until(ctx context.Context) (context.Context, context.CancelFunc) {
	return signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
}

// IsTerminal says whether w is a person's screen.
func IsTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// TerminalWidth is the number of columns of w; 0 if it is not a terminal.
func TerminalWidth(w io.Writer) (width int) {
	if f, ok := w.(*os.File); ok {
		width, _, _ = term.GetSize(int(f.Fd()))
	}
	return max(width, 0) // a failure gives 0 or -1
}

// CheckTimeout refuses a time in which nothing can be done.
func CheckTimeout(d time.Duration) error {
	if d <= 0 {
		return Usagef("--timeout %v is out of range; use more than 0", d)
	}
	return nil
}
