package migration

import (
	"fmt"
	"time"

	"gopherwood/internal/coord/migration/follow"
	"gopherwood/internal/platform/member"
)

// blockedAfter is how long ZooKeeper may answer nothing before writes count as blocked. Its elections are shorter.
const blockedAfter = 3 * time.Second

// Blocked says why the migration keeps this server's writes from succeeding; "" if it does not.
func (m *Migration) Blocked() string {
	a, state, on := m.Following()
	held := m.cfg.Readiness.HoldReason()
	switch {
	case held == reasonStarting && !m.replayed.Load():
		return "" // it has no quorum yet
	case held == reasonStarting && a.Problem != "":
		return held + ": " + a.Problem
	case held != "":
		return held
	case !on:
		return ""
	case a.Stale != "":
		return a.Stale
	case state.Elected:
		missing := follow.Unpromised(member.ParseContacts(state.Source), state.Promised)
		return fmt.Sprintf("ZooKeeper has handed over, and the cutover is waiting for a majority of its voters to connect to this ensemble; missing: %v", missing)
	case state.Pending && !m.CanFollow():
		return "a rollback has disabled writes on this ensemble, and without follow (--follow) this server cannot see whether ZooKeeper has taken over"
	case state.Pending:
		return "a rollback has disabled writes on this ensemble, and ZooKeeper has no leader with all data yet"
	case !m.cfg.Readiness.HasLeader() || !m.cfg.Ensemble.Stalled(blockedAfter):
		return ""
	case state.Change != 0:
		return "a cutover's reconfig is in doubt, and ZooKeeper needs a quorum of both ensembles to decide it"
	case state.Joining && a.Problem != "":
		return "a cutover has begun, and ZooKeeper has no leader that this ensemble can reach (" + a.Problem + "); if it elects none, restart all old servers with their original zoo.cfg"
	case a.Problem != "":
		return "writes are forwarded to ZooKeeper, but there is no link to its leader: " + a.Problem
	case !m.CanFollow():
		return "writes are forwarded to ZooKeeper, but this server can't reach it without follow (--follow)"
	}
	return "writes are forwarded to ZooKeeper, but it does not respond"
}
