package shell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"gopherwood/client"
	"gopherwood/internal/cli/cliutil"
	"gopherwood/zk"
)

func newGetCmd() *cobra.Command {
	s := &Shell{}
	var sync bool
	cmd := s.command("get PATH", "Print a znode's data",
		"The data is printed unmodified; on a terminal a newline follows.",
		cobra.ExactArgs(1), onPath(func(ctx context.Context, c *client.Client, path string, out io.Writer) error {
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
		jsonData
		Stat *jsonStat `json:"stat"`
	}{path, jsonDataOf(data), jsonStatOf(stat)}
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
		onPath(func(ctx context.Context, c *client.Client, path string, out io.Writer) error {
			stat, ok, err := c.Exists(ctx, path)
			if err == nil && !ok {
				err = &client.Error{Op: "stat", Path: path, Cause: zk.ErrNoNode}
			}
			if err != nil {
				return err
			}
			return s.printStat(out, path, stat)
		}))
	return s.withAt(cmd, s.statAt)
}

func (s *Shell) printStat(out io.Writer, path string, stat zk.Stat) error {
	v := struct {
		Path string `json:"path"`
		*jsonStat
	}{path, jsonStatOf(stat)}
	return s.emit(out, v, func(w io.Writer) error { return WriteStat(w, stat) })
}

type lsFlags struct {
	*Shell
	recursive, long bool
}

func newLsCmd() *cobra.Command {
	f := &lsFlags{Shell: &Shell{}}
	cmd := f.command("ls [PATH]", "List a znode's children",
		"Names are sorted, one per line. PATH defaults to /. With -R, unreadable subtrees are skipped and reported at the end (exit code 5).",
		cobra.MaximumNArgs(1), onPath(func(ctx context.Context, c *client.Client, path string, out io.Writer) error {
			names, err := listing(ctx, c, path, f.recursive)
			if err != nil && len(names) == 0 {
				return err
			}
			err = Partly(err)
			if f.long {
				return errors.Join(f.listLong(ctx, c, out, path, names), err)
			}
			return errors.Join(f.printNames(out, path, names), err)
		}))
	cmd.Flags().BoolVarP(&f.recursive, "recursive", "R", false, "list the whole subtree, as full paths")
	cmd.Flags().BoolVarP(&f.long, "long", "l", false, "show version, size, child count, modification time and ephemeral owner")
	return f.withAt(cmd, f.listAt)
}

func (s *Shell) printNames(out io.Writer, path string, names []string) error {
	v := struct {
		Path     string   `json:"path"`
		Children []string `json:"children"`
	}{path, append([]string{}, names...)}
	return s.emit(out, v, func(w io.Writer) error {
		for _, n := range names {
			if _, err := fmt.Fprintln(w, n); err != nil {
				return err
			}
		}
		return nil
	})
}

func listing(ctx context.Context, c *client.Client, path string, recursive bool) ([]string, error) {
	if recursive {
		return Walk(ctx, c, path)
	}
	names, _, err := c.Children(ctx, path)
	slices.Sort(names)
	return names, err
}

// longEntry is a line of ls -l.
type longEntry struct {
	Name string    `json:"name"`
	Stat *jsonStat `json:"stat"` // nil: not authorized
}

// listLong prints a line with metadata for each name.
func (f *lsFlags) listLong(ctx context.Context, c *client.Client, w io.Writer, parent string, names []string) error {
	entries := []longEntry{}
	var denied []string
	for _, n := range names {
		path := n
		if !f.recursive {
			path = zk.Join(parent, n)
		}
		switch stat, ok, err := c.Exists(ctx, path); {
		case errors.Is(err, zk.ErrNoAuth): // its name is all that may be known
			entries, denied = append(entries, longEntry{Name: n}), append(denied, path)
		case err != nil:
			return err
		case ok: // or it went meanwhile
			entries = append(entries, longEntry{n, jsonStatOf(stat)})
		}
	}
	err := f.printLong(w, parent, entries)
	if err == nil && len(denied) > 0 {
		err = &leftOutError{denied}
	}
	return err
}

func (s *Shell) printLong(w io.Writer, parent string, entries []longEntry) error {
	return s.emit(w, struct {
		Path     string      `json:"path"`
		Children []longEntry `json:"children"`
	}{parent, entries}, func(w io.Writer) error {
		t := tabwriter.NewWriter(w, 0, 4, 2, ' ', 0)
		fmt.Fprintln(t, "VERSION\tBYTES\tCHILDREN\tCHANGED\tOWNER\tNAME")
		for _, e := range entries {
			if e.Stat == nil {
				fmt.Fprintf(t, "-\t-\t-\t-\t-\t%s\n", e.Name)
				continue
			}
			owner := "-"
			if e.Stat.EphemeralOwner != "0x0" {
				owner = e.Stat.EphemeralOwner
			}
			fmt.Fprintf(t, "%d\t%d\t%d\t%s\t%s\t%s\n", e.Stat.Version, e.Stat.DataLength, e.Stat.NumChildren, e.Stat.Mtime, owner, e.Name)
		}
		return t.Flush()
	})
}

func newWhoAmICmd() *cobra.Command {
	s := &Shell{}
	return s.command("whoami", "Print this connection's authenticated identities", "Use --auth, --sasl or --tls-cert to authenticate.", cobra.NoArgs,
		onPath(func(ctx context.Context, c *client.Client, _ string, w io.Writer) error {
			ids, err := c.WhoAmI(ctx)
			if err != nil {
				return err
			}
			type identity struct {
				Scheme string `json:"scheme"`
				ID     string `json:"id"`
			}
			out := []identity{}
			for _, id := range ids {
				out = append(out, identity(id))
			}
			return s.emit(w, out, func(w io.Writer) error {
				for _, id := range out {
					if _, err := fmt.Fprintf(w, "%s:%s\n", id.Scheme, id.ID); err != nil {
						return err
					}
				}
				return nil
			})
		}))
}

func newEphemeralsCmd() *cobra.Command {
	s := &Shell{}
	return s.command("ephemerals [PATH]", "List the ephemeral znodes of all sessions in a subtree",
		"Reads every znode under PATH, which defaults to /. Unreadable subtrees are skipped and reported at the end (exit code 5).", cobra.MaximumNArgs(1),
		onPath(func(ctx context.Context, c *client.Client, path string, out io.Writer) error {
			type ephemeral struct {
				Path  string `json:"path"`
				Owner string `json:"owner"`
			}
			found := []ephemeral{}
			err := walkStats(ctx, c, path, func(path string, stat zk.Stat) {
				if stat.EphemeralOwner != 0 {
					found = append(found, ephemeral{path, cliutil.Hex(stat.EphemeralOwner)})
				}
			})
			if err != nil && !errors.Is(err, zk.ErrNoAuth) {
				return err
			}
			return errors.Join(s.emit(out, found, func(w io.Writer) error {
				for _, e := range found {
					if _, err := fmt.Fprintf(w, "%s\t%s\n", e.Path, e.Owner); err != nil {
						return err
					}
				}
				return nil
			}), Partly(err))
		}))
}
