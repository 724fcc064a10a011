package shell

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/client"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/logqueue"
	"gopherwood/internal/platform/watchdog"
)

const execHelp = `With --exec, a command runs once at the start and again after changes, never concurrently. Changes during a
run trigger one more run, so the last run sees the last change. The events since the previous run are on its
standard input. A failure is reported, and the next change runs the command again.`

// execGrace is what the command gets to end when the watch does.
const execGrace = 10 * time.Second

// runEach runs the command behind the path for the events of a watch.
func (f *watchFlags) runEach(ctx context.Context, cmd *cobra.Command, command []string, c *client.Client, w *client.Watch) error {
	logqueue.Protect()
	signals, stop := catchSignals()
	defer stop()
	var input bytes.Buffer
	for seen := 0; ; {
		job := watchdog.Job{Args: command, Stdin: bytes.NewReader(input.Bytes()), Grace: execGrace}
		code := cliutil.ExitCode(runChild(ctx, cmd, job, signals))
		switch {
		case ctx.Err() != nil || f.count > 0 && seen >= f.count:
			return nil
		case code == ExitNotFound || code == exitCantRun:
			return &cliutil.CodeError{Err: fmt.Errorf("%s can't be run", command[0]), Code: code}
		case code != 0:
			fmt.Fprintf(logqueue.For(cmd.ErrOrStderr()), "%s exited with code %d; the next change runs it again\n",
				command[0], code)
		}
		input.Reset()
		for first := true; first || len(w.Events()) > 0; first = false {
			if more, err := f.printNext(ctx, c, w, &input, signals); !more {
				return err
			}
			seen++
		}
	}
}
