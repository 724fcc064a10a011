package migratecmd

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"gopherwood/internal/coord/migration/cutover"
	"gopherwood/internal/coord/migration/migrate"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/vfs"
)

const backHelp = `The standby servers become the source of truth again, with everything written since the cutover, and this ensemble
follows them. From ZooKeeper 3.9.4 on that is a reconfig, and writes pause for a few seconds.

Older versions, and servers that were started as a standby, have to be restarted with their original server.N lines.
All are stopped before the first starts, and no client is served until ZooKeeper has a leader. That needs
--stop-command and --start-command, or --by-hand. The commands are run by sh for one server at a time, with ZK_ID,
ZK_HOST, ZK_CLIENT (host:port) and the lines as ZK_SERVERS in the environment. If ZooKeeper then turns out to lack data,
this ensemble keeps its own, and the commands are used to undo the rollback.

--by-files needs no standby. Stop the old servers first. This ensemble stops serving, and writes the files from which
ZooKeeper starts: run "gopherwood migrate install" on each old server, and start them. Clients keep their sessions.

--undo has this ensemble serve again, if ZooKeeper has not taken over and can't.

Preflight checks run first, and a backup is written before anything changes. After an interruption, repeat the command.
It succeeds if the rollback is already done.`

// backFlags are those of migrate back.
type backFlags struct {
	stepFlags
	version string
	undo    bool
}

func newBackCmd() *cobra.Command {
	f := &backFlags{}
	f.options.Files.FS = vfs.OS()
	cmd := f.command("back", "Roll back: make ZooKeeper the source of truth again", backHelp, f.run)
	f.allowManualSteps(cmd)
	fs := cmd.Flags()
	fs.StringVar(&f.backup.Path, "backup", "", "file for the backup; an existing one is kept, and a number added (default: a new file in the working directory)")
	fs.StringVar(&f.stop, "stop-command", "", "shell command that stops one old server")
	fs.StringVar(&f.start, "start-command", "", "shell command that restores one old server's original server.N lines and starts it")
	fs.BoolVar(&f.options.ByHand, "by-hand", false, "if the old servers need a restart, stop serving and prompt for it")
	fs.StringVar(&f.options.Files.Dir, "by-files", "", "directory to write ZooKeeper's files to")
	fs.StringVar(&f.version, "for", "", "with --by-files: the version of ZooKeeper, such as 3.9.5")
	fs.BoolVar(&f.options.Files.NoDigest, "no-digest", false, "with --by-files: omit the digest, which ZooKeeper 3.9 with digest.enabled=false cannot read")
	fs.BoolVar(&f.undo, "undo", false, "abandon a rollback, and serve from this ensemble again")
	fs.StringVar(&f.gone, "gone", "", "IDs of old servers that are certainly not running, such as 2,3; with --undo or --by-files also: all")
	fs.StringArrayVar(&f.configs, "zookeeper-config", nil, configUsage)
	cliutil.GroupFlags(fs, "Restart", "stop-command", "start-command", "by-hand")
	cliutil.GroupFlags(fs, "Export", "by-files", "for", "no-digest")
	return cmd
}

// validate refuses flags that contradict each other, and reads --for.
func (f *backFlags) validate() (err error) {
	switch {
	case f.undo && f.options.Files.Dir != "":
		return cliutil.Usagef("--undo and --by-files exclude each other")
	case f.undo:
		return nil
	case (f.stop == "") != (f.start == ""):
		return cliutil.Usagef("give --stop-command and --start-command together, or neither")
	case f.options.ByHand && f.stop != "":
		return cliutil.Usagef("--by-hand and --stop-command exclude each other")
	case (f.options.Files.Dir == "") != (f.version == ""):
		return cliutil.Usagef("give --by-files, a directory to write, and --for, the version of ZooKeeper that will start, such as 3.9.5")
	case f.version != "":
		if f.options.Files.Version, err = migrate.ParseVersion(f.version); err != nil {
			return cliutil.Usagef("--for: %w", err)
		}
	}
	return nil
}

func (f *backFlags) run(ctx context.Context, cmd *cobra.Command, _ []string) error {
	if err := f.validate(); err != nil {
		return err
	}
	if f.undo || f.options.Files.Dir != "" {
		f.wrongState = cliutil.ExitRefused
	}
	return f.execute(ctx, cmd, func(m *cutover.Migration, r *result) (err error) {
		switch {
		case f.undo:
			r.Migration, err = m.Undo(ctx)
		case f.options.Files.Dir != "":
			r.Exported, err = m.BackByFiles(ctx)
			r.version = f.version
		default:
			r.Migration, err = m.Back(ctx)
		}
		return err
	})
}

// writeExported prints the outcome of a rollback by files.
func writeExported(w io.Writer, done *migrate.Exported, version string) error {
	for _, note := range done.Notes {
		fmt.Fprintf(w, "note: %s\n", cliutil.Printable(note))
	}
	_, err := fmt.Fprintf(w, "%d znodes up to transaction %s, for ZooKeeper %s: %s\nnext: run gopherwood migrate install on each old server, restore its zoo.cfg, and start it\n",
		done.Nodes, cliutil.Hex(done.Zxid), version, cliutil.Printable(strings.Join(done.Dirs, ", ")))
	return err
}
