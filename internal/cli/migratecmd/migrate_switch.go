package migratecmd

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/internal/cli/cluster"
	"gopherwood/internal/ops/cutover"
)

// switchFlags are those of migrate switch.
type switchFlags struct {
	cluster.MigrationClient
	byStopping bool
	stop       string
	start      string
	log        string
	gone       string
	dryRun     bool
	zkAuth     []string
}

func newSwitchCmd() *cobra.Command {
	f := &switchFlags{}
	cmd := f.Command("switch", "Take over from the ZooKeeper that is followed",
		`ZooKeeper hands over by a change of its own members (reconfig): the servers here become its voters, and its own turn into observers
of them. They keep their clients, and all that is written, so the way back stays open. That takes about a second. It needs ZooKeeper
3.5.3 or later, reconfigEnabled=true on each of its servers, and --zookeeper-auth of somebody who may write /zookeeper/config.

With --by-stopping it waits until ZooKeeper's servers are stopped, all but the leader. That one can commit nothing more then, and
sends what it has committed; when all of that is here, this ensemble has the say, and carries out what its own clients have been
waiting for.

Stop ZooKeeper's leader last, and see to it that none starts again by itself: systemctl disable --now zookeeper, or a deleted pod
whose StatefulSet is gone. With --stop-command that is done for you: it is run by sh for one server after the other, with
ZK_ID, ZK_HOST and ZK_CLIENT (host:port) in its environment.

If ZooKeeper's leader gives up before all is here, nothing has changed: start the stopped servers again, and begin again.
With --start-command that is done for you, too.

A ZooKeeper that is alone goes on by itself until it stops. Run this where its files are, with --log: what it had not sent by then
is read from there.`, cobra.NoArgs, f.run)
	fs := cmd.Flags()
	fs.BoolVar(&f.byStopping, "by-stopping", false, "take over by stopping ZooKeeper's servers, without a change of its members")
	fs.StringArrayVar(&f.zkAuth, "zookeeper-auth", nil, "who changes ZooKeeper's members, as digest:super:secret; may be given several times")
	fs.StringVar(&f.stop, "stop-command", "", `what stops one server for good, as: ssh "$ZK_HOST" sudo systemctl disable --now zookeeper`)
	fs.StringVar(&f.start, "start-command", "", `what starts it again, as: ssh "$ZK_HOST" sudo systemctl enable --now zookeeper`)
	fs.StringVar(&f.log, "log", "", "dataDir or zoo.cfg of a ZooKeeper that is alone")
	fs.StringVar(&f.gone, "gone", "", "numbers of ZooKeeper's servers whose processes are gone for certain, and were so before, as 2,3: one that never answered here counts as running")
	fs.BoolVar(&f.dryRun, "dry-run", false, "only say what would be done")
	fs.Lookup("timeout").DefValue = switchTimeout.String()
	f.Timeout = switchTimeout
	return cmd
}

// switchTimeout is for people who stop servers by hand.
const switchTimeout = 10 * time.Minute

func (f *switchFlags) run(ctx context.Context, cmd *cobra.Command, _ []string) error {
	out := cmd.OutOrStdout()
	s, err := newMigration(&f.MigrationClient, f.zkAuth, out).Switch(ctx, cutover.SwitchOptions{
		ByStopping: f.byStopping, DryRun: f.dryRun, Log: f.log, Gone: cutover.Gone(f.gone), Timeout: f.Timeout,
		Stop: cutover.ShellHook(f.stop, out), Start: cutover.ShellHook(f.start, out),
	})
	return printOutcome(&f.MigrationClient, cmd, s, err)
}
