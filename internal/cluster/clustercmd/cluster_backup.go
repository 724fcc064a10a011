package clustercmd

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/internal/cluster/recovery"
	"gopherwood/internal/engine/offline"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/idle"
	numbers "gopherwood/internal/platform/member"
)

const backupHelp = `The backup contains every write acknowledged before it began, which requires a quorum. A follower takes it
if --admin lists one; clients are not blocked.

The file is verified as it arrives and is written atomically. "-" writes to standard output: keep that
output only if the exit code is 0. An existing backup with newer data, or another ensemble's, is not replaced
(exit code 10).

Without --timeout it fails after 30 seconds without progress, or 6 hours for a service that keeps its state
in a database.`

// databaseBackupTimeout replaces the default timeout where the state may be far larger than memory.
const databaseBackupTimeout = 6 * time.Hour

// backupPause is how long a backup without --timeout may make no progress.
func backupPause(members []recovery.Member) time.Duration {
	if slices.ContainsFunc(members, func(m recovery.Member) bool { return m.Status.Durable }) {
		return databaseBackupTimeout
	}
	return clusterTimeout
}

func (c *Client) backup() *cobra.Command {
	allowStale := false
	cmd := c.Command("backup FILE", "Back up a running ensemble to a file", backupHelp, cobra.ExactArgs(1),
		func(ctx context.Context, cmd *cobra.Command, args []string) error {
			if args[0] == "" {
				return cliutil.Usagef("the file name is empty")
			}
			members, err := c.backupSources(ctx)
			if err != nil {
				return err
			}
			progress := io.Discard
			if !cmd.Flags().Changed("timeout") {
				untilSignal, stop := cliutil.Until(cmd.Context())
				defer stop()
				var timer *idle.Timer
				ctx, timer = idle.WithTimeout(untilSignal, backupPause(members))
				defer timer.Stop()
				progress = timer
			}
			var info offline.BackupInfo
			var head recovery.Head
			write := func(w io.Writer) (_ offline.BackupInfo, err error) {
				info, err = recovery.Backup(ctx, members, allowStale, io.MultiWriter(w, progress, &head))
				return info, err
			}
			told, name, kept := cmd.OutOrStdout(), args[0], ""
			switch {
			case name != "-":
				kept, err = recovery.SaveBackup(name, func(f *os.File) (offline.BackupInfo, error) { return write(f) })
			case cliutil.IsTerminal(told):
				return cliutil.Usagef("refusing to write a backup to a terminal; give a file name, or redirect standard output")
			default:
				_, err = write(told)
				told, name = cmd.ErrOrStderr(), "standard output"
			}
			if err != nil {
				return err
			}
			if kept != "" {
				fmt.Fprintf(cmd.ErrOrStderr(), "The previous file is from before this ensemble was rebuilt, and was kept as %s.\n", kept)
			}
			summary := head.Summary(info, c.services.recoveries())
			if info.Stale {
				fmt.Fprintln(cmd.ErrOrStderr(), `warning: this backup may be stale: it can lack acknowledged writes, even some on that server's disk, which "gopherwood cluster recover" would keep`)
			}
			text := fmt.Sprintf("%s holds %s; from server %d, %d bytes\n",
				name, summary.State(), numbers.Number(info.Server), info.Size)
			return emit(told, c.json, jsonBackup{summary, numbers.Number(info.Server)}, text)
		})
	cmd.Flags().BoolVar(&allowStale, "allow-stale", false, "without a quorum, back up a member's applied state, which may lack acknowledged writes")
	return cmd
}

// backupSources are the members that answer.
func (c *Client) backupSources(ctx context.Context) (members []recovery.Member, err error) {
	_, all, err := c.askBest(ctx)
	for _, a := range all {
		if a.err == nil {
			members = append(members, recovery.Member{Client: a.Client, Status: a.Status})
		}
	}
	return members, err
}
