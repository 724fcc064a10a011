// Package admincmd is the coordination service's part of the command cluster.
package admincmd

import (
	"context"
	"net/http"
	"os"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"gopherwood/history/change"
	"gopherwood/internal/cluster/adminlookup"
	"gopherwood/internal/cluster/clustercmd"
	"gopherwood/internal/cluster/doctor"
	"gopherwood/internal/cluster/machine"
	"gopherwood/internal/cluster/recovery"
	"gopherwood/internal/coord/admin/adminprobe"
	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/admin/health"
	"gopherwood/internal/coord/cli/flags"
	"gopherwood/internal/coord/history/archive"
	"gopherwood/internal/coord/state"
	"gopherwood/internal/coord/treerecovery"
	"gopherwood/internal/platform/cliutil"
)

// Service describes the coordination service.
func Service() clustercmd.Service {
	return clustercmd.Service{
		Doctor: func(ctx context.Context) doctor.Service {
			return health.Service(func(m *adminserver.Migration) { health.ProbeUnwatched(ctx, m) })
		},
		Recovery: treerecovery.Service(state.TreeOptions),
		Commands: []*cobra.Command{
			newSessionsCmd(), newEndSessionCmd(),
			newBlockCmd(http.MethodPost, "block", "End the sessions of a user or an address, and refuse new ones", blockHelp),
			newBlockCmd(http.MethodDelete, "unblock", "Admit a blocked user or address again", ""),
			newRebalanceCmd(), newLogLevelCmd(), newArchiveCmd(),
		},
		PrepareLookup: prepareLookup,
		ExtendRestore: restoreArchives,
	}
}

func prepareLookup(ctx context.Context, member *clustercmd.Answer, o *adminlookup.Options) {
	if member.Status.Machine != machine.Coordination {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, cliutil.WordTimeout)
	defer cancel()
	var settings adminserver.Settings
	_ = member.Client.Ask(ctx, http.MethodGet, adminserver.SettingsPath, nil, &settings) // without them the ports are guessed
	o.Config, o.AskPort = settings[adminserver.ServersKey], adminprobe.DefaultPort(0).Ask
}

// restoreArchives lets the command restore take an archive and --at.
func restoreArchives(cmd *cobra.Command) clustercmd.Restorer {
	var at *change.Moment
	cmd.Flags().Var(flags.Point(&at), "at",
		"the point of an archive to restore: a zxid, or a time such as 10m, 14:30 or 2026-01-02T14:30:00Z")
	return func(o recovery.Options, source string) (any, string, error) {
		isArchive := source != "-" && archive.IsArchive(source)
		switch {
		case at == nil && !isArchive:
			return nil, "", nil
		case !isArchive:
			return nil, "", notAnArchive(source)
		case at != nil && at.IsNow:
			return nil, "", cliutil.Usagef(
				"--at now: an archive may lack the latest writes; omit --at to restore all that it has")
		}
		restored, err := archive.Restore(cmd.Context(), archive.Target{Options: o, Tree: state.TreeOptions}, source, at)
		if err != nil {
			return nil, "", err
		}
		return restored, restored.String() + recovery.NextSteps(o), nil
	}
}

// notAnArchive refuses --at for the argument of restore.
func notAnArchive(name string) error {
	if err := unix.Access(name, unix.R_OK); err != nil && name != "-" {
		return cliutil.UsageError{Err: &os.PathError{Op: "open", Path: name, Err: err}}
	}
	return cliutil.Usagef(`--at needs the directory of "gopherwood cluster archive", and %s is not one; a backup file holds a single point`, name)
}
