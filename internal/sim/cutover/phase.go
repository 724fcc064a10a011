package cutover

import "gopherwood/internal/coord/state/tree"

// phase is how far the migration is, by the replicated state of the new servers.
type phase string

const (
	phaseEmpty     phase = ""
	phaseFollowing phase = "following"
	phaseElected   phase = "elected"
	phaseLeading   phase = "leading"
	phaseFinished  phase = "finished"
	phaseReturning phase = "returning" // a rollback by reconfig, until ZooKeeper is followed
	phaseReturned  phase = "returned"  // any other rollback, likewise
)

func (p phase) isRollback() bool { return p == phaseReturning || p == phaseReturned }

// oldSideMayLead reports whether a ZooKeeper with all data is the source of truth.
func (p phase) oldSideMayLead() bool { return p == phaseEmpty || p == phaseFollowing || p.isRollback() }

// state is the newest replicated state that any new server has had.
type state struct {
	phase  phase
	marker int64 // that a ZooKeeper needs during a rollback; 0: none
}

func stateOf(t *tree.Tree) (s state) {
	f, follows := t.Following()
	_, standby := t.Standby()
	switch {
	case f.Returned:
		s.phase = phaseReturned
	case f.Pending:
		s.phase = phaseReturning
	case f.Elected:
		s.phase = phaseElected
	case follows:
		s.phase = phaseFollowing
	case standby:
		s.phase = phaseLeading
	case t.FromZooKeeper():
		s.phase = phaseFinished
	}
	if s.phase.isRollback() && f.Marked {
		s.marker = tree.RollbackMarker(t)
	}
	return s
}

func (p *process) state() (s state) {
	p.server.Read(func(t *tree.Tree) { s = stateOf(t) })
	return s
}
