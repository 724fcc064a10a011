package history

import (
	"gopherwood/history/change"
	"gopherwood/zk"
)

// newcomers are the znodes that were created after an undo's point, and then deleted. Most are no loss. Those that one session
// has deleted together with their parent were part of the mistake, and show that the point is too early.
type newcomers struct {
	pending map[sweep]*swept
	lost    []string
}

// sweep is one session's deletes in one parent.
type sweep struct {
	session int64
	parent  string
}

type swept struct {
	paths  []string // up to maxNewcomers
	lastMs int64
}

// note takes a delete into account.
func (n *newcomers) note(tr *trail, tx *change.Transaction, c *change.Change) {
	if c.Op != change.OpDelete || tx.Cause != change.CauseClient || !tr.selected || isEphemeral(c.Before) {
		return
	}
	recent := func(s *swept) bool { return s != nil && tx.TimeMs-s.lastMs <= maxDeletionPause.Milliseconds() }
	own := sweep{tx.Author.Session, c.Path}
	if below := n.pending[own]; tr.target != nil && recent(below) && len(n.lost) < maxSweeps {
		n.lost = append(n.lost, below.paths...)
	}
	if delete(n.pending, own); tr.target != nil {
		return
	}
	key := sweep{tx.Author.Session, zk.Parent(c.Path)}
	if n.pending == nil || len(n.pending) >= maxSweeps {
		n.pending = map[sweep]*swept{}
	}
	s := n.pending[key]
	if !recent(s) {
		s = &swept{}
		n.pending[key] = s
	}
	if s.lastMs = tx.TimeMs; len(s.paths) < maxNewcomers {
		s.paths = append(s.paths, c.Path)
	}
}

// skips are those that nothing has brought back.
func (n *newcomers) skips(byPath map[string]*trail) (all []Skip) {
	for _, path := range n.lost {
		if tr := byPath[path]; tr == nil || tr.current == nil {
			all = append(all, Skip{Path: path, Reason: ReasonNewer, Lost: true})
		}
	}
	return all
}
