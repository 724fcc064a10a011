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
)

const execHelp = `With --exec, a command runs once at the start and again after changes, never concurrently. Changes during a
run trigger one more run, so the last run sees the last change. The events since the previous run are on its
standard input. A failure is reported, and the next change runs the command again.`

// execGrace is what the command gets to end when the watch does.
const execGrace = 10 * time.Second

// runEach runs the command behind the path for the events of a watch.
func (f *watchFlags) runEach(ctx context.Context, s *Shell, cmd *cobra.Command, command []string, c *client.Client, w *client.Watch) error {
	logqueue.Protect()
	signals, stop := catchSignals()
	defer stop()
	var input bytes.Buffer
	for seen := 0; ; {
		job := child{args: command, in: bytes.NewReader(input.Bytes()), out: cmd.OutOrStdout(), err: cmd.ErrOrStderr(), grace: execGrace}
		code := cliutil.ExitCode(job.run(ctx, signals))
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
			select {
			case e, ok := <-w.Events():
				if !ok {
					return w.Err()
				}
				if err := f.print(ctx, s, c, &input, e); err != nil {
					return err
				}
				seen++
			case s := <-signals:
				return signalled(s)
			case <-ctx.Done():
				return nil
			}
		}
	}
}
