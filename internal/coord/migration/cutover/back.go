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

// BackOptions say how to roll back. ZooKeepers that can't take over by reconfig need both hooks, or ByHand.
type BackOptions struct {
	Stop, Start Hook // they get the original server.N lines as ZK_SERVERS
	ByHand      bool // the operator restarts the servers when told to: "Stop all of them"
	Gone        Gone // servers that are neither stopped nor started
	DryRun      bool
	Configs     []ZooKeeperConfig // of the old servers, as far as the operator has given them
}

// Back makes the standby ZooKeepers the source of truth again, and returns the ensemble's status once it follows them.
// A dry run returns no status.
func (m *Migration) Back(ctx context.Context, o BackOptions) (*adminserver.Migration, error) {
	s, err := (&rollback{m, o}).run(ctx)
	return result(ctx, m, o.DryRun, s, err)
}

// rollback is one call of Back.
type rollback struct {
	*Migration
	BackOptions
}

func (b *rollback) run(ctx context.Context) (*adminserver.Migration, error) {
	s, err := b.statusAfterCutover(ctx)
	if err == nil && s.Stale != "" {
		s, err = b.awaitFreshVerdict(ctx)
	}
	if err == nil {
		err = b.Gone.check(oldLines(s), false)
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
		return nil, b.refuseStale(ctx, s)
	case s.Stale != "":
		return nil, refusef("%s. Next: %s", s.Stale, s.Next())
	case s.State == "following" && isPending(s) && !b.look(ctx, s, b.Gone).haveQuorum(oldServer.mayRun):
		return b.resumeRestart(ctx, s) // they were stopped before they could take over by reconfig
	case s.State == "following":
		return b.complete(ctx, s)
	case !isLeading(s) && !isPending(s):
		return nil, outOfOrder(refused, s, s.Next())
	case !s.MayFollow:
		return nil, outOfOrder(refused+", because there is none after migrate finish or an import", s, `"gopherwood migrate back --by-files"`)
	case !s.CanFollow:
		return nil, refusef("the new servers run without --follow (follow), so they could not follow ZooKeeper again: " + addFollow)
	case isPending(s):
		return b.resumeRestart(ctx, s)
	}
	return b.begin(ctx, s)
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
func (b *rollback) awaitFreshVerdict(ctx context.Context) (*adminserver.Migration, error) {
	began := time.Now()
	return b.await(ctx, func(s *adminserver.Migration) bool {
		return s.Leads && (s.Stale == "" || s.StaleMs <= time.Since(began).Milliseconds())
	})
}

// begin rolls back from an ensemble that serves.
func (b *rollback) begin(ctx context.Context, s *adminserver.Migration) (*adminserver.Migration, error) {
	p, err := b.plan(ctx, s)
	if err != nil {
		return nil, err
	}
	if b.DryRun {
		b.endDryRun("write a backup, and roll back %s", p)
		return nil, nil
	}
	if _, err := b.backUp(ctx, s); err != nil {
		return nil, err
	}
	if s, err = b.leaderStatus(ctx); err != nil { // the backup may have taken long
		return nil, err
	}
	voters := standbyVoters(s, b.Gone)
	if !isLeading(s) || !isQuorum(len(voters), oldLines(s)) {
		return nil, errors.New("the state or the standby servers changed during the backup")
	}
	b.sayf("rolling back %s", p)
	if p.restart != "" {
		return b.byRestart(ctx)
	}
	for i := len(voters) - 1; i >= 0; i-- {
		if p.heirs.has(voters[i].ID) {
			return b.byReconfig(ctx, voters[i].ID)
		}
	}
	return nil, errors.New("the standby servers changed during the backup")
}

// byReconfig makes the standby servers voters again, with heir as their leader.
func (b *rollback) byReconfig(ctx context.Context, heir uint64) (*adminserver.Migration, error) {
	taken := func(s *adminserver.Migration) bool { return s.State == "following" }
	if _, err := b.step(ctx, "/back", url.Values{"heir": {strconv.FormatUint(heir, 10)}}, taken); err != nil {
		return nil, err
	}
	return b.awaitZooKeeper(ctx)
}

// complete ends a rollback that has made the ensemble a follower, or has never been needed.
func (b *rollback) complete(ctx context.Context, s *adminserver.Migration) (_ *adminserver.Migration, err error) {
	switch waits := isPending(s); {
	case waits && b.DryRun:
		b.endDryRun("wait until ZooKeeper has taken over")
		return nil, nil
	case waits:
		b.sayf("the rollback has begun; waiting until ZooKeeper has taken over")
		return b.awaitZooKeeper(ctx)
	}
	b.sayf("the rollback is already done, or there was no cutover")
	if b.Start == nil {
		return s, nil
	}
	down := b.look(ctx, s, b.Gone).where(oldServer.isDown) // an interrupted rollback has started only a quorum
	if b.DryRun && len(down) > 0 {
		b.endDryRun("start server %v", down)
		return nil, nil
	}
	if _, err := b.startAll(ctx, s, down); err != nil {
		return nil, err
	}
	return s, ctx.Err()
}

// awaitZooKeeper waits until ZooKeeper leads, and the ensemble follows it.
func (b *rollback) awaitZooKeeper(ctx context.Context) (*adminserver.Migration, error) {
	s, err := b.await(ctx, func(s *adminserver.Migration) bool {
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
		return nil, b.refuseStale(ctx, s)
	case s.Blocked != "": // until ZooKeeper has answered the first of the writes that waited
		if now, err := b.awaitFor(ctx, linkWait, func(s *adminserver.Migration) bool { return s.Blocked == "" }); err == nil {
			return now, nil
		}
	}
	return s, nil
}

// refuseStale ends a rollback to a ZooKeeper that lacks data. With hooks it has the ensemble serve again.
func (b *rollback) refuseStale(ctx context.Context, s *adminserver.Migration) error {
	switch {
	case !s.Provable: // it may have everything, and have acknowledged more
		return finalf("%s. If ZooKeeper has all data, leave it running and stop the new servers; otherwise %s", s.Stale, howToUndo)
	case b.Stop == nil || b.DryRun:
		return finalf("the rollback failed: %s. This ensemble still has all data: %s", s.Stale, howToUndo)
	}
	b.sayf("%s\nstopping the old servers, and undoing the rollback", s.Stale)
	err := b.stopServers(ctx, s, b.look(ctx, s, b.Gone).where(oldServer.isPresent))
	if err == nil {
		_, err = b.undo(ctx, UndoOptions{Gone: b.Gone})
	}
	if err != nil {
		return finalf("the rollback failed: %s. Undoing it failed too: %w. This ensemble still has all data: %s", s.Stale, err, howToUndo)
	}
	return finalf(`the rollback failed: %s. It was undone: this ensemble serves again with all its data, and without any write that the old servers accepted since their restart. `+
		`Keep them stopped, and roll back with "gopherwood migrate back --by-files"`, s.Stale)
}
