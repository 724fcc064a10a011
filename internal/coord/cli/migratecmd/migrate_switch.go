package migratecmd

import (
	"context"

	"github.com/spf13/cobra"

	"gopherwood/internal/coord/migration/cutover"
	"gopherwood/internal/platform/cliutil"
)

const switchHelp = `By default ZooKeeper hands over by a reconfig: the new servers become its voters, and the old ones a standby of
observers. They keep their sessions and receive every write, so a rollback remains possible. Writes pause for a few
seconds. This needs ZooKeeper 3.5.3 or later, reconfigEnabled=true on each old server, and an identity that may write
/zookeeper/config.

With --by-stopping the old servers are stopped instead, the leader last. Once ZooKeeper has lost its quorum and this
ensemble has all it committed, this ensemble takes over. The command says which servers to stop, and they must stay
stopped. --stop-command does that for you, and --start-command starts them again if the cutover fails. Both are run by
sh for one server at a time, with ZK_ID, ZK_HOST and ZK_CLIENT (host:port) in the environment. --by-stopping also
completes a cutover by reconfig whose old servers can't connect to the new ones.

A single ZooKeeper server commits until it stops. Run the command where its files are, with --by-stopping and --log.

Preflight checks run first. Errors refuse the cutover; what they can't test is listed as unverified. After an
interruption, repeat the command. It succeeds if the cutover is already done.`

// switchFlags are those of migrate switch.
type switchFlags struct {
	stepFlags
	auth authFlags
}

func newSwitchCmd() *cobra.Command {
	f := &switchFlags{}
	cmd := f.command("switch", "Cut over: make this ensemble the source of truth", switchHelp, f.run)
	f.allowManualSteps(cmd)
	fs := cmd.Flags()
	f.auth.define(fs, "--auth or "+cliutil.AuthVariable)
	fs.BoolVar(&f.options.ByStopping, "by-stopping", false, "cut over by stopping the old servers, without a reconfig")
	fs.StringVar(&f.stop, "stop-command", "", `shell command that permanently stops one old server, such as: ssh "$ZK_HOST" sudo systemctl disable --now
zookeeper`)
	fs.StringVar(&f.start, "start-command", "", `shell command that starts it again, such as: ssh "$ZK_HOST" sudo systemctl enable --now zookeeper`)
	fs.StringVar(&f.options.Log, "log", "", "dataDir or zoo.cfg of a single ZooKeeper server")
	fs.StringVar(&f.gone, "gone", "", "IDs of old servers that are certainly not running and will stay so, such as 2,3")
	fs.StringArrayVar(&f.configs, "zookeeper-config", nil, configUsage)
	cliutil.GroupFlags(fs, "Cutover-by-stopping", "by-stopping", "stop-command", "start-command", "log")
	return cmd
}

func (f *switchFlags) run(ctx context.Context, cmd *cobra.Command, _ []string) (err error) {
	if f.auth.given() || !f.options.ByStopping { // otherwise ZooKeeper needs no credentials
		if f.zooKeeper.Auth, err = f.auth.resolve(f.Auth(), f.UsesTLS()); err != nil {
			return err
		}
	}
	f.options.Timeout = f.Timeout
	return f.execute(ctx, cmd, func(m *cutover.Migration, r *result) (err error) {
		r.Migration, err = m.Switch(ctx)
		return err
	})
}

const finishHelp = `The standby servers are disconnected. They serve no client from then on, and can be stopped. After that a rollback is
possible only with "migrate back --by-files".

Without --force the command is refused while an old server has clients, or there is a split brain. "migrate
status" shows both. It succeeds if the migration is already finished.`

func newFinishCmd() *cobra.Command {
	f := &stepFlags{wrongState: cliutil.ExitRefused}
	cmd := f.command("finish", "Detach the ZooKeeper standby; ends live rollback", finishHelp,
		func(ctx context.Context, cmd *cobra.Command, _ []string) error {
			return f.execute(ctx, cmd, func(m *cutover.Migration, r *result) (err error) {
				r.Migration, err = m.Finish(ctx)
				return err
			})
		})
	cmd.Flags().BoolVar(&f.options.Force, "force", false, "finish even if that cuts off clients of the old servers, or an old server leads")
	return cmd
}
