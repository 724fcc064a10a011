package cutover

import (
	"context"
	"errors"
	"fmt"

	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/migration/preflight"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/member"
)

// byStopping takes over once ZooKeeper's leader has lost its followers, and so can commit nothing more.
func (c *switcher) byStopping(ctx context.Context, s *adminserver.Migration) (*adminserver.Migration, error) {
	if s.InDoubt {
		return nil, outOfOrder("no cutover by stopping is possible", s, `run "gopherwood migrate switch", which waits for its outcome`)
	}
	servers := c.look(ctx, s, c.Gone)
	if voters := oldLines(s).Voters(); len(voters) == 1 && s.Differs == "" {
		return c.fromStandalone(ctx, s, servers, voters[0])
	}
	if !servers.haveQuorum(oldServer.mayRun) || !isLinked(s) {
		var err error
		if s, err = c.resumeStopping(ctx, s, servers); err != nil || c.DryRun {
			return nil, err
		}
		servers = c.look(ctx, s, c.Gone)
	}
	if err := c.checkStopping(ctx, s, servers, c.Stop != nil); err != nil {
		return nil, err
	}
	if c.DryRun {
		c.instruct(stopOrder(servers, s))
		c.endDryRun("take over once those servers are stopped")
		return nil, nil
	}
	if err := c.confirmStopped(ctx, servers.where(oldServer.isDown)); err != nil {
		return nil, err
	}
	return c.tryStopping(ctx, servers)
}

// checkStopping runs the preflight checks. With allowDown a server may be stopped already.
func (c *switcher) checkStopping(ctx context.Context, s *adminserver.Migration, servers oldServers, allowDown bool) error {
	r, err := c.callRoll(ctx, s)
	if err != nil {
		return err
	}
	f := &findings{}
	r.check(f, preflight.Error)
	checkAnswers(f, servers.where(func(z oldServer) bool { return !z.down || !allowDown }))
	checkConfigs(f, c.Configs, false)
	checkClientPorts(f, s, newMembers(s, r))
	f.unverifiedf("disable their service, and pause configuration management there", "whether the old servers will stay stopped")
	reports, err := c.askMembers(ctx, f, r, "stopping", servers.where(func(z oldServer) bool { return !z.mayRun() }).asGone())
	if err != nil {
		return err
	}
	checkSettings(f, reports, c.observe(ctx, servers, false), c.Configs)
	return c.verdict(ctx, f)
}

// confirmStopped runs the stop hook for servers that seem down. Only that makes it certain that they stay so.
func (c *switcher) confirmStopped(ctx context.Context, down oldServers) error {
	for _, z := range down {
		if err := c.Stop(ctx, z.Line); err != nil {
			return fmt.Errorf("server %d is down, but --stop-command failed for it; if it stays down, pass --gone %d: %w", z.ID, z.ID, err)
		}
	}
	return nil
}

// resumeStopping starts the servers that an interrupted cutover has stopped: only ZooKeeper's leader can say which
// transaction was its last.
func (c *switcher) resumeStopping(ctx context.Context, s *adminserver.Migration, servers oldServers) (*adminserver.Migration, error) {
	down := servers.where(oldServer.isDown)
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case len(down) == 0 || servers.haveQuorum(oldServer.votes):
		return nil, errNotReady(s)
	case c.Start == nil:
		return nil, refusef("ZooKeeper is still the source of truth, and has no quorum: start its server %v, or pass --start-command, and repeat the command", down)
	case c.DryRun:
		f := &findings{}
		f.unverifiedf("", "all preflight checks: ZooKeeper has no quorum")
		err := c.verdict(ctx, f)
		c.endDryRun("start server %v, run the checks, and cut over", down)
		return nil, err
	}
	c.sayf("ZooKeeper is still the source of truth, and has no quorum; starting its stopped servers")
	if err := c.startAll(ctx, down); err != nil {
		return nil, err
	}
	return c.awaitRestarted(ctx, down)
}

// tryStopping cuts over. After an attempt that has certainly failed, it starts the stopped servers and tries again.
func (c *switcher) tryStopping(ctx context.Context, servers oldServers) (*adminserver.Migration, error) {
	gone := servers.where(func(z oldServer) bool { return !z.mayRun() }).asGone()
	for try := 1; ; try++ {
		var stopped oldServers
		s, why := c.takeOver(ctx, gone, func(ready *adminserver.Migration) oldServers {
			first, last := stopOrder(servers, ready)
			if stopped = first; c.Stop == nil {
				c.instruct(first, last)
			}
			return first
		})
		var err error
		if why != nil {
			s, err = c.recoverFrom(ctx, why, stopped)
		}
		switch {
		case err != nil:
			return nil, err
		case isLeading(s):
			return c.stopLeftovers(ctx, s)
		case try == maxSwitchTries || ctx.Err() != nil || len(stopped) == 0:
			return nil, errRestored(why)
		}
		c.sayf("%v\nthe stopped servers were started again; retrying", why)
		if _, err := c.awaitRestarted(ctx, stopped); err != nil {
			return nil, err
		}
	}
}

func errRestored(why error) error {
	return finalf("%w. ZooKeeper is still the source of truth, and no server is left stopped: repeat the command", why)
}

// recoverFrom handles an attempt that has failed with why, also by an interruption. It returns the status of an
// ensemble that leads after all, or of one that follows, with the stopped servers started again.
func (c *switcher) recoverFrom(ctx context.Context, why error, stopped oldServers) (*adminserver.Migration, error) {
	ctx, cancel := detach(ctx, restoreTimeout)
	defer cancel()
	s, err := c.settle(ctx)
	switch {
	case err != nil || !isLeading(s) && (s.State != "following" || s.InDoubt):
		return nil, finalf(`%w. The outcome of the cutover is unknown: start none of the old servers, and repeat the command, which finds out`, why)
	case isLeading(s) || len(stopped) == 0:
		return s, nil
	case c.Start == nil:
		return nil, finalf("%w. ZooKeeper is still the source of truth: start its server %v if stopped, and repeat the command", why, stopped)
	}
	if err := c.startAll(ctx, stopped); err != nil {
		return nil, finalf("%w; then %w. ZooKeeper is still the source of truth: start its server %v, or repeat the command", why, err, stopped)
	}
	return s, nil
}

// stopOrder separates ZooKeeper's leader, which is stopped last, from the other servers that run.
func stopOrder(servers oldServers, s *adminserver.Migration) (first, last oldServers) {
	leads := func(l member.Line) bool { return l.PeerAddr() == s.Leader }
	return servers.where(func(z oldServer) bool { return z.mayRun() && !leads(z.Line) }), servers.where(func(z oldServer) bool { return leads(z.Line) })
}

// instruct tells the operator what to stop.
func (c *switcher) instruct(first, last oldServers) {
	c.sayf("stop ZooKeeper's server %s, and keep them stopped", first.join(", then "))
	c.sayf("leave server %v running until this ensemble has taken over", last)
}

// startAll runs the start hook for each server. One that fails keeps no other from starting, and it may fail for a
// server that was never stopped.
func (c *switcher) startAll(ctx context.Context, servers oldServers) (err error) {
	for _, z := range servers {
		if e := c.Start(ctx, z.Line); e != nil && c.ZooKeeper.Srvr(ctx, z.Line) == "" {
			err = errors.Join(err, fmt.Errorf("starting server %d failed: %w", z.ID, e))
		}
	}
	return err
}

// awaitRestarted waits until started servers serve, and the ensemble follows ZooKeeper again.
func (c *switcher) awaitRestarted(ctx context.Context, started oldServers) (*adminserver.Migration, error) {
	ctx, cancel := context.WithTimeout(ctx, restartWait)
	defer cancel()
	ids := started.asGone()
	absent := func(z oldServer) bool { return ids.has(z.ID) && z.mode == "" && z.ClientAddr() != "" }
	for {
		s, err := c.await(ctx, isLinked)
		if err != nil {
			return nil, fmt.Errorf("waiting for the restarted old servers: %w", err)
		}
		if len(c.look(ctx, s, c.Gone).where(absent)) == 0 {
			return s, nil
		}
		concurrent.Sleep(ctx, electionPollInterval)
	}
}
