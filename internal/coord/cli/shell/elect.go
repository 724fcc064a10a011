package shell

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"

	"github.com/spf13/cobra"

	"gopherwood/client"
	"gopherwood/client/recipe"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/cliutil"
)

// electFlags are those of elect.
type electFlags struct {
	holder
	as      string
	who     bool
	observe bool
}

func newElectCmd() *cobra.Command {
	f := &electFlags{}
	cmd := &cobra.Command{
		Use:   "elect PATH --as VALUE -- COMMAND [ARGUMENT…]",
		Short: "Run a command as the winner of a leader election",
		Long: `Run a command as the winner of a leader election.

One candidate at a time runs its command. The next takes over when that command exits or its machine fails.
VALUE is published to observers, for example the leader's address. --who prints the current leader's value;
--observe prints a line for each new leader, and an empty line while there is none.

The command is supervised, and gets a fencing token in GOPHERWOOD_TOKEN, as with "gopherwood lock".

` + namesHelp + `


` + childCodesHelp + `
With --who, 3 means that there is no leader.`,
		Args: func(cmd *cobra.Command, args []string) error {
			if f.who || f.observe {
				return cliutil.UsageArgs(cobra.ExactArgs(1))(cmd, args)
			}
			return childArgs(cmd, args)
		},
		RunE: f.run,
	}
	f.flags(cmd)
	cmd.Flags().StringVar(&f.as, "as", ownName(), "value to publish while leading")
	cmd.Flags().Lookup("as").DefValue = "the host name"
	cmd.Flags().BoolVar(&f.who, "who", false, "print the current leader's value")
	cmd.Flags().BoolVar(&f.observe, "observe", false, "print the leader's value on every change, until Ctrl-C")
	return cmd
}

// ownName is what people know this machine by.
func ownName() string {
	name, _ := os.Hostname() // "": it has none
	return cmp.Or(name, strconv.Itoa(os.Getpid()))
}

// errNobody is the outcome of --who without a leader.
var errNobody = &cliutil.CodeError{Err: errors.New("there is no leader"), Code: cliutil.ExitNoNode}

func (f *electFlags) run(cmd *cobra.Command, args []string) error {
	switch {
	case f.who:
		return f.with(cmd, func(ctx context.Context, c *client.Client) error {
			l, err := (&recipe.Election{Client: c, Path: args[0]}).Leader(ctx)
			if err != nil {
				return err
			}
			if l.Token == 0 {
				return errNobody
			}
			return f.print(cmd.OutOrStdout(), l)
		})
	case f.observe:
		return untilStopped(cmd, func(ctx context.Context) error { return f.follow(ctx, cmd.OutOrStdout(), args[0]) })
	}
	return f.holder.run(cmd, args, "the leadership of", candidate(args[0], []byte(f.as)))
}

func candidate(path string, value []byte) contender {
	return func(ctx context.Context, c *client.Client, names recipe.Names, patient bool) (*recipe.Held, error) {
		e := &recipe.Election{Client: c, Path: path, Names: names}
		if patient {
			return e.Campaign(ctx, value)
		}
		return e.Try(ctx, value)
	}
}

func (f *electFlags) print(w io.Writer, l recipe.Leader) error {
	v := struct {
		wire.JSONData
		Token int64 `json:"token"`
	}{wire.JSONDataOf(l.Value), l.Token}
	return cliutil.EmitData(w, f.json, v, func(w io.Writer) error {
		_, err := fmt.Fprintf(w, "%s\n", l.Value)
		return err
	})
}

// follow prints each leader, with one session after the other, until ctx ends.
func (f *electFlags) follow(ctx context.Context, out io.Writer, path string) error {
	last := int64(-1)
	for {
		c, err := f.connectInTime(ctx, client.Options{})
		if err != nil {
			return err
		}
		for l, failed := range (&recipe.Election{Client: c, Path: path}).Observe(ctx) {
			if err = failed; err == nil && l.Token != last {
				last = l.Token
				err = f.print(out, l)
			}
			if err != nil {
				break
			}
		}
		gone := c.Err() != nil
		leave(ctx, c)
		if !gone || ctx.Err() != nil {
			return err
		}
	}
}
