package shell

import (
	"context"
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
