package shell

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"gopherwood/client"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/zk"
)

// lister is the command ls. It reads a listing into a Sorter and then prints it, so its size does not matter.
type lister struct {
	Shell
	recursive, long bool

	rows   Sorter // a name; with --long also a NUL and, if it may be read, the Stat
	denied leftOutError
}

func newLsCmd() *cobra.Command {
	l := &lister{Shell: Shell{longRunning: true}}
	cmd := l.command("ls [PATH]", "List a znode's children",
		"Names are sorted, one per line. PATH defaults to /. With -R, unreadable subtrees are skipped and reported at the end (exit code 5). "+
			"A large listing is sorted in a temporary file, in $TMPDIR.", cobra.MaximumNArgs(1), l.onPath(l.run))
	cmd.Flags().BoolVarP(&l.recursive, "recursive", "R", false, "list the whole subtree, as full paths")
	cmd.Flags().BoolVarP(&l.long, "long", "l", false, "show version, size, child count, modification time and ephemeral owner")
	return l.withAt(cmd, l.listAt)
}

func (l *lister) run(ctx context.Context, c *client.Client, path string, out io.Writer) error {
	defer l.rows.Close()
	err := l.read(ctx, c, path)
	l.progress.Clear()
	return l.print(out, path, err)
}

// print prints the rows, unless reading them has failed for another reason than ACLs.
func (l *lister) print(out io.Writer, path string, err error) error {
	if err != nil && !IsPartial(err) {
		return err
	}
	w := bufio.NewWriter(out)
	return errors.Join(cmp.Or(l.write(w, path), w.Flush()), Partly(err), l.denied.orNil())
}

func (l *lister) read(ctx context.Context, c *client.Client, path string) error {
	switch {
	case l.recursive:
		return WalkReadable(ctx, c, path, client.WalkOptions{Progress: l.progress.Set}, func(e client.Entry) error { return l.add(e.Path, &e) })
	case !l.long:
		return SortChildren(ctx, c, path, &l.rows, l.progress)
	}
	var n int64
	return c.Describe(ctx, path, func(e client.Entry) error {
		n++
		l.progress.Set(n)
		if e.Denied {
			l.denied.add(e.Path)
		}
		return l.add(zk.Base(e.Path), &e)
	})
}

// SortChildren adds the names of a node's children to a Sorter.
func SortChildren(ctx context.Context, c *client.Client, path string, to *Sorter, progress *Progress) error {
	var n int64
	for name, err := range c.AllChildren(ctx, path) {
		if err == nil {
			err = to.Add(name)
		}
		if err != nil {
			return err
		}
		n++
		progress.Set(n)
	}
	return nil
}

func (l *lister) add(name string, e *client.Entry) error {
	switch {
	case !l.long:
		return l.rows.Add(name)
	case e.Denied: // its name is all that may be known
		return l.rows.Add(name + "\x00")
	}
	var stat [wire.StatSize]byte
	return l.rows.Add(name + "\x00" + string(wire.AppendStat(stat[:0], &e.Stat)))
}

// longRow is one line of ls --long.
type longRow struct {
	Name string    `json:"name"`
	Stat *jsonStat `json:"stat"`
}

func longRowOf(row string) longRow {
	name, encoded, _ := strings.Cut(row, "\x00")
	if encoded == "" {
		return longRow{Name: name}
	}
	var stat zk.Stat
	d := wire.NewDecoder([]byte(encoded))
	d.Stat(&stat)
	return longRow{name, jsonStatOf(stat)}
}

func (l *lister) write(w *bufio.Writer, path string) error {
	if l.json {
		quoted, _ := cliutil.JSON(path) // a string
		fmt.Fprintf(w, `{"path":%s,"children":`, quoted)
		return writeJSONArray(w, &l.rows, "}\n", func(row string) any {
			if l.long {
				return longRowOf(row)
			}
			return row
		})
	}
	if l.long {
		return cliutil.Emit(w, false, nil, l.writeTable)
	}
	return l.rows.Each(func(name string) error {
		_, _ = w.WriteString(cliutil.Escaped(name)) // errors stick
		return w.WriteByte('\n')
	})
}

func (l *lister) writeTable(w io.Writer) error {
	t := cliutil.NewTable(w, "VERSION\tBYTES\tCHILDREN\tCHANGED\tOWNER\tNAME")
	rows, bytes := 0, 0
	err := l.rows.Each(func(row string) error {
		if e := longRowOf(row); e.Stat == nil {
			fmt.Fprintf(t, "-\t-\t-\t-\t-\t%s\n", e.Name)
		} else {
			s, owner := e.Stat, "-"
			if s.EphemeralOwner != 0 {
				owner = s.EphemeralOwner.String()
			}
			fmt.Fprintf(t, "%d\t%d\t%d\t%s\t%s\t%s\n", s.Version, s.DataLength, s.NumChildren, s.Mtime, owner, e.Name)
		}
		if rows, bytes = rows+1, bytes+len(row); rows < tableRows && bytes < sortBytes {
			return nil
		}
		rows, bytes = 0, 0
		return t.Flush()
	})
	return cmp.Or(err, t.Flush())
}

// writeJSONArray writes the value of each row, one at a time, and then the suffix.
func writeJSONArray(w *bufio.Writer, rows *Sorter, suffix string, value func(row string) any) error {
	_ = w.WriteByte('[') // errors stick
	separator := ""
	err := rows.Each(func(row string) error {
		b, err := cliutil.JSON(value(row))
		if err == nil {
			_, _ = w.WriteString(separator)
			_, err = w.Write(b)
		}
		separator = ","
		return err
	})
	if err == nil {
		_, err = w.WriteString("]" + suffix)
	}
	return err
}
