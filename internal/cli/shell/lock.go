package shell

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/client"
	"gopherwood/client/recipe"
	"gopherwood/internal/cli/cliutil"
)

// holder runs a command while it holds something.
type holder struct {
	Shell
	wait    time.Duration
	noWait  bool
	session time.Duration
	names   string
}

func (h *holder) flags(cmd *cobra.Command) {
	h.Shell.flags(cmd)
	f := cmd.Flags()
	f.DurationVarP(&h.wait, "wait", "w", 0, "give up after so long; 0: never")
	f.DurationVar(&h.session, "session", cliutil.DefaultTimeout, "how long others wait at most if this machine dies")
	f.StringVar(&h.names, "names", "", "whose names the nodes have: curator or kazoo; default: as those that are there")
	cmd.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return ownError(cliutil.UsageError{Err: err}) })
}

func newLockCmd() *cobra.Command {
	h := &holder{}
	cmd := &cobra.Command{
		Use:   "lock PATH -- COMMAND [ARGUMENT…]",
		Short: "Run a command while nobody else has a lock",
		Long: `Run a command while nobody else has a lock.

It waits for its turn, runs the command, and gives the lock back when that ends. Programs that use Apache Curator or kazoo can have the
same lock. Signals go to the command and to all that it has started. If the ensemble can't be reached for so long that somebody
else may get the lock, they are stopped before that.

GOPHERWOOD_TOKEN is a number that grows with each holder: whatever the lock protects can refuse a lower one than it has seen.

` + childCodesHelp,
		Args: childArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			names, err := h.library()
			if err != nil {
				return err
			}
			return h.run(cmd, args, "the lock", func(ctx context.Context, c *client.Client) (*recipe.Held, error) {
				l := &recipe.Lock{Client: c, Path: args[0], Names: names, Data: []byte(ownName())}
				if h.noWait {
					return l.Try(ctx)
				}
				return l.Acquire(ctx)
			})
		},
	}
	h.flags(cmd)
	cmd.Flags().BoolVarP(&h.noWait, "no-wait", "n", false, "don't wait if somebody has it: exit code 124")
	return cmd
}

// childArgs wants so many arguments, and a command behind "--".
func childArgs(n int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if dash := cmd.ArgsLenAtDash(); dash != n || len(args) == n {
			return ownError(cliutil.Usagef("usage: %s", cmd.UseLine()))
		}
		return checkOwnPath(args[0])
	}
}

func checkOwnPath(path string) error { return ownError(checkPath(path)) }

func (h *holder) library() (recipe.Names, error) {
	switch h.names {
	case "":
		return recipe.AnyNames, nil
	case "curator":
		return recipe.CuratorNames, nil
	case "kazoo":
		return recipe.KazooNames, nil
	}
	return 0, ownError(cliutil.Usagef("--names %q: there are curator and kazoo", h.names))
}

// run waits for what hold waits for, and runs the command behind the path while it lasts.
func (h *holder) run(cmd *cobra.Command, args []string, what string, hold func(context.Context, *client.Client) (*recipe.Held, error)) error {
	signals, stop := catchSignals()
	defer stop()
	ctx, cancel := context.WithCancel(cmd.Context())
	defer cancel()
	type got struct {
		c    *client.Client
		held *recipe.Held
		err  error
	}
	ready := make(chan got, 1)
	go func() {
		var g got
		g.c, g.held, g.err = h.acquire(ctx, hold)
		ready <- g
	}()
	var g got
	select {
	case g = <-ready:
	case s := <-signals:
		cancel()
		if g = <-ready; g.held != nil {
			g.err = g.held.Release()
		}
		if g.c != nil {
			leave(ctx, g.c)
		}
		return signalled(s)
	}
	if g.c != nil {
		defer g.c.Close()
	}
	switch {
	case errors.Is(g.err, recipe.ErrHeld):
		return &cliutil.CodeError{Err: fmt.Errorf("somebody else has %s %s", what, args[0]), Code: exitLate}
	case errors.Is(g.err, context.DeadlineExceeded) && g.c != nil:
		return &cliutil.CodeError{Err: fmt.Errorf("%s %s was not to be had within %v", what, args[0], h.wait), Code: exitLate}
	case g.err != nil:
		return ownError(g.err)
	}
	job := child{
		args: args[1:], env: []string{"GOPHERWOOD_TOKEN=" + strconv.FormatInt(g.held.Token, 10)}, out: cmd.OutOrStdout(), err: cmd.ErrOrStderr(),
		grace: g.c.SessionTimeout() / 6, // of the third that is left when the context ends
	}
	err := job.run(g.held.Context(), signals)
	if g.held.Context().Err() != nil {
		err = &cliutil.CodeError{Err: fmt.Errorf("%s %s is lost, so the command was stopped: %w", what, args[0], context.Cause(g.held.Context())), Code: ExitOwn}
	}
	if left := g.held.Release(); left != nil {
		fmt.Fprintln(cmd.ErrOrStderr(), "gopherwood: "+cliutil.Explain(left))
	}
	return err
}

// acquire connects, and waits for what is to be held.
func (h *holder) acquire(ctx context.Context, hold func(context.Context, *client.Client) (*recipe.Held, error)) (*client.Client, *recipe.Held, error) {
	first, cancel := context.WithTimeout(ctx, h.timeout)
	defer cancel()
	q := h.inquire(first)
	c, err := h.connect(first, client.Options{SessionTimeout: h.session})
	if err != nil {
		return nil, nil, q.explain(err)
	}
	if h.wait > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, h.wait)
		defer cancel()
	}
	held, err := hold(ctx, c)
	return c, held, err
}
