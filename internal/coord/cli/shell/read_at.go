package shell

import (
	"cmp"
	"context"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"gopherwood/internal/coord/cli/flags"
	"gopherwood/internal/coord/cli/historyview"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/zk"
)

// withAt gives a reading command the flag --at, with which read runs in its place.
func (s *Shell) withAt(cmd *cobra.Command, read func(ctx context.Context, past *historyview.Past, path string, out io.Writer) error) *cobra.Command {
	h := &historyShell{Shell: s, needsSession: true}
	var at flags.Point
	cmd.Flags().Var(&at, "at", "read from history, as of this zxid or time (10m, 14:30, RFC 3339); --timeout then applies to each request")
	h.adminFlag(cmd)
	cmd.Long = strings.TrimSuffix(cmd.Long, ".") + "; with --at, 12 history is not available for that point."
	live := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if at.Moment == nil {
			return live(cmd, args)
		}
		path := append(args, zk.Root)[0]
		return h.withPath(cmd, path, func(ctx context.Context, v *historyview.View) error {
			past, err := v.At(ctx, *at.Moment)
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
