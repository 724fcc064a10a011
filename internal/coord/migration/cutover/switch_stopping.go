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
func (m *Migration) byStopping(ctx context.Context, s *adminserver.Migration) (*adminserver.Migration, error) {
	if s.InDoubt {
		return nil, outOfOrder("no cutover by stopping is possible", s, `run "gopherwood migrate switch", which waits for its outcome`)
	}
	servers := m.look(ctx, s, m.Gone)
	if voters := oldLines(s).Voters(); len(voters) == 1 && s.Differs == "" {
		return m.fromStandalone(ctx, s, servers, voters[0])
	}
	if !servers.haveQuorum(oldServer.mayRun) || !isLinked(s) {
		var err error
		if s, err = m.resumeStopping(ctx, s, servers); err != nil || m.DryRun {
			return nil, err
		}
		servers = m.look(ctx, s, m.Gone)
	}
	if err := m.checkStopping(ctx, s, servers, m.Stop != nil); err != nil {
		return nil, err
	}
	if m.DryRun {
		m.instruct(stopOrder(servers, s))
		m.endDryRun("take over once those servers are stopped")
		return nil, nil
	}
	if err := m.confirmStopped(ctx, servers.where(oldServer.isDown)); err != nil {
		return nil, err
	}
	return m.tryStopping(ctx, servers)
}

// checkStopping runs the preflight checks. With allowDown a server may be stopped already.
func (m *Migration) checkStopping(ctx context.Context, s *adminserver.Migration, servers oldServers, allowDown bool) error {
	r, err := m.callRoll(ctx, s)
	if err != nil {
		return err
	}
	f := &findings{}
	r.check(f, preflight.Error)
	checkAnswers(f, servers.where(func(z oldServer) bool { return !z.down || !allowDown }))
	checkConfigs(f, m.Configs, false)
	checkClientPorts(f, s, newMembers(s, r))
	f.unverifiedf("disable their service, and pause configuration management there", "whether the old servers will stay stopped")
	reports, err := m.askMembers(ctx, f, r, "stopping", servers.where(func(z oldServer) bool { return !z.mayRun() }).asGone())
	if err != nil {
		return err
	}
	checkSettings(f, reports, m.observe(ctx, servers, false), m.Configs)
	return m.verdict(ctx, f)
}

// confirmStopped runs the stop hook for servers that seem down. Only that makes it certain that they stay so.
func (m *Migration) confirmStopped(ctx context.Context, down oldServers) error {
	for _, z := range down {
		if err := m.Stop(ctx, z.Line); err != nil {
			return fmt.Errorf("server %d is down, but --stop-command failed for it; if it stays down, pass --gone %d: %w", z.ID, z.ID, err)
		}
	}
	return nil
}

// resumeStopping starts the servers that an interrupted cutover has stopped: only ZooKeeper's leader can say which
// transaction was its last.
func (m *Migration) resumeStopping(ctx context.Context, s *adminserver.Migration, servers oldServers) (*adminserver.Migration, error) {
	down := servers.where(oldServer.isDown)
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case len(down) == 0 || servers.haveQuorum(oldServer.votes):
		return nil, errNotReady(s)
	case m.Start == nil:
		return nil, refusef("ZooKeeper is still the source of truth, and has no quorum: start its server %v, or pass --start-command, and repeat the command", down)
	case m.DryRun:
		f := &findings{}
		f.unverifiedf("", "all preflight checks: ZooKeeper has no quorum")
		err := m.verdict(ctx, f)
		m.endDryRun("start server %v, run the checks, and cut over", down)
		return nil, err
	}
	m.sayf("ZooKeeper is still the source of truth, and has no quorum; starting its stopped servers")
	if err := m.startAll(ctx, down); err != nil {
		return nil, err
	}
	return m.awaitRestarted(ctx, down)
}

// tryStopping cuts over. After an attempt that has certainly failed, it starts the stopped servers and tries again.
func (m *Migration) tryStopping(ctx context.Context, servers oldServers) (*adminserver.Migration, error) {
	gone := servers.where(func(z oldServer) bool { return !z.mayRun() }).asGone()
	for try := 1; ; try++ {
		var stopped oldServers
		s, why := m.takeOver(ctx, gone, func(ready *adminserver.Migration) oldServers {
			first, last := stopOrder(servers, ready)
			if stopped = first; m.Stop == nil {
				m.instruct(first, last)
			}
			return first
		})
		var err error
		if why != nil {
			s, err = m.recoverFrom(ctx, why, stopped)
		}
		switch {
		case err != nil:
			return nil, err
		case isLeading(s):
			return m.stopLeftovers(ctx, s)
		case try == maxSwitchTries || ctx.Err() != nil || len(stopped) == 0:
			return nil, errRestored(why)
		}
		m.sayf("%v\nthe stopped servers were started again; retrying", why)
		if _, err := m.awaitRestarted(ctx, stopped); err != nil {
			return nil, err
		}
	}
}

func errRestored(why error) error {
	return finalf("%w. ZooKeeper is still the source of truth, and no server is left stopped: repeat the command", why)
}

// recoverFrom handles an attempt that has failed with why, also by an interruption. It returns the status of an
// ensemble that leads after all, or of one that follows, with the stopped servers started again.
func (m *Migration) recoverFrom(ctx context.Context, why error, stopped oldServers) (*adminserver.Migration, error) {
	ctx, cancel := detach(ctx, restoreTimeout)
	defer cancel()
	s, err := m.settle(ctx)
	switch {
	case err != nil || !isLeading(s) && (s.State != "following" || s.InDoubt):
		return nil, finalf(`%w. The outcome of the cutover is unknown: start none of the old servers, and repeat the command, which finds out`, why)
	case isLeading(s) || len(stopped) == 0:
		return s, nil
	case m.Start == nil:
		return nil, finalf("%w. ZooKeeper is still the source of truth: start its server %v if stopped, and repeat the command", why, stopped)
	}
	if err := m.startAll(ctx, stopped); err != nil {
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
func (m *Migration) instruct(first, last oldServers) {
	m.sayf("stop ZooKeeper's server %s, and keep them stopped", first.join(", then "))
	m.sayf("leave server %v running until this ensemble has taken over", last)
}

// startAll runs the start hook for each server. One that fails keeps no other from starting, and it may fail for a
// server that was never stopped.
func (m *Migration) startAll(ctx context.Context, servers oldServers) (err error) {
	for _, z := range servers {
		if e := m.Start(ctx, z.Line); e != nil && m.ZooKeeper.Srvr(ctx, z.Line) == "" {
			err = errors.Join(err, fmt.Errorf("starting server %d failed: %w", z.ID, e))
		}
	}
	return err
}

// awaitRestarted waits until started servers serve, and the ensemble follows ZooKeeper again.
func (m *Migration) awaitRestarted(ctx context.Context, started oldServers) (*adminserver.Migration, error) {
	ctx, cancel := context.WithTimeout(ctx, restartWait)
	defer cancel()
	ids := started.asGone()
	absent := func(z oldServer) bool { return ids.has(z.ID) && z.mode == "" && z.ClientAddr() != "" }
	for {
		s, err := m.await(ctx, isLinked)
		if err != nil {
			return nil, fmt.Errorf("waiting for the restarted old servers: %w", err)
		}
		if len(m.look(ctx, s, m.Gone).where(absent)) == 0 {
			return s, nil
		}
		concurrent.Sleep(ctx, electionPollInterval)
	}
}
