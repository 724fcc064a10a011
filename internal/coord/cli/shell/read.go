package shell

import (
	"cmp"
	"context"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"gopherwood/client"
	"gopherwood/history/change"
	"gopherwood/internal/coord/cli/flags"
	"gopherwood/internal/coord/cli/historyview"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/zk"
)

func newGetCmd() *cobra.Command {
	s := &Shell{}
	var sync bool
	cmd := s.command("get PATH", "Print a znode's data",
		"The data is printed unmodified; on a terminal a newline follows.",
		cobra.ExactArgs(1), s.onPath(func(ctx context.Context, c *client.Client, path string, out io.Writer) error {
			if sync {
				if err := c.Sync(ctx, path); err != nil {
					return err
				}
			}
			data, stat, err := c.Get(ctx, path)
			if err != nil {
				return err
			}
			return s.printData(out, path, data, stat)
		}))
	cmd.Flags().BoolVar(&sync, "sync", false, "first wait until the server has applied all committed writes")
	return s.withAt(cmd, s.getAt)
}

func (s *Shell) printData(out io.Writer, path string, data []byte, stat zk.Stat) error {
	v := struct {
		Path string `json:"path"`
		wire.JSONData
		Stat *jsonStat `json:"stat"`
	}{path, wire.JSONDataOf(data), jsonStatOf(stat)}
	return cliutil.EmitData(out, s.json, v, func(w io.Writer) error {
		if cliutil.IsTerminal(w) {
			data = append(slices.Clip(data), '\n')
		}
		_, err := w.Write(data)
		return err
	})
}

func newStatCmd() *cobra.Command {
	s := &Shell{}
	cmd := s.command("stat PATH", "Print a znode's metadata", "", cobra.ExactArgs(1),
		s.onPath(func(ctx context.Context, c *client.Client, path string, out io.Writer) error {
			stat, err := statOf(ctx, c, "stat", path)
			if err != nil {
				return err
			}
			return s.printStat(out, path, stat)
		}))
	return s.withAt(cmd, s.statAt)
}

// statOf fails in the name of op if there is no such znode.
func statOf(ctx context.Context, c *client.Client, op, path string) (zk.Stat, error) {
	stat, ok, err := c.Exists(ctx, path)
	if err == nil && !ok {
		err = &client.Error{Op: op, Path: path, Cause: zk.ErrNoNode}
	}
	return stat, err
}

func (s *Shell) printStat(out io.Writer, path string, stat zk.Stat) error {
	v := struct {
		Path string `json:"path"`
		*jsonStat
	}{path, jsonStatOf(stat)}
	return s.emit(out, v, func(w io.Writer) { WriteStat(w, stat, when) })
}

func newWhoAmICmd() *cobra.Command {
	s := &Shell{}
	return s.command("whoami", "Print this connection's authenticated identities", "Use --auth, --sasl or --tls-cert to authenticate.", cobra.NoArgs,
		s.onPath(func(ctx context.Context, c *client.Client, _ string, w io.Writer) error {
			ids, err := c.WhoAmI(ctx)
			if err != nil {
				return err
			}
			type identity struct {
				Scheme string `json:"scheme"`
				ID     string `json:"id"`
			}
			out, lines := []identity{}, ""
			for _, id := range ids {
				out = append(out, identity(id))
				lines += id.Scheme + ":" + id.ID + "\n"
			}
			return s.emitf(w, out, "%s", lines)
		}))
}

// withAt gives a reading command the flag --at, with which read runs in its place.
func (s *Shell) withAt(cmd *cobra.Command, read func(ctx context.Context, past *historyview.Past, path string, out io.Writer) error) *cobra.Command {
	h := &historyShell{Shell: s, needsSession: true}
	var at *change.Moment
	cmd.Flags().Var(flags.Point(&at), "at", "read from history, as of this zxid or time (10m, 14:30, RFC 3339); --timeout then applies to each request")
	h.adminFlag(cmd)
	cmd.Long = strings.TrimSuffix(cmd.Long, ".") + "; with --at, 12 history is not available for that point."
	live := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if at == nil {
			return live(cmd, args)
		}
		path := append(args, zk.Root)[0]
		return h.withPath(cmd, path, func(ctx context.Context, v *historyview.View) error {
			past, err := v.At(ctx, *at)
			if err != nil {
				return err
			}
			return read(ctx, past, path, cmd.OutOrStdout())
		})
	}
	return cmd
}

func (s *Shell) getAt(ctx context.Context, past *historyview.Past, path string, out io.Writer) error {
	data, stat, err := past.Get(ctx, path)
	if err != nil {
		return err
	}
	if !s.json && cliutil.IsTerminal(out) { // whoever wrote an old value may have been locked out since
		data = []byte(cliutil.EscapedLines(string(data)))
	}
	return s.printData(out, path, data, stat)
}

func (s *Shell) statAt(ctx context.Context, past *historyview.Past, path string, out io.Writer) error {
	stat, err := past.Stat(ctx, path)
	if err != nil {
		return err
	}
	return s.printStat(out, path, stat)
}

func (l *lister) listAt(ctx context.Context, past *historyview.Past, path string, out io.Writer) error {
	defer l.rows.Close()
	if !l.recursive && !l.long {
		names, err := past.Names(ctx, path)
		for _, name := range names {
			err = cmp.Or(err, l.rows.Add(name))
		}
		return l.print(out, path, err)
	}
	all, err := past.List(ctx, path, l.recursive)
	var withheld leftOutError
	for _, e := range all {
		if e.Denied {
			withheld.add(e.Path)
		}
		err = cmp.Or(err, l.add(e.Path, &e))
	}
	return l.print(out, path, cmp.Or(err, withheld.orNil()))
}
