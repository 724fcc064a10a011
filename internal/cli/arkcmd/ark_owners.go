package arkcmd

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"gopherwood/ark"
	"gopherwood/internal/ark/unixmode"
	"gopherwood/internal/cli/cliutil"
)

func arkChmod() *cobra.Command {
	const long = "MODE is octal, such as 750. Only a file's owner, root and certificates with the role admin may set it."
	run := func(ctx context.Context, _ *cobra.Command, c *ark.Client, args []string) error {
		bits, err := strconv.ParseUint(args[0], 8, 12)
		if err != nil {
			return cliutil.Usagef("%q is not a mode: use up to four octal digits, such as 750", args[0])
		}
		for _, name := range args[1:] {
			if err := c.Chmod(ctx, name, unixmode.FromBits(uint32(bits))); err != nil {
				return err
			}
		}
		return nil
	}
	return new(arkShell).command("chmod MODE PATH...", "Set the mode of files", long, namedPaths, run)
}

func arkChown() *cobra.Command {
	const long = `The IDs are numbers; :GID sets only the group. Only root and certificates with the role admin may
give a file away. A symbolic link is changed itself, and programs lose their setuid and setgid bits.`
	recursive := false
	run := func(ctx context.Context, _ *cobra.Command, c *ark.Client, args []string) error {
		owner, err := parseOwner(args[0])
		if err != nil {
			return err
		}
		changes, ctx := errgroup.WithContext(ctx)
		changes.SetLimit(ownersAtOnce)
		changes.Go(func() error { return chown{c, owner, recursive, changes}.all(ctx, args[1:]) })
		return changes.Wait()
	}
	cmd := new(arkShell).command("chown UID[:GID] PATH...", "Set the owner and group of files", long, namedPaths, run)
	cmd.Flags().BoolVarP(&recursive, "recursive", "R", false, "also change everything below a directory")
	return cmd
}

// namedPaths accepts a value and paths. It refuses an empty one, as from an unset variable, which would mean the root.
func namedPaths(cmd *cobra.Command, args []string) error {
	if slices.Contains(args, "") {
		return errors.New("an argument is empty")
	}
	return cobra.MinimumNArgs(2)(cmd, args)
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

// chown is a run of the command. Its changes are concurrent, so that they share commits.
type chown struct {
	c         *ark.Client
	owner     ark.Attributes
	recursive bool
	changes   *errgroup.Group
}

func (o chown) all(ctx context.Context, names []string) error {
	for _, name := range names {
		info, err := o.c.Lstat(ctx, name)
		if err == nil {
			err = o.change(ctx, name, info)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (o chown) change(ctx context.Context, name string, info fs.FileInfo) error {
	if info.IsDir() && o.recursive {
		for entry, err := range o.c.List(ctx, name, ark.ListOptions{}) {
			if err != nil {
				return err
			}
			child, _ := entry.Info() // it has come with the listing
			if err := o.change(ctx, path.Join(name, entry.Name()), child); err != nil {
				return err
			}
		}
	}
	set, mode := o.owner, unixmode.Bits(info.Mode())
	if plain := unixmode.WithoutPrivileges(mode); plain != mode && !info.IsDir() {
		set.Mode = new(unixmode.FromBits(plain))
	}
	o.changes.Go(func() error { return o.c.LsetAttributes(ctx, name, set) })
	return nil
}
