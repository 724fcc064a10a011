package arkcmd

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"gopherwood/ark"
	"gopherwood/internal/ark/client/transfer"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/platform/cliutil"
)

func arkCat() *cobra.Command {
	s := &arkShell{}
	return s.command("cat PATH...", "Write files to standard output", "", cobra.MinimumNArgs(1), func(ctx context.Context, cmd *cobra.Command, c *ark.Client, args []string) error {
		return each(args, func(name string) error { return transfer.Cat(ctx, c, name, cmd.OutOrStdout()) })
	})
}

func arkMv() *cobra.Command {
	s := &arkShell{}
	return s.command("mv FROM TO", "Rename or move a file or directory", "TO is the new name, or a directory. An existing file is replaced.", cobra.ExactArgs(2),
		func(ctx context.Context, _ *cobra.Command, c *ark.Client, args []string) error {
			return transfer.Move(ctx, c, args[0], args[1])
		})
}

func arkRm() *cobra.Command {
	s, all := &arkShell{role: wire.RoleWriter}, false
	cmd := s.command("rm PATH...", "Remove files and empty directories", `They go to the trash if that is on; see "gopherwood ark trash". Otherwise their space counts as free at once.`, cobra.MinimumNArgs(1),
		func(ctx context.Context, cmd *cobra.Command, c *ark.Client, args []string) error {
			if s.dryRun {
				return s.emit(cmd.OutOrStdout(), nil, func(w io.Writer) error { return previewRemovals(ctx, w, c, args, all) })
			}
			return each(args, func(name string) error { return transfer.Remove(ctx, c, name, all) })
		})
	cmd.Flags().BoolVarP(&all, "recursive", "r", false, "remove directories and their contents")
	cliutil.DryRunVar(cmd.Flags(), &s.dryRun, "count what would be removed")
	return cmd
}

func previewRemovals(ctx context.Context, w io.Writer, c *ark.Client, names []string, recursive bool) error {
	preview := transfer.RemovalPreview{Client: c, Recursive: recursive}
	for _, name := range names {
		r, err := preview.Remove(ctx, name)
		if err == nil {
			err = c.CheckRemoveAll(ctx, r.Path)
		}
		if err != nil {
			return err
		}
		fmt.Fprintf(w, "would remove %s: %s, %s\n", cliutil.Printable(r.Path), filesOf(r.Files, false), bytesOf(r.Bytes))
	}
	return nil
}

func arkMkdir() *cobra.Command {
	s := &arkShell{}
	return s.command("mkdir PATH...", "Create directories, including missing parents", "", cobra.MinimumNArgs(1), func(ctx context.Context, _ *cobra.Command, c *ark.Client, args []string) error {
		return each(args, func(name string) error { return transfer.MkdirAll(ctx, c, name) })
	})
}

// each calls do for some arguments, until that fails.
func each(args []string, do func(string) error) error {
	for _, arg := range args {
		if err := do(arg); err != nil {
			return err
		}
	}
	return nil
}
