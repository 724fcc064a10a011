package migratecmd

import (
	"context"

	"github.com/spf13/cobra"

	"gopherwood/internal/coord/migration/cutover"
	"gopherwood/internal/platform/cliutil"
)

const finishHelp = `The standby servers are disconnected. They serve no client from then on, and can be stopped. After that a rollback is
possible only with "migrate back --by-files".

Without --force the command is refused while an old server has clients, or there is a split brain. "migrate
status" shows both. It succeeds if the migration is already finished.`

// finishFlags are those of migrate finish.
type finishFlags struct {
	stepFlags
	force bool
}

func newFinishCmd() *cobra.Command {
	f := &finishFlags{stepFlags: stepFlags{wrongState: cliutil.ExitRefused}}
	cmd := f.command("finish", "Detach the ZooKeeper standby; ends live rollback", finishHelp, f.run)
	cmd.Flags().BoolVar(&f.force, "force", false, "finish even if that cuts off clients of the old servers, or an old server leads")
	return cmd
}

func (f *finishFlags) run(ctx context.Context, cmd *cobra.Command, _ []string) error {
	return f.execute(ctx, cmd, func(m *cutover.Migration, r *result) (err error) {
		r.Migration, err = m.Finish(ctx, cutover.FinishOptions{Force: f.force, DryRun: f.dryRun})
		return err
	})
}
