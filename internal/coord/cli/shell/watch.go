package shell

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/client"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/logqueue"
	"gopherwood/internal/platform/watchdog"
	"gopherwood/zk"
)

func newWatchCmd() *cobra.Command {
	f := &watchFlags{}
	cmd := &cobra.Command{
		Use:   "watch PATH [--exec -- COMMAND [ARGUMENT…]]",
		Short: "Print a znode's watch events until Ctrl-C",
		Long: "Print a znode's watch events until Ctrl-C.\n\nOne event per line; the znode need not exist. The watch survives failover to another server;" +
			"\na \"Reconnected\" line means that events may have been missed. Against ZooKeeper it requires 3.6 or later.\n\n" + execHelp + "\n\n" + cliutil.ExitCodesHelp,
		Args: func(cmd *cobra.Command, args []string) error {
			if f.exec && cmd.ArgsLenAtDash() == 1 && len(args) > 1 {
				return nil
			}
			if f.exec {
				return cliutil.Usagef("--exec needs a command after --; usage: %s", cmd.UseLine())
			}
			return cliutil.UsageArgs(cobra.ExactArgs(1))(cmd, args)
		},
		RunE: f.run,
	}
	f.flags(cmd)
	cmd.Flags().BoolVarP(&f.recursive, "recursive", "R", false, "watch the whole subtree; reports only creations, deletions and data changes")
	cmd.Flags().BoolVarP(&f.data, "data", "d", false, "print the data after each change")
	cmd.Flags().BoolVar(&f.exec, "exec", false, "run a command after changes")
	cmd.Flags().IntVarP(&f.count, "count", "n", 0, "exit after this many events; 0 for no limit")
	cliutil.AtLeast(cmd.Flags(), "count", 0)
	return cmd
}

// watchBuffer is how many events may wait to be printed: bursts are long, terminals are slow.
const watchBuffer = 1 << 16

type watchFlags struct {
	Shell
	recursive, data, exec bool
	count                 int
}

func (f *watchFlags) run(cmd *cobra.Command, args []string) error {
	if err := checkPath(args[0]); err != nil {
		return err
	}
	return untilStopped(cmd, func(ctx context.Context) error { return f.follow(ctx, cmd, args) })
}

// untilStopped calls do with a context that Ctrl-C or SIGTERM ends, which is then no failure.
func untilStopped(cmd *cobra.Command, do func(context.Context) error) error {
	ctx, cancel := cliutil.Until(cmd.Context())
	defer cancel()
	err := do(ctx)
	if ctx.Err() != nil { // told to stop, at whatever moment
		return nil
	}
	return err
}

func (f *watchFlags) follow(ctx context.Context, cmd *cobra.Command, args []string) error {
	first, cancelFirst := context.WithTimeout(ctx, f.timeout)
	defer cancelFirst()
	c, err := f.connectInTime(first, client.Options{
		WatchBuffer: watchBuffer,
		OnState:     func(change client.StateChange) { reportState(logqueue.For(cmd.ErrOrStderr()), change) },
	})
	if err != nil {
		return err
	}
	defer c.Close()
	mode := zk.AddWatchPersistent
	if f.recursive {
		mode = zk.AddWatchPersistentRecursive
	}
	w, err := c.AddWatch(first, args[0], mode)
	if err != nil {
		return err
	}
	if f.exec {
		return f.runEach(ctx, cmd, args[1:], c, w)
	}
	for seen := 0; f.count == 0 || seen < f.count; seen++ {
		if err := f.printNext(ctx, c, w, cmd.OutOrStdout(), nil); err != nil {
			return err
		}
	}
	return nil
}

// printNext waits for an event and prints it.
func (f *watchFlags) printNext(
	ctx context.Context, c *client.Client, w *client.Watch, out io.Writer, signals <-chan os.Signal,
) error {
	select {
	case e, ok := <-w.Events():
		if !ok {
			return w.Err()
		}
		return f.print(ctx, c, out, e)
	case s := <-signals:
		return signalled(s)
	case <-ctx.Done():
		return ctx.Err()
	}
}

// reportState tells the person at the terminal about the connection; scripts find it on standard error.
func reportState(w io.Writer, s client.StateChange) {
	switch s.State {
	case zk.StateDisconnected:
		fmt.Fprintf(w, "lost the connection to %s: %v\n", s.Server, cliutil.Explain(s.Err))
	case zk.StateSyncConnected:
		if cliutil.IsTerminal(w) {
			fmt.Fprintf(w, "connected to %s\n", s.Server)
		}
	}
}

// print prints one event, with the data as it is now if asked for.
func (f *watchFlags) print(ctx context.Context, c *client.Client, out io.Writer, e client.Event) error {
	v := struct {
		Time string `json:"time"`
		Type string `json:"type"`
		Path string `json:"path"`
		Zxid string `json:"zxid,omitempty"`
		wire.JSONData
	}{Time: when(time.Now().UnixMilli()), Type: eventName(e.Type), Path: e.Path}
	if e.Zxid != 0 {
		v.Zxid = cliutil.Hex(e.Zxid)
	}
	if f.data && e.Type != zk.EventNodeDeleted {
		data, _, err := c.Get(ctx, e.Path)
		if err != nil && !errors.Is(err, zk.ErrNoNode) {
			return err
		}
		v.JSONData = wire.JSONDataOf(data)
	}
	line := fmt.Sprintf("%s %s %s", v.Time, v.Type, v.Path)
	switch {
	case v.Data != nil:
		line += " " + strconv.Quote(*v.Data)
	case v.DataBase64 != nil:
		line += " base64:" + base64.StdEncoding.EncodeToString(v.DataBase64)
	}
	return f.emitf(out, v, "%s\n", line)
}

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
			if err := f.printNext(ctx, c, w, &input, signals); err != nil {
				return err
			}
			seen++
		}
	}
}
