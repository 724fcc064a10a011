package shell

import (
	"context"
	"errors"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"gopherwood/internal/cli/cliutil"
	"gopherwood/internal/cli/historyview"
	"gopherwood/zk"
)

// withAt gives a reading command the flag --at, with which read runs in its place.
func (s *Shell) withAt(cmd *cobra.Command, read func(ctx context.Context, past *historyview.Past, path string, out io.Writer) error) *cobra.Command {
	h := &historyShell{Shell: s, needsSession: true}
	var at momentFlag
	cmd.Flags().Var(&at, "at", "read from history, as of this zxid or time (10m, 14:30, RFC 3339); --timeout then applies to each request")
	h.adminFlag(cmd)
	cmd.Long = strings.TrimSuffix(cmd.Long, ".") + "; with --at, 12 history is not available for that point."
	live := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if at.moment == nil {
			return live(cmd, args)
		}
		path := append(args, zk.Root)[0]
		if err := checkPath(path); err != nil {
			return err
		}
		return h.with(cmd, func(ctx context.Context, v *historyview.View) error {
			past, err := v.At(ctx, *at.moment)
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

func (f *lsFlags) listAt(ctx context.Context, past *historyview.Past, path string, out io.Writer) error {
	if !f.recursive && !f.long {
		names, err := past.Names(ctx, path)
		if err != nil {
			return err
		}
		return f.printNames(out, path, names)
	}
	all, err := past.List(ctx, path, f.recursive)
	if err != nil {
		return err
	}
	entries := []longEntry{}
	var names, denied []string
	for _, e := range all {
		entry := longEntry{e.Name, jsonStatOf(e.Stat)}
		if e.Withheld {
			entry.Stat, denied = nil, append(denied, e.Name)
		}
		entries, names = append(entries, entry), append(names, e.Name)
	}
	if denied != nil {
		err = Partly(&leftOutError{denied})
	}
	if f.long {
		return errors.Join(f.printLong(out, path, entries), err)
	}
	return errors.Join(f.printNames(out, path, names), err)
}
