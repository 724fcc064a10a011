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
	"gopherwood/internal/platform/cliutil"
	"gopherwood/zk"
)

func newEphemeralsCmd() *cobra.Command {
	s := &Shell{longRunning: true}
	return s.command("ephemerals [PATH]", "List the ephemeral znodes of all sessions in a subtree",
		"Reads every znode under PATH, which defaults to /. Unreadable subtrees are skipped and reported at the end (exit code 5).", cobra.MaximumNArgs(1),
		s.onPath(func(ctx context.Context, c *client.Client, path string, out io.Writer) error {
			var rows Sorter
			defer rows.Close()
			err := WalkReadable(ctx, c, path, client.WalkOptions{Progress: s.progress.Set}, func(e client.Entry) error {
				if e.Stat.EphemeralOwner == 0 {
					return nil
				}
				return rows.Add(ephemeralRow(&e))
			})
			s.progress.Clear()
			if err != nil && !errors.Is(err, zk.ErrNoAuth) {
				return err
			}
			w := bufio.NewWriter(out)
			return errors.Join(cmp.Or(s.writeEphemerals(w, &rows), w.Flush()), Partly(err))
		}))
}

type ephemeral struct {
	Path  string `json:"path"`
	Owner string `json:"owner"`
}

// ephemeralRow encodes a node so that rows sort by depth, and then by the elements of their paths.
func ephemeralRow(e *client.Entry) string {
	return fmt.Sprintf("%08d\x00%s\x00%s", e.Depth, strings.ReplaceAll(e.Path, "/", "\x01"), cliutil.Hex(e.Stat.EphemeralOwner))
}

func ephemeralOf(row string) ephemeral {
	fields := strings.Split(row, "\x00")
	return ephemeral{strings.ReplaceAll(fields[1], "\x01", "/"), fields[2]}
}

func (s *Shell) writeEphemerals(w *bufio.Writer, rows *Sorter) error {
	if s.json {
		return writeJSONArray(w, rows, "\n", func(row string) any { return ephemeralOf(row) })
	}
	return rows.Each(func(row string) error {
		e := ephemeralOf(row)
		_, err := fmt.Fprintf(w, "%s\t%s\n", cliutil.Escaped(e.Path), e.Owner)
		return err
	})
}
