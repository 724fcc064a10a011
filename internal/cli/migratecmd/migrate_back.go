package migratecmd

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"gopherwood/internal/cli/cliutil"
	"gopherwood/internal/cli/cluster"
	"gopherwood/internal/migration/migrate"
	"gopherwood/internal/ops/cutover"
)

// backFlags are those of migrate back.
type backFlags struct {
	cluster.MigrationClient
	byFiles  string
	version  string
	undo     bool
	gone     string
	noDigest bool
	stop     string
	start    string
}

func newBackCmd() *cobra.Command {
	f := &backFlags{}
	cmd := f.Command("back", "Give everything back to ZooKeeper",
		`The ZooKeepers that follow this ensemble have the say again, with all that was written since. From 3.9.4 on they get it by a change
of their members: clients wait for about a second, those that are here as well, as this ensemble follows ZooKeeper again.

An older one, and one that was started as a standby, has to be stopped and started with its own server.N lines: all are stopped before
the first starts. This ensemble lets its clients go and serves nobody until ZooKeeper leads. With --stop-command and --start-command
that is done for you: they are run by sh for one server after the other, with ZK_ID, ZK_HOST, ZK_CLIENT (host:port) and the lines as
ZK_SERVERS in their environment.

With --by-files no ZooKeeper has to follow. This ensemble lets its clients go and serves nobody any more, so that nothing is written
behind what goes back. Then it writes the files from which stock ZooKeepers of a version start: copy one of OUT/server.N to each
server, start them, and the clients find their sessions there. Until then they wait.

With --undo this ensemble goes on serving. Don't do that once a ZooKeeper has started on the files.`, cobra.NoArgs, f.run)
	fs := cmd.Flags()
	fs.StringVar(&f.byFiles, "by-files", "", "where to write the files")
	fs.StringVar(&f.version, "for", "", "the version of ZooKeeper, such as 3.9.5")
	fs.BoolVar(&f.noDigest, "no-digest", false, "leave out the digest, for a 3.9 with digest.enabled=false: it can't read one")
	fs.StringVar(&f.stop, "stop-command", "", "what stops one of ZooKeeper's servers")
	fs.StringVar(&f.start, "start-command", "", "what gives it its own server.N lines, and starts it")
	fs.Lookup("timeout").DefValue = switchTimeout.String()
	f.Timeout = switchTimeout
	fs.BoolVar(&f.undo, "undo", false, "go on serving here")
	fs.StringVar(&f.gone, "gone", "", "with --undo: numbers of ZooKeeper's servers that can't be asked and are gone for certain, as 2,3, or all")
	return cmd
}

func (f *backFlags) run(ctx context.Context, cmd *cobra.Command, _ []string) error {
	out := cmd.OutOrStdout()
	m := newMigration(&f.MigrationClient, nil, out)
	if f.undo {
		s, err := m.Undo(ctx, cutover.UndoOptions{Gone: cutover.Gone(f.gone)})
		return printOutcome(&f.MigrationClient, cmd, s, err)
	}
	if (f.stop == "") != (f.start == "") {
		return cliutil.Usagef("give --stop-command and --start-command together, or none of them")
	}
	if f.byFiles == "" && f.version == "" {
		s, err := m.Back(ctx, cutover.BackOptions{Stop: cutover.ShellHook(f.stop, out), Start: cutover.ShellHook(f.start, out)})
		return printOutcome(&f.MigrationClient, cmd, s, err)
	}
	if f.byFiles == "" || f.version == "" {
		return cliutil.Usagef("give --by-files, a directory to write, and --for, the version of ZooKeeper that will start, such as 3.9.5")
	}
	version, err := migrate.ParseVersion(f.version)
	if err != nil {
		return cliutil.UsageError{Err: fmt.Errorf("--for: %w", err)}
	}
	if entries, err := os.ReadDir(f.byFiles); err == nil && len(entries) > 0 {
		return cliutil.Usagef("--by-files %s is not empty; give a directory that is, or is not there yet", f.byFiles)
	}
	done, err := m.BackByFiles(ctx, cutover.FilesOptions{Dir: f.byFiles, Version: version, NoDigest: f.noDigest})
	if err != nil {
		return err
	}
	return f.Emit(cmd, done, func(w io.Writer) error {
		for _, note := range done.Notes {
			fmt.Fprintf(w, "note: %s\n", note)
		}
		_, err := fmt.Fprintf(w, "%d znodes up to transaction %s, for ZooKeeper %s: %s\nnext: copy one to the dataDir of each server, and start them\n",
			done.Nodes, cliutil.Hex(done.Zxid), f.version, strings.Join(done.Dirs, ", "))
		return err
	})
}
