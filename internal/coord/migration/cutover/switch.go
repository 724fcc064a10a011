package cutover

import (
	"cmp"
	"context"

	"gopherwood/internal/coord/admin/adminserver"
)

// Switch makes the ensemble the source of truth in place of the ZooKeeper that it follows, and returns its status then.
// A dry run returns no status.
func (m *Migration) Switch(ctx context.Context) (*adminserver.Migration, error) {
	return result(ctx, m, m.cutOver)
}

func (m *Migration) cutOver(ctx context.Context) (*adminserver.Migration, error) {
	s, err := m.leaderStatus(ctx)
	if err == nil && !m.isSteady(s) {
		s, err = m.awaitFor(ctx, linkWait, m.isSteady)
	}
	if err == nil {
		err = m.Gone.check(oldLines(s), false)
	}
	switch {
	case err != nil:
		return nil, err
	case isLeading(s):
		m.sayf("the cutover is already done")
		return m.stopLeftovers(ctx, s)
	case isPending(s):
		return nil, outOfOrder("no cutover is possible", s, `complete the rollback with "gopherwood migrate back"; or `+howToUndo)
	case s.State != "following" && s.State != "elected":
		return nil, outOfOrder("no cutover is possible", s, s.Next())
	case s.Switching:
		return nil, refusef(`another "migrate switch --by-stopping" is waiting for the old servers to stop; let it finish, or interrupt it`)
	case s.State == "elected" && m.ByStopping:
		return m.fromElected(ctx, s)
	case m.ByStopping:
		return m.byStopping(ctx, s)
	}
	return m.byReconfig(ctx, s)
}

// isSteady is false for what passes by itself: the request of a killed command, or a missing link after an election. A
// standalone ZooKeeper needs no link, and may be stopped already.
func (m *Migration) isSteady(s *adminserver.Migration) bool {
	return !s.Switching && (s.State != "following" || s.InDoubt || isLinked(s) || m.ByStopping && len(oldLines(s).Voters()) == 1)
}

func errNotReady(s *adminserver.Migration) error {
	why := cmp.Or(s.Problem, "it is still loading ZooKeeper's state")
	if s.Differs != "" {
		why = "its tree differs from ZooKeeper's, and is being loaded again"
	}
	return refusef(`this ensemble is not ready to take over (%s); repeat the command when "gopherwood migrate status" shows a link to ZooKeeper's leader`, why)
}
