package cutover

import (
	"context"
	"errors"
	"fmt"

	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/platform/concurrent"
)

// outcome waits until the ensemble leads, or a reconfig has certainly not happened. Then it fails with why.
func (m *Migration) outcome(ctx context.Context, j *join, why error) (*adminserver.Migration, error) {
	for {
		s, err := m.await(ctx, func(s *adminserver.Migration) bool { return isDecided(s, j) })
		switch {
		case err != nil:
			return nil, fmt.Errorf("waiting for the outcome of the reconfig, which needs a quorum on both sides: %w", err)
		case s.State != "following":
			return m.awaitLeading(ctx)
		case j.leave(ctx) != nil: // the reconfig may have arrived meanwhile
			j.renew(ctx)
			concurrent.Sleep(ctx, electionPollInterval)
		case errors.Is(why, ErrRefused):
			return nil, why
		default:
			return nil, finalf("%w. ZooKeeper is still the source of truth, and nothing has changed: repeat the command", why)
		}
	}
}

// isDecided reports whether a reconfig has been committed, or never will be.
func isDecided(s *adminserver.Migration, j *join) bool {
	return s.State != "following" || s.Follows && !s.InDoubt && j.mayLeave()
}

// resumeReconfig deals with what an earlier command may have left. Unless it is a dry run, it returns the status of an
// ensemble that leads, or is linked to ZooKeeper.
func (m *Migration) resumeReconfig(ctx context.Context, j *join, s *adminserver.Migration) (*adminserver.Migration, error) {
	begun := s.State == "elected" || s.InDoubt
	switch {
	case begun && m.DryRun:
		return nil, m.dryRunBegun(ctx, s)
	case s.State == "elected":
		return m.awaitLeading(ctx)
	case !begun:
		return m.rescue(ctx, j, s)
	}
	m.sayf("the reconfig of an earlier command is in doubt; waiting for its outcome")
	j.renew(ctx)
	s, err := m.await(ctx, func(s *adminserver.Migration) bool { return s.State != "following" || isLinked(s) && !s.InDoubt })
	switch {
	case err != nil:
		return nil, fmt.Errorf("waiting for the outcome of the reconfig, which needs a quorum on both sides: %w", err)
	case s.State != "following":
		return m.awaitLeading(ctx)
	}
	return s, nil
}

func (m *Migration) dryRunBegun(ctx context.Context, s *adminserver.Migration) error {
	f := &findings{}
	if s.State == "elected" {
		f.warnf(electedExits, "%s", electedCauses(s))
	}
	f.unverifiedf("", "whether the cutover that has begun will complete: %s", describe(s))
	_, err := m.decide(ctx, f, "wait for it")
	return err
}

// rescue joins a ZooKeeper that runs but has no leader. If it has logged a reconfig that names the new servers, it needs
// their votes to elect one.
func (m *Migration) rescue(ctx context.Context, j *join, s *adminserver.Migration) (*adminserver.Migration, error) {
	servers := m.look(ctx, s, m.Gone)
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case s.Lines == "" || s.Differs != "" || !servers.haveQuorum(oldServer.isElecting):
		return nil, errNotReady(s)
	case m.DryRun:
		return nil, refusef("ZooKeeper has no leader, so nothing can be checked. If an interrupted cutover has left its reconfig pending, the command completes that without --dry-run")
	}
	m.sayf("ZooKeeper has no leader; voting there for up to %v, in case the reconfig of an interrupted cutover is pending", rescueWait)
	if err := j.begin(ctx); err != nil {
		return nil, err
	}
	s, err := m.awaitFor(ctx, rescueWait, func(s *adminserver.Migration) bool { return s.State != "following" || s.InDoubt || isLinked(s) })
	switch {
	case err != nil:
		return nil, err
	case s.State != "following" || s.InDoubt:
		return m.resumeReconfig(ctx, j, s)
	case isLinked(s):
		return s, nil
	}
	_ = j.leave(ctx) // the lease ends it otherwise
	return nil, finalf("ZooKeeper has elected no leader within %v; its logs say why. If a reconfig is pending, stop all old servers, delete zoo.cfg.dynamic.next on each, and start them", rescueWait)
}
