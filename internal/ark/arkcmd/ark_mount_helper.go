package arkcmd

import (
	"io"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"gopherwood/internal/ark/client/mount"
	"gopherwood/internal/platform/cliutil"
)

// The exit codes of mount(8), which passes on those of its helpers.
const (
	mountExitUsage   = 1
	mountExitFailure = 32
)

// MountHelper runs the program as a helper of mount(8), if argv is such a call: by the name mount.ark, or from
// mount.fuse3; and likewise as a mount's guard. commands is called for the program's commands, whose names are never taken for a server's.
func MountHelper(argv []string, commands func() []*cobra.Command, stderr io.Writer) (code int, called bool) {
	guard, err := mount.RunGuard(argv)
	call, fromFuse := mount.ParseFuseCall(argv[1:])
	switch {
	case guard:
	case filepath.Base(argv[0]) == mount.HelperName:
		if call, err = mount.ParseCall(argv[1:]); err != nil {
			err = cliutil.UsageError{Err: err}
		}
	case !fromFuse || slices.ContainsFunc(commands(), func(c *cobra.Command) bool { return c.Name() == argv[1] || c.HasAlias(argv[1]) }):
		return 0, false
	}
	if err == nil && !guard {
		err = runMountCall(call)
	}
	cliutil.Report(stderr, err)
	switch cliutil.ExitCode(err) {
	case cliutil.ExitOK:
		return 0, true
	case cliutil.ExitUsage:
		return mountExitUsage, true
	}
	return mountExitFailure, true
}

func runMountCall(call mount.Call) error {
	cmd, flags := newArkMountCmd()
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	cmd.SetArgs([]string{"--background", "--servers", call.Source, "--options", call.Options, "--", call.Dir})
	if !call.Verbose {
		cmd.SetOut(io.Discard)
	}
	if call.Fake {
		cmd.RunE = func(cmd *cobra.Command, _ []string) error { return flags.check(cmd.Flags()) }
	}
	return cmd.Execute()
}
