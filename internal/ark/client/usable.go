package client

import (
	"context"
	"fmt"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/platform/concurrent"
)

// Level returns the cluster's last known feature level.
func (c *Client) Level() uint16 { return c.Cluster().Level }

// isUsable reports whether the cluster has bootstrapped, and has a feature level that this client can use.
func (c *Client) isUsable() bool {
	f := c.Cluster()
	return len(f.Tables) > 0 && f.Level >= topology.MinLevel
}

// AwaitUsable waits until the file system has disks, and a feature level that this client can use. Queries and commands
// call it.
func (c *Client) AwaitUsable(ctx context.Context) error {
	if c.isUsable() {
		return nil
	}
	ctx, cancel := c.opContext(ctx)
	defer cancel()
	if !c.awaitCluster(ctx, func(f *topology.Cluster) bool { return len(f.Tables) > 0 }) {
		return ErrNoDisks
	}
	ctx, cancel = context.WithTimeout(ctx, upgradeWait)
	defer cancel()
	if !c.awaitCluster(ctx, func(f *topology.Cluster) bool { return f.Level >= topology.MinLevel }) {
		return fmt.Errorf("the cluster has servers older than 0.5.0; %s%.0w",
			topology.OldServersRemedy, ErrUpgradeNeeded)
	}
	return nil
}

// awaitCluster waits until the topology meets a condition, and reports false if ctx ends first.
func (c *Client) awaitCluster(ctx context.Context, holds func(*topology.Cluster) bool) bool {
	for f, changed := c.router.Cluster(); !holds(&f); f, changed = c.router.Cluster() {
		if concurrent.Await(ctx, changed) != nil {
			return false
		}
	}
	return true
}

// beforeQuery is AwaitUsable, except that a cluster without disks answers at once: it has no files.
func (c *Client) beforeQuery(ctx context.Context) error {
	if len(c.Cluster().Tables) == 0 {
		return nil
	}
	return c.AwaitUsable(ctx)
}

// Require is AwaitUsable, and then returns ErrUpgradeNeeded if the cluster's feature level is below level.
func (c *Client) Require(ctx context.Context, level uint16) error {
	if err := c.AwaitUsable(ctx); err != nil || c.Level() >= level {
		return err
	}
	return ErrUpgradeNeeded
}
