package clustercmd

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"gopherwood/internal/cluster/recovery"
	"gopherwood/internal/platform/cliutil"
	numbers "gopherwood/internal/platform/member"
)

const restoreHelp = `Create a data directory from a backup, from a .snap file that a server has retained, or from the directory
of "gopherwood cluster archive". An archive is restored to the point given by --at, or to its latest one; a
point that it does not cover is an error.

Everything written after that state is lost; if a data directory has survived, "gopherwood cluster recover"
keeps more. All sessions end, and zxids continue above the old ones. "-" reads the backup from standard
input.

  1. Check the source with --dry-run.
  2. Stop all servers, and run "gopherwood cluster set-aside" on each.
  3. Restore on ONE server. Its ID is written to DIR/myid.
  4. Start it, then the others. They become voters once all of them have
     joined.

Newer data in DIR/old* stops the restore, and newer data on another server stops the first start. Old servers
that return with their data are fenced. To replace one lost disk, do not restore: start that server with an
empty directory. This works for any service that embeds package replica; use the directory that the service
passes to it. If the service keeps its state in a database, move that aside too, on every server.

Exit codes: 0 success, 1 other failure, 2 usage error, 10 data would be left behind without --allow-data-loss.`

// rebuildFlags are those of restore and recover.
type rebuildFlags struct {
	recovery.Options
	id   uint16
	json bool
}

func (f *rebuildFlags) declare(cmd *cobra.Command, idUsage string) {
	flags := cmd.Flags()
	flags.StringVar(&f.Dir, "data-dir", "", "data directory to create; it may contain only myid, the source, and entries named old*")
	flags.Uint16Var(&f.id, "id", 0, idUsage)
	cliutil.Range(flags, "id", 0, numbers.MaxNumber)
	flags.StringVar(&f.Name, "rename", "",
		"the name of the service that will use it, which refuses the directory if the source has another")
	flags.BoolVar(&f.DryRun, "dry-run", false, "verify and describe the source, and write nothing")
	flags.BoolVar(&f.json, "json", false, "print JSON")
}

func (f *rebuildFlags) options(cmd *cobra.Command) recovery.Options {
	o := f.Options
	if cmd.Flags().Changed("id") {
		o.ServerID = numbers.Inside(uint64(f.id))
	}
	return o
}

func newRestoreCmd(described services) *cobra.Command {
	f := rebuildFlags{Options: recovery.Options{Services: described.recoveries()}}
	var restorers []Restorer
	cmd := &cobra.Command{
		Use:   "restore FILE|ARCHIVE --data-dir DIR --id ID",
		Short: "Create a data directory from a backup, a snapshot or an archive",
		Long:  restoreHelp,
		Args:  cliutil.UsageArgs(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			o := f.options(cmd)
			if !o.DryRun && (o.Dir == "" || o.ServerID == 0) {
				return cliutil.Usagef("--data-dir and --id are required: the directory to create, and the ID of the server that will use it")
			}
			if err := o.CheckID(); err != nil {
				fmt.Fprintf(cmd.ErrOrStderr(), "warning: %v; restoring replaces that file\n", err)
			}
			for _, restore := range restorers {
				report, text, err := restore(o, args[0])
				if err != nil {
					return err
				}
				if report != nil {
					return emit(cmd.OutOrStdout(), f.json, report, text)
				}
			}
			var info recovery.Summary
			if args[0] == "-" {
				info, err = recovery.Restore(o, cmd.InOrStdin())
			} else if err = readableFile(args[0]); err == nil {
				info, err = recovery.RestoreFile(o, args[0])
			}
			if err != nil {
				return err
			}
			report := jsonBackup{&info, numbers.Number(info.Server)}
			return emit(cmd.OutOrStdout(), f.json, report, recovery.DescribeRestore(o, &info))
		},
	}
	f.declare(cmd, "the ID of the server that will use it")
	cmd.Flags().BoolVar(&f.AllowDataLoss, "allow-data-loss", false, "leave newer or unrelated data behind, in DIR/old* or on other servers; --at implies it for newer data")
	for _, s := range described {
		if s.ExtendRestore != nil {
			restorers = append(restorers, s.ExtendRestore(cmd))
		}
	}
	return cmd
}

// readableFile checks the argument of restore without opening it, for it may be a pipe.
func readableFile(name string) error {
	if err := unix.Access(name, unix.R_OK); err != nil {
		return cliutil.UsageError{Err: &os.PathError{Op: "open", Path: name, Err: err}}
	}
	if st, err := os.Stat(name); err == nil && st.IsDir() {
		return fmt.Errorf(`%s is a directory; name a backup, a .snap file or an archive, or use "gopherwood cluster recover" for a data directory`, name)
	}
	return nil
}

// jsonBackup is a summary as --json prints it: with the server's number as people know it.
type jsonBackup struct {
	*recovery.Summary
	Server uint64 `json:"server"`
}
