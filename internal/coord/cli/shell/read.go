package shell

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"gopherwood/client"
	"gopherwood/internal/platform/cliutil"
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
	return s.emit(out, v, func(w io.Writer) error { return WriteStat(w, stat, when) })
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
