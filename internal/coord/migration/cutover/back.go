package cutover

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"time"

	"gopherwood/internal/coord/admin/adminserver"
)

// Back makes the standby ZooKeepers the source of truth again, and returns the ensemble's status once it follows them.
// A dry run returns no status.
func (m *Migration) Back(ctx context.Context) (*adminserver.Migration, error) {
	return result(ctx, m, m.rollBack)
}

func (m *Migration) rollBack(ctx context.Context) (*adminserver.Migration, error) {
	s, err := m.statusAfterCutover(ctx)
	if err == nil && s.Stale != "" {
		s, err = m.awaitFreshVerdict(ctx)
	}
	if err == nil {
		err = m.Gone.check(oldLines(s), false)
	}
	const refused = "no rollback to the standby is possible"
	switch {
	case err != nil:
		return nil, err
	case s.State == "elected":
		return nil, outOfOrder(refused, s, electedExits)
	case isCuttingOver(s):
		return nil, outOfOrder(refused, s, `complete the cutover with "gopherwood migrate switch", then repeat this command`)
	case isPending(s) && s.Stale != "":
		return nil, m.refuseStale(ctx, s)
	case s.Stale != "":
		return nil, refusef("%s. Next: %s", s.Stale, s.Next())
	case s.State == "following" && isPending(s) && !m.look(ctx, s, m.Gone).haveQuorum(oldServer.mayRun):
		return m.resumeRestart(ctx, s) // they were stopped before they could take over by reconfig
	case s.State == "following":
		return m.completeRollback(ctx, s)
	case !isLeading(s) && !isPending(s):
		return nil, outOfOrder(refused, s, s.Next())
	case !s.MayFollow:
		return nil, outOfOrder(refused+", because there is none after migrate finish or an import", s, `"gopherwood migrate back --by-files"`)
	case !s.CanFollow:
		return nil, refusef("the new servers run without --follow (follow), so they could not follow ZooKeeper again: " + addFollow)
	case isPending(s):
		return m.resumeRestart(ctx, s)
	}
	return m.beginRollback(ctx, s)
}

const addFollow = "set follow to the old servers' addresses, and restart the new servers one at a time; or roll back with --by-files"

// isCuttingOver reports whether a cutover has begun that may still complete.
func isCuttingOver(s *adminserver.Migration) bool {
	return s.State == "following" && (s.InDoubt || s.Switching || s.Joining)
}

// statusAfterCutover is the leader's status, after an interrupted cutover has had the time to complete or expire.
func (m *Migration) statusAfterCutover(ctx context.Context) (*adminserver.Migration, error) {
	s, err := m.leaderStatus(ctx)
	if err != nil || !isCuttingOver(s) {
		return s, err
	}
	m.sayf("a cutover has begun; waiting up to %v for it to complete or expire", joinExpiry)
	return m.awaitFor(ctx, joinExpiry, func(s *adminserver.Migration) bool { return !isCuttingOver(s) && s.State != "elected" })
}

// awaitFreshVerdict is the status after the ensemble's next attempt to follow ZooKeeper. The old servers may have been
// restarted on the right files since the last one, and have acknowledged writes that an undo would discard.
func (m *Migration) awaitFreshVerdict(ctx context.Context) (*adminserver.Migration, error) {
	began := time.Now()
	return m.await(ctx, func(s *adminserver.Migration) bool {
		return s.Leads && (s.Stale == "" || s.StaleMs <= time.Since(began).Milliseconds())
	})
}

// beginRollback rolls back from an ensemble that serves.
func (m *Migration) beginRollback(ctx context.Context, s *adminserver.Migration) (*adminserver.Migration, error) {
	p, err := m.plan(ctx, s)
	if err != nil {
		return nil, err
	}
	if m.DryRun {
		m.endDryRun("write a backup, and roll back %s", p)
		return nil, nil
	}
	if _, err := m.backUp(ctx, s); err != nil {
		return nil, err
	}
	if s, err = m.leaderStatus(ctx); err != nil { // the backup may have taken long
		return nil, err
	}
	voters := standbyVoters(s, m.Gone)
	if !isLeading(s) || !isQuorum(len(voters), oldLines(s)) {
		return nil, errors.New("the state or the standby servers changed during the backup")
	}
	m.sayf("rolling back %s", p)
	if p.restart != "" {
		return m.byRestart(ctx)
	}
	for i := len(voters) - 1; i >= 0; i-- {
		if p.heirs.has(voters[i].ID) {
			return m.backByReconfig(ctx, voters[i].ID)
		}
	}
	return nil, errors.New("the standby servers changed during the backup")
}

// backByReconfig makes the standby servers voters again, with heir as their leader.
func (m *Migration) backByReconfig(ctx context.Context, heir uint64) (*adminserver.Migration, error) {
	taken := func(s *adminserver.Migration) bool { return s.State == "following" }
	if _, err := m.step(ctx, "/back", url.Values{"heir": {strconv.FormatUint(heir, 10)}}, taken); err != nil {
		return nil, err
	}
	return m.awaitZooKeeper(ctx)
}

// completeRollback ends a rollback that has made the ensemble a follower, or has never been needed.
func (m *Migration) completeRollback(ctx context.Context, s *adminserver.Migration) (_ *adminserver.Migration, err error) {
	switch waits := isPending(s); {
	case waits && m.DryRun:
		m.endDryRun("wait until ZooKeeper has taken over")
		return nil, nil
	case waits:
		m.sayf("the rollback has begun; waiting until ZooKeeper has taken over")
		return m.awaitZooKeeper(ctx)
	}
	m.sayf("the rollback is already done, or there was no cutover")
	if m.Start == nil {
		return s, nil
	}
	down := m.look(ctx, s, m.Gone).where(oldServer.isDown) // an interrupted rollback has started only a quorum
	if m.DryRun && len(down) > 0 {
		m.endDryRun("start server %v", down)
		return nil, nil
	}
	if _, err := m.startOriginal(ctx, s, down); err != nil {
		return nil, err
	}
	return s, ctx.Err()
}

// awaitZooKeeper waits until ZooKeeper leads, and the ensemble follows it.
func (m *Migration) awaitZooKeeper(ctx context.Context) (*adminserver.Migration, error) {
	s, err := m.await(ctx, func(s *adminserver.Migration) bool {
		return s.State == "following" && s.Follows && !s.Pending || s.Stale != "" || isLeading(s)
	})
	switch {
	case err != nil && s != nil && s.Problem != "":
		return nil, fmt.Errorf("waiting for ZooKeeper to take over (%s): %w", s.Problem, err)
	case err != nil:
		return nil, fmt.Errorf("waiting for ZooKeeper to take over: %w", err)
	case isLeading(s):
		return nil, errors.New("the rollback was undone meanwhile")
	case s.Stale != "":
		return nil, m.refuseStale(ctx, s)
	case s.Blocked != "": // until ZooKeeper has answered the first of the writes that waited
		if now, err := m.awaitFor(ctx, linkWait, func(s *adminserver.Migration) bool { return s.Blocked == "" }); err == nil {
			return now, nil
		}
	}
	return s, nil
}

// refuseStale ends a rollback to a ZooKeeper that lacks data. With hooks it has the ensemble serve again.
func (m *Migration) refuseStale(ctx context.Context, s *adminserver.Migration) error {
	switch {
	case !s.Provable: // it may have everything, and have acknowledged more
		return finalf("%s. If ZooKeeper has all data, leave it running and stop the new servers; otherwise %s", s.Stale, howToUndo)
	case m.Stop == nil || m.DryRun:
		return finalf("the rollback failed: %s. This ensemble still has all data: %s", s.Stale, howToUndo)
	}
	m.sayf("%s\nstopping the old servers, and undoing the rollback", s.Stale)
	err := m.stopServers(ctx, s, m.look(ctx, s, m.Gone).where(oldServer.isPresent))
	if err == nil {
		_, err = m.undo(ctx)
	}
	if err != nil {
		return finalf("the rollback failed: %s. Undoing it failed too: %w. This ensemble still has all data: %s", s.Stale, err, howToUndo)
	}
	return finalf(`the rollback failed: %s. It was undone: this ensemble serves again with all its data, and without any write that the old servers accepted since their restart. `+
		`Keep them stopped, and roll back with "gopherwood migrate back --by-files"`, s.Stale)
}
