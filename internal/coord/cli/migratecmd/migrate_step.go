package migratecmd

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/migration/cutover"
	"gopherwood/internal/coord/migration/migrate"
	"gopherwood/internal/coord/migration/preflight"
	"gopherwood/internal/platform/cliutil"
)

// switchTimeout leaves time to stop and start servers by hand.
const switchTimeout = 10 * time.Minute

// stepFlags is what switch, back and finish have in common: the connection to both sides, and the output.
type stepFlags struct {
	migrationClient
	options cutover.Options
	// execute turns these flags into options.
	stop, start, gone string
	configs           []string

	zooKeeper cutover.LiveZooKeeper
	backup    cutover.BackupFile
	// wrongState is the exit code if the command does not apply to the ensemble's state; 0: cliutil.ExitOther.
	wrongState int
}

// command makes the command, with --dry-run.
func (f *stepFlags) command(use, short, long string, run func(context.Context, *cobra.Command, []string) error) *cobra.Command {
	cmd := f.Command(use, short, long, cobra.NoArgs, run)
	cmd.Flags().BoolVar(&f.options.DryRun, "dry-run", false, "run the preflight checks and change nothing; exit 1 if the command would be refused")
	return cmd
}

// allowManualSteps raises the default of --timeout.
func (f *stepFlags) allowManualSteps(cmd *cobra.Command) {
	cmd.Flags().Lookup("timeout").DefValue = switchTimeout.String()
	f.Timeout = switchTimeout
}

// progress is where everything but the result goes.
func (f *stepFlags) progress(cmd *cobra.Command) io.Writer {
	if f.JSON() {
		return cmd.ErrOrStderr()
	}
	return cmd.OutOrStdout()
}

// result is a command's output. It has a status or files only after a real run that has succeeded.
type result struct {
	*adminserver.Migration
	*migrate.Exported
	Findings []preflight.Finding `json:"findings"`
	DryRun   bool                `json:"dryRun,omitempty"`
	Backup   string              `json:"backup,omitempty"`
	Error    string              `json:"error,omitempty"`

	version string // of the ZooKeeper that the files are for
}

// execute connects to both sides, has do fill in the result, and prints that.
func (f *stepFlags) execute(ctx context.Context, cmd *cobra.Command, do func(*cutover.Migration, *result) error) error {
	if err := f.resolve(ctx, f.progress(cmd)); err != nil {
		return cliutil.UsageError{Err: err}
	}
	if err := f.Discover(ctx); err != nil {
		return err
	}
	if err := f.CheckAllowed(ctx); err != nil {
		return err
	}
	r := &result{Findings: []preflight.Finding{}, DryRun: f.options.DryRun}
	err := f.withExitCode(ctx, do(&cutover.Migration{
		Ensemble: &f.migrationClient, ZooKeeper: f.zooKeeper, Backups: &f.backup, Out: f.progress(cmd),
		Options:    f.options,
		OnFindings: func(found []preflight.Finding) { r.Findings = append(r.Findings, found...) },
	}, r))
	if r.Backup = f.backup.Saved; err != nil {
		r.Error = cliutil.Explain(err)
	}
	return errors.Join(err, f.Emit(cmd, r, r.write))
}

func (r *result) write(w io.Writer) error {
	switch {
	case r.Migration != nil:
		return writeMigration(w, r.Migration)
	case r.Exported != nil:
		return writeExported(w, r.Exported, r.version)
	}
	return nil
}

// withExitCode translates an error of package cutover.
func (f *stepFlags) withExitCode(ctx context.Context, err error) error {
	_, usage := errors.AsType[cutover.UsageError](err)
	switch {
	case usage:
		return cliutil.UsageError{Err: err}
	case errors.Is(err, cutover.ErrNoLeader):
		if missing := f.MissingLeader(ctx); missing != nil {
			return missing
		}
		return &cliutil.CodeError{Code: cliutil.ExitNotLeader, Err: err}
	case f.options.DryRun && errors.Is(err, cutover.ErrRefused):
		return &cliutil.CodeError{Code: cliutil.ExitOther, Err: err}
	case f.wrongState != 0 && errors.Is(err, cutover.ErrOutOfOrder):
		return &cliutil.CodeError{Code: f.wrongState, Err: err}
	}
	return err
}

const configUsage = "zoo.cfg of an old server, or a copy, for the preflight checks; repeat it for each"

// resolve validates what the flags say about the old servers, and completes the options. Hooks write to out.
func (f *stepFlags) resolve(ctx context.Context, out io.Writer) error {
	var badGone, badConfig error
	f.options.Gone, badGone = cutover.ParseGone(f.gone)
	f.options.Configs, badConfig = cutover.ReadConfigs(f.configs)
	f.options.Stop, f.options.Start = cutover.ShellHook(f.stop, out), cutover.ShellHook(f.start, out)
	return errors.Join(badGone, badConfig,
		cutover.CheckShellSyntax(ctx, "--stop-command", f.stop), cutover.CheckShellSyntax(ctx, "--start-command", f.start))
}
