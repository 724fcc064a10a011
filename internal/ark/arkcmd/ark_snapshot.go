package arkcmd

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/ark"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/cliutil"
)

const arkSnapshotHelp = `A snapshot is a read-only version of a directory, at an ordinary path. Its files share their
data with the originals, so it takes no space until those are replaced. The first change in place of a shared file
copies all of that file. Paths are those in Ark, not in a mount.`

const arkSnapshotCreateHelp = `SNAPSHOT must not exist. It shows DIR as it is when the command ends, without the
snapshots below DIR. A file that is open for writing is taken as of its last sync if it is empty or small. The command
waits five seconds for other files to be closed, and then names them and fails with exit code 10.`

const arkSnapshotDiffHelp = `Each of OLD and NEW is a snapshot, a clone or the live directory. A file is modified if it
has been written or replaced, even with the same bytes. --json prints one object for each line.`

func newArkSnapshotCmd() *cobra.Command {
	cmd := &cobra.Command{Use: "snapshot", Short: "Keep read-only versions of directories", Long: arkSnapshotHelp}
	s := &arkShell{role: wire.RoleWriter}
	create := func(ctx context.Context, c *ark.Client, args []string) (ark.Snapshot, error) {
		return c.Snapshots().Create(ctx, args[0], args[1])
	}
	list := func(ctx context.Context, c *ark.Client, _ []string) ([]ark.Snapshot, error) {
		return c.Snapshots().All(ctx)
	}
	clone := func(ctx context.Context, _ *cobra.Command, c *ark.Client, args []string) error {
		return c.Snapshots().Clone(ctx, args[0], args[1])
	}
	remove := s.command("delete SNAPSHOT", "Delete a snapshot for good",
		"It does not go to the trash. Data that no other file has are freed.", paths(1), s.deleteSnapshot)
	cliutil.DryRunVar(remove.Flags(), &s.dryRun, "show the snapshot")
	writeOne := func(w io.Writer, one ark.Snapshot) { writeSnapshots(w, []ark.Snapshot{one}) }
	cmd.AddCommand(
		s.withJSON(s.command("create DIR SNAPSHOT", "Make a snapshot of a directory", arkSnapshotCreateHelp, paths(2),
			s.reporting(create, writeOne))),
		s.withJSON(s.command("list", "List all snapshots", "", cobra.NoArgs, s.reporting(list, writeSnapshots))),
		s.withJSON(s.command("diff OLD NEW", "Compare two versions", arkSnapshotDiffHelp, paths(2), s.diff)),
		s.command("clone SNAPSHOT DIR", "Make a writable copy of a snapshot",
			"DIR must not exist. Its files belong to the caller, unless that is root.", paths(2), clone),
		remove)
	return cmd
}

func (s *arkShell) deleteSnapshot(ctx context.Context, cmd *cobra.Command, c *ark.Client, args []string) error {
	if !s.dryRun {
		return c.Snapshots().Delete(ctx, args[0])
	}
	if _, err := c.Lstat(ctx, args[0]); err != nil {
		return err
	}
	all, err := c.Snapshots().All(ctx)
	all = slices.DeleteFunc(all, func(one ark.Snapshot) bool { return one.Path != path.Clean("/"+args[0]) })
	if len(all) == 0 {
		return cmp.Or[error](err, &fs.PathError{Op: "delete", Path: args[0], Err: namespace.NoSnapshot})
	}
	return s.show(cmd.OutOrStdout(), all[0], func(w io.Writer) { writeSnapshots(w, all) })
}

// paths is cobra.ExactArgs that refuses an empty argument, as from an unset variable.
func paths(n int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if slices.Contains(args, "") {
			return errors.New("a path is empty")
		}
		return cobra.ExactArgs(n)(cmd, args)
	}
}

func writeSnapshots(w io.Writer, all []ark.Snapshot) {
	t := newTable(w, "TIME", "SIZE", "FILES", "SOURCE", "SNAPSHOT")
	for _, one := range all {
		t.row(one.Time.Local().Format(time.DateTime), bytesOf(one.Bytes), one.Files, one.Source, one.Path)
	}
	t.flush()
}

func (s *arkShell) diff(ctx context.Context, cmd *cobra.Command, c *ark.Client, args []string) error {
	w := bufio.NewWriter(cmd.OutOrStdout())
	err := c.Snapshots().Diff(ctx, args[0], args[1], func(d ark.Difference) error {
		return s.show(w, d, func(w io.Writer) {
			if d.IsDir {
				d.Path += "/"
			}
			fmt.Fprintf(w, "%-10s  %s\n", d.Change, cliutil.Printable(d.Path))
		})
	})
	return cmp.Or(err, w.Flush())
}
