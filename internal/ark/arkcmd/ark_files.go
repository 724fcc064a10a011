package arkcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"gopherwood/ark"
	"gopherwood/internal/ark/client/transfer"
	"gopherwood/internal/ark/client/unixmode"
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
	return transfer.PreviewRemovals(ctx, c, names, recursive, func(r transfer.Removal) {
		fmt.Fprintf(w, "would remove %s: %s, %s\n", cliutil.Printable(r.Path), filesOf(r.Files, false), bytesOf(r.Bytes))
	})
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

func arkChmod() *cobra.Command {
	const long = "MODE is octal, such as 750. Only a file's owner, root and certificates with the role admin may set it."
	a := &attributeChange{parse: parseMode, stat: (*ark.Client).Stat, set: (*ark.Client).SetAttributes}
	return a.command("chmod MODE PATH...", "Set the mode of files", long)
}

func arkChown() *cobra.Command {
	const long = `The IDs are numbers; :GID sets only the group. Only root and certificates with the role admin may
give a file away. A symbolic link is changed itself, and programs lose their setuid and setgid bits.`
	a := &attributeChange{parse: parseOwner, stat: (*ark.Client).Lstat, set: (*ark.Client).LsetAttributes}
	cmd := a.command("chown UID[:GID] PATH...", "Set the owner and group of files", long)
	cmd.Flags().BoolVarP(&a.recursive, "recursive", "R", false, "also change everything below a directory")
	return cmd
}

// attributeChange is the command chmod or chown.
type attributeChange struct {
	parse     func(string) (ark.Attributes, error)
	stat      func(*ark.Client, context.Context, string) (fs.FileInfo, error)
	set       func(*ark.Client, context.Context, string, ark.Attributes) error
	recursive bool
}

func (a *attributeChange) command(use, short, long string) *cobra.Command {
	s := &arkShell{role: wire.RoleWriter}
	run := func(ctx context.Context, cmd *cobra.Command, c *ark.Client, args []string) error {
		attrs, err := a.parse(args[0])
		if err != nil {
			return err
		}
		if !s.dryRun {
			return a.apply(ctx, c, args[1:], attrs)
		}
		return s.emit(cmd.OutOrStdout(), nil, func(w io.Writer) error {
			return a.walk(ctx, c, args[1:], func(name string, info fs.FileInfo) error {
				if err := c.CheckAttributes(info, attrs); err != nil {
					return &fs.PathError{Op: "setattr", Path: name, Err: err}
				}
				_, err := fmt.Fprintln(w, "would change", cliutil.Printable(name))
				return err
			})
		})
	}
	cmd := s.command(use, short, long, namedPaths, run)
	cliutil.DryRunVar(cmd.Flags(), &s.dryRun, "list what would be changed")
	return cmd
}

// apply makes the changes concurrently, so that they share commits.
func (a *attributeChange) apply(ctx context.Context, c *ark.Client, names []string, attrs ark.Attributes) error {
	changes, ctx := errgroup.WithContext(ctx)
	changes.SetLimit(attributesAtOnce)
	err := a.walk(ctx, c, names, func(name string, info fs.FileInfo) error {
		set, mode := attrs, unixmode.Bits(info.Mode())
		if plain := unixmode.WithoutPrivileges(mode); set.Mode == nil && plain != mode && !info.IsDir() {
			set.Mode = new(unixmode.FromBits(plain))
		}
		changes.Go(func() error { return a.set(c, ctx, name, set) })
		return ctx.Err()
	})
	return cmp.Or(changes.Wait(), err)
}

// walk visits the named files, and if the change is recursive, first all that is below them.
func (a *attributeChange) walk(
	ctx context.Context, c *ark.Client, names []string, visit func(string, fs.FileInfo) error,
) error {
	var descend func(string, fs.FileInfo) error
	descend = func(name string, info fs.FileInfo) error {
		if !info.IsDir() || !a.recursive {
			return visit(name, info)
		}
		for entry, err := range c.List(ctx, name, ark.ListOptions{}) {
			if err != nil {
				return err
			}
			child, _ := entry.Info() // it has come with the listing
			if err := descend(path.Join(name, entry.Name()), child); err != nil {
				return err
			}
		}
		return visit(name, info)
	}
	return each(names, func(name string) error {
		info, err := a.stat(c, ctx, name)
		if err != nil {
			return err
		}
		return descend(name, info)
	})
}

// namedPaths accepts a value and paths. It refuses an empty one, as from an unset variable, which would mean the root.
func namedPaths(cmd *cobra.Command, args []string) error {
	if slices.Contains(args, "") {
		return errors.New("an argument is empty")
	}
	return cobra.MinimumNArgs(2)(cmd, args)
}

func parseMode(text string) (ark.Attributes, error) {
	bits, err := strconv.ParseUint(text, 8, 12)
	if err != nil {
		return ark.Attributes{}, cliutil.Usagef("%q is not a mode: use up to four octal digits, such as 750", text)
	}
	return ark.Attributes{Mode: new(unixmode.FromBits(uint32(bits)))}, nil
}

func parseOwner(text string) (owner ark.Attributes, err error) {
	uid, gid, _ := strings.Cut(text, ":")
	parse := func(id string) *uint32 {
		if id == "" {
			return nil
		}
		n, invalid := strconv.ParseUint(id, 10, 32)
		err = cmp.Or(err, invalid)
		return new(uint32(n))
	}
	owner.UID, owner.GID = parse(uid), parse(gid)
	if err != nil || uid+gid == "" {
		return owner, cliutil.Usagef("%q is not an owner: use numbers, such as 1000:1000; id -u NAME prints one", text)
	}
	return owner, nil
}
