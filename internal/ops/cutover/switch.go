package cutover

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"gopherwood/internal/ops/adminserver"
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
	c := &switcher{m, o}
	if o.ByStopping {
		return c.byStopping(ctx)
	}
	return c.byReconfig(ctx)
}

// ZooKeeperConfig is the zoo.cfg of an old server.
type ZooKeeperConfig struct {
	Name   string
	Values map[string]string
}

// switcher is one call of Switch.
type switcher struct {
	*Migration
	SwitchOptions
}

func errNotFollowing(s *adminserver.Migration) error {
	return fmt.Errorf("this ensemble follows no ZooKeeper: %s", s.Next())
}

func errNotReady(s *adminserver.Migration) error {
	return fmt.Errorf("this ensemble is not ready to take over (%s); look at migrate status", cmp.Or(s.Problem, "-"))
}
