package migration

import (
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/replica"
)

// These are the state machine's calls, on the loop goroutine.

// Defers is called when the tree has applied a command, and had the zxid before until then. It reports whether
// ZooKeeper has to answer the command, so that clients are told nothing yet.
func (m *Migration) Defers(before int64, env *tree.Env, cmd *tree.Command, res *tree.Result) bool {
	m.keepTxns(before, env, cmd, res)
	if res.Asked == 0 {
		return false
	}
	if f := m.following.follower.Load(); f != nil && m.cfg.Leader.Leadership().Mine {
		f.Wake()
	}
	return true
}

// Continue carries out what follows from a command that is not deferred, once the clients have been told of it.
func (m *Migration) Continue(before int64, c *replica.Command, res *tree.Result) {
	if res.Answers != 0 {
		m.answered(res)
	}
	switch {
	case res.Leads:
		if !m.following.silent.Load() { // else nobody has written since it was elected, or gave everything back
			m.standby.continues(before, m.cfg.Store.Tree.LastZxid())
		}
		m.applyUnanswered(*c)
	case res.Elects:
		m.applyProposed(*c)
	}
}

// BatchEnded is called after the tree's lock is released.
func (m *Migration) BatchEnded() {
	if m.standby.may {
		m.standby.Committed()
	}
}

// LeaderChanged lets standby ZooKeepers find the new leader.
func (m *Migration) LeaderChanged() { m.standby.LeaderChanged() }

// Heard remembers for the next ping to ZooKeeper that a session is active.
func (m *Migration) Heard(session int64) { m.following.heard.add(session) }

// Replayed says that the server has applied all that was committed at its start.
func (m *Migration) Replayed() { m.replayed.Store(true) }

// DelaysServing is called when the server has caught up. If it returns true, the migration marks the server as caught
// up later: when ZooKeeper's data has arrived, or a rollback is over.
func (m *Migration) DelaysServing() bool {
	f := &m.following
	if !f.returned && m.awaitsZooKeeper() {
		f.awaits = true
		return true
	}
	return f.returned
}
