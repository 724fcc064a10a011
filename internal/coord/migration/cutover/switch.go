package cutover

import (
	"cmp"
	"context"
	"time"

	"gopherwood/internal/coord/admin/adminserver"
)

// SwitchOptions say how to cut over. The zero value does it by reconfig.
type SwitchOptions struct {
	ByStopping bool // stop ZooKeeper's servers instead; the fields after Gone apply to this method only
	DryRun     bool
	Configs    []ZooKeeperConfig // of the old servers, as far as the operator has given them
	Gone       Gone              // servers that were gone before the cutover began

	Stop, Start Hook          // Start undoes Stop after a cutover that certainly failed
	Log         string        // dataDir or zoo.cfg of a standalone ZooKeeper
	Timeout     time.Duration // how long the servers may take to stop
}

// Switch makes the ensemble the source of truth in place of the ZooKeeper that it follows, and returns its status then.
// A dry run returns no status.
func (m *Migration) Switch(ctx context.Context, o SwitchOptions) (*adminserver.Migration, error) {
	s, err := (&switcher{m, o}).run(ctx)
	return result(ctx, m, o.DryRun, s, err)
}

// switcher is one call of Switch.
type switcher struct {
	*Migration
	SwitchOptions
}

func (c *switcher) run(ctx context.Context) (*adminserver.Migration, error) {
	s, err := c.leaderStatus(ctx)
	if err == nil && !c.isSteady(s) {
		s, err = c.awaitFor(ctx, linkWait, c.isSteady)
	}
	if err == nil {
		err = c.Gone.check(oldLines(s), false)
	}
	switch {
	case err != nil:
		return nil, err
	case isLeading(s):
		c.sayf("the cutover is already done")
		return c.stopLeftovers(ctx, s)
	case isPending(s):
		return nil, outOfOrder("no cutover is possible", s, `complete the rollback with "gopherwood migrate back"; or `+howToUndo)
	case s.State != "following" && s.State != "elected":
		return nil, outOfOrder("no cutover is possible", s, s.Next())
	case s.Switching:
		return nil, refusef(`another "migrate switch --by-stopping" is waiting for the old servers to stop; let it finish, or interrupt it`)
	case s.State == "elected" && c.ByStopping:
		return c.fromElected(ctx, s)
	case c.ByStopping:
		return c.byStopping(ctx, s)
	}
	return c.byReconfig(ctx, s)
}

// isSteady is false for what passes by itself: the request of a killed command, or a missing link after an election. A
// standalone ZooKeeper needs no link, and may be stopped already.
func (c *switcher) isSteady(s *adminserver.Migration) bool {
	return !s.Switching && (s.State != "following" || s.InDoubt || isLinked(s) || c.ByStopping && len(oldLines(s).Voters()) == 1)
}

func errNotReady(s *adminserver.Migration) error {
	why := cmp.Or(s.Problem, "it is still loading ZooKeeper's state")
	if s.Differs != "" {
		why = "its tree differs from ZooKeeper's, and is being loaded again"
	}
	return refusef(`this ensemble is not ready to take over (%s); repeat the command when "gopherwood migrate status" shows a link to ZooKeeper's leader`, why)
}
