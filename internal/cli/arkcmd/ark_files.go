package arkcmd

import (
	"context"

	"github.com/spf13/cobra"

	"gopherwood/ark"
	"gopherwood/internal/ark/transfer"
)

func arkFileCommands() []*cobra.Command {
	return []*cobra.Command{arkPut(), arkGet(), arkCat(), arkLs(), arkStat(), arkCp(), arkMv(), arkRm(), arkMkdir()}
}

func arkCat() *cobra.Command {
	s := &arkShell{}
	return s.command("cat PATH...", "Write files to standard output", "", cobra.MinimumNArgs(1), func(ctx context.Context, cmd *cobra.Command, c *ark.Client, args []string) error {
		for _, name := range args {
			if err := transfer.Cat(ctx, c, name, cmd.OutOrStdout()); err != nil {
				return err
			}
		}
		return nil
	})
}

func arkCp() *cobra.Command {
	s := &arkShell{}
	return s.command("cp FROM TO", "Copy a file within the file system", "TO is the new name, or a directory. It is there when it is whole.", cobra.ExactArgs(2),
		func(ctx context.Context, _ *cobra.Command, c *ark.Client, args []string) error {
			return transfer.CopyFile(ctx, c, args[0], args[1])
		})
}

func arkMv() *cobra.Command {
	s := &arkShell{}
	return s.command("mv FROM TO", "Give a file or directory another name", "TO is the new name, or a directory. A file that has the name is replaced.", cobra.ExactArgs(2),
		func(ctx context.Context, _ *cobra.Command, c *ark.Client, args []string) error {
			return transfer.Move(ctx, c, args[0], args[1])
		})
}

func arkRm() *cobra.Command {
	s, all := &arkShell{}, false
	cmd := s.command("rm PATH...", "Remove files and empty directories", "Their space is given back after half a minute.", cobra.MinimumNArgs(1),
		func(ctx context.Context, _ *cobra.Command, c *ark.Client, args []string) error {
			for _, name := range args {
				if err := transfer.Remove(ctx, c, name, all); err != nil {
					return err
				}
			}
			return nil
		})
	cmd.Flags().BoolVarP(&all, "recursive", "r", false, "directories, with all that is in them")
	return cmd
}

func arkMkdir() *cobra.Command {
	s := &arkShell{}
	return s.command("mkdir PATH...", "Make directories, and those above them", "", cobra.MinimumNArgs(1), func(ctx context.Context, _ *cobra.Command, c *ark.Client, args []string) error {
		for _, name := range args {
			if err := transfer.MkdirAll(ctx, c, name); err != nil {
				return err
			}
		}
		return nil
	})
}
