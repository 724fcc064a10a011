package shell

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/client"
	"gopherwood/client/recipe"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/logqueue"
	"gopherwood/internal/platform/watchdog"
)

// holder runs a command while it holds something.
type holder struct {
	Shell
	wait    patience
	session time.Duration
	names   string
}

func (h *holder) flags(cmd *cobra.Command) {
	h.Shell.flags(cmd)
	f := cmd.Flags()
	f.VarP(waitFlag{&h.wait, true}, "within", "w", "give up after this duration or number of seconds, like flock -w; 0 does not wait")
	f.Var(waitFlag{&h.wait, false}, "wait", "like --within, but 0 waits forever")
	f.BoolVarP(&h.wait.none, "no-wait", "n", false, "exit with 124 instead of waiting")
	cliutil.DurationVar(f, &h.session, "session", cliutil.DefaultTimeout,
		"session timeout: the longest that others wait if this machine fails")
	f.StringVar(&h.names, "names", "", "znode naming scheme: curator, kazoo, or a single recipe (default: match the existing znodes)")
	cliutil.AtLeast(f, "within", time.Duration(0))
	cliutil.AtLeast(f, "wait", time.Duration(0))
	cliutil.Range(f, "session", 0, cliutil.MaxSessionTimeout)
	cmd.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return ownError(cliutil.UsageError{Err: err}) })
}

func newLockCmd() *cobra.Command {
	h := &holder{}
	cmd := &cobra.Command{
		Use:   "lock PATH -- COMMAND [ARGUMENT…]",
		Short: "Run a command while holding a distributed lock",
		Long: `Run a command while holding a distributed lock.

Acquires the lock, runs the command, and releases the lock when it exits. Signals are forwarded to the
command and all its descendants, including daemons. They are stopped when the command exits. If the ensemble
is unreachable, or gopherwood is killed or suspended, they are stopped before another client can acquire the
lock.

` + namesHelp + `


GOPHERWOOD_TOKEN holds a fencing token, which increases with each holder. The protected resource should reject
tokens lower than the highest it has seen.


` + childCodesHelp,
		Args: childArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			return h.run(cmd, args, "the lock", lockContender(args[0]))
		},
	}
	h.flags(cmd)
	return cmd
}

// contender takes a lock or an office. Unless it is patient, it fails with recipe.ErrHeld instead of waiting.
type contender func(ctx context.Context, c *client.Client, names recipe.Names, patient bool) (*recipe.Held, error)

func lockContender(path string) contender {
	return func(ctx context.Context, c *client.Client, names recipe.Names, patient bool) (*recipe.Held, error) {
		l := &recipe.Lock{Client: c, Path: path, Names: names, Data: []byte(ownName())}
		if patient {
			return l.Acquire(ctx)
		}
		return l.Try(ctx)
	}
}

// childArgs wants a path, and a command behind "--".
func childArgs(cmd *cobra.Command, args []string) error {
	if cmd.ArgsLenAtDash() != 1 || len(args) == 1 {
		return ownError(cliutil.Usagef("usage: %s", cmd.UseLine()))
	}
	return ownError(checkPath(args[0]))
}

// run waits for what hold waits for, and runs the command behind the path while it lasts.
func (h *holder) run(cmd *cobra.Command, args []string, what string, hold contender) error {
	logqueue.Protect()
	signals, stop := catchSignals()
	defer stop()
	ctx, cancel := context.WithCancelCause(cmd.Context())
	defer cancel(nil)
	acquired := concurrent.Start(func(acquiring context.Context) {
		select {
		case s := <-signals:
			cancel(signalled(s))
		case <-acquiring.Done():
		}
	})
	c, held, err := h.acquire(ctx, hold)
	acquired()
	if c != nil {
		defer leave(ctx, c)
	}
	what += " " + args[0]
	switch {
	case ctx.Err() != nil:
		if held != nil {
			_ = held.Release() // it ends with the session at the latest
		}
		return ownError(context.Cause(ctx))
	case errors.Is(err, recipe.ErrHeld):
		return &cliutil.CodeError{Err: fmt.Errorf("another client holds %s", what), Code: exitLate}
	case errors.Is(err, context.DeadlineExceeded) && c != nil:
		return &cliutil.CodeError{Err: fmt.Errorf("timed out waiting for %s after %v", what, h.wait.limit), Code: exitLate}
	case err != nil:
		return ownError(err)
	}
	return runHolding(cmd, args[1:], what, c, held, signals)
}

// runHolding runs a command for as long as something is held, and then releases that.
func runHolding(cmd *cobra.Command, command []string, what string, c *client.Client, held *recipe.Held, signals <-chan os.Signal) error {
	err := runChild(held.Context(), cmd, watchdog.Job{
		Args: command, Env: []string{"GOPHERWOOD_TOKEN=" + strconv.FormatInt(held.Token, 10)},
		Grace: c.SessionTimeout() / 6, // of the third that is left when the context ends
		Lease: c.AliveFor, Descendants: true,
	}, signals)
	lost := context.Cause(held.Context())
	if lost == nil && errors.Is(err, watchdog.ErrExpired) {
		lost = client.ErrInDoubt
	}
	if lost != nil {
		err = &cliutil.CodeError{Err: fmt.Errorf("%s is lost, so the command was stopped: %w", what, lost), Code: ExitOwn}
	}
	if left := held.Release(); left != nil {
		fmt.Fprintln(logqueue.For(cmd.ErrOrStderr()), "gopherwood: "+cliutil.Explain(left))
	}
	return err
}

// acquire connects, and waits for what is to be held.
func (h *holder) acquire(ctx context.Context, hold contender) (*client.Client, *recipe.Held, error) {
	names, ok := recipeNames[h.names]
	if !ok && h.names != "" { // the zero value is AnyNames
		known := slices.Sorted(maps.Keys(recipeNames))
		known = slices.DeleteFunc(known, func(name string) bool { return !strings.Contains(name, "-") })
		single := strings.Join(known, ", ")
		return nil, nil, cliutil.Usagef("--names %q is unknown; use curator, kazoo, or one of %s", h.names, single)
	}
	c, err := h.connectInTime(ctx, client.Options{SessionTimeout: h.session})
	if err != nil {
		return nil, nil, err
	}
	held, err := h.wait.contend(ctx, func(ctx context.Context, patient bool) (*recipe.Held, error) { return hold(ctx, c, names, patient) })
	return c, held, err
}

// recipeNames are the values of --names.
var recipeNames = map[string]recipe.Names{
	"curator":           recipe.CuratorNames,
	"kazoo":             recipe.KazooNames,
	"curator-mutex":     recipe.CuratorMutexNames,
	"curator-selector":  recipe.CuratorMutexNames,
	"curator-latch":     recipe.CuratorLatchNames,
	"curator-rw":        recipe.CuratorReadWriteNames,
	"curator-semaphore": recipe.CuratorSemaphoreNames,
	"kazoo-semaphore":   recipe.KazooSemaphoreNames,
}

const namesHelp = `Apache Curator and kazoo clients can share the same path. By default the znodes are named like the existing
ones. If such a client may arrive later, name its recipe with --names: curator-mutex (InterProcessMutex),
curator-selector (LeaderSelector), curator-latch (LeaderLatch), curator-rw (InterProcessReadWriteLock),
kazoo (Lock, ReadLock, WriteLock, Election), and for lock also curator-semaphore and kazoo-semaphore. If a
client arrives whose recipe cannot see the holder, the command is stopped.`

// patience is how long a contender waits for its turn.
type patience struct {
	limit time.Duration // 0: for ever
	none  bool          // it does not wait at all
}

// shortWait is a wait that may be over before the servers have answered at all.
const shortWait = time.Second

// contend calls hold within the patience. As with flock(1), what is free is taken however short the wait.
func (p patience) contend(ctx context.Context, hold func(ctx context.Context, patient bool) (*recipe.Held, error)) (*recipe.Held, error) {
	if p.limit <= 0 {
		return hold(ctx, !p.none)
	}
	limited, cancel := context.WithTimeout(ctx, p.limit)
	defer cancel()
	if p.limit < shortWait {
		first, cancel := context.WithTimeout(ctx, shortWait)
		defer cancel()
		if held, err := hold(first, false); p.none || !errors.Is(err, recipe.ErrHeld) {
			return held, err
		}
	}
	return hold(limited, !p.none)
}

// waitFlag sets a patience from a duration, or from a number of seconds as flock(1) takes it.
type waitFlag struct {
	*patience
	zeroFails bool // a plain 0 means not to wait, as in flock(1)
}

// Set implements pflag.Value.
func (f waitFlag) Set(text string) error {
	seconds, err := strconv.ParseFloat(text, 64)
	if err == nil && seconds >= 0 && seconds < math.MaxInt64/float64(time.Second) {
		f.limit = time.Duration(math.Ceil(seconds * float64(time.Second)))
		f.none = f.none || f.zeroFails && seconds == 0
		return nil
	}
	if f.limit, err = cliutil.ParseDuration(text); err != nil {
		return errors.New("expected seconds, such as 1.5, or a duration, such as 2m")
	}
	return nil
}

// String implements pflag.Value.
func (f waitFlag) String() string {
	if f.patience == nil || f.limit == 0 {
		return "0"
	}
	return f.limit.String()
}

// Type implements pflag.Value.
func (waitFlag) Type() string { return "duration" }
