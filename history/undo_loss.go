package history

import (
	"strconv"
	"strings"

	"gopherwood/history/change"
	"gopherwood/zk"
)

// loss is what has become of a trail's target. A znode that is created at the same path later is another znode.
type loss struct {
	ended   bool // the target was deleted
	gone    bool // by a change that the undo is for
	expired bool // as a TTL node
	equaled bool // a client has since created one that can't be told from it
	foreign bool // the current znode was created by another session than the selected one, and is no copy of the target

	displaced      []*change.Node // earlier znodes at the path that the selected session has deleted too
	displacedBytes int
}

// isMissing reports whether the undo is for a deletion of the target, and nothing has brought it back.
func (tr *trail) isMissing() bool {
	if !tr.gone || tr.restored || tr.equaled || isEphemeral(tr.target) {
		return false
	}
	return tr.current == nil || !tr.canEqual(tr.current)
}

// canEqual reports whether n is as good as the target. Two sequential znodes are two items, whatever they hold.
func (tr *trail) canEqual(n *change.Node) bool {
	_, sequential := sequenceOf(tr.path)
	return !sequential && sameData(n, tr.target) && sameKind(n, tr.target) && (sameACL(n, tr.target) || isInterim(n, tr.target.ACL))
}

// noteLoss takes a delete into account.
func (t *trails) noteLoss(tr *trail, tx *change.Transaction, c *change.Change) {
	if c.Op != change.OpDelete || !tr.selected || tr.target == nil {
		return
	}
	o := t.options
	counts := (o.Session == 0 || o.Session == tx.Author.Session) && (o.Through == 0 || tx.Zxid <= o.Through)
	switch {
	case !tr.ended:
		tr.ended, tr.gone = true, counts && tx.Cause != change.CauseReap
		tr.expired = tx.Cause == change.CauseReap && tr.target.Kind == change.TTL
	case counts && (tr.foreign || tr.equaled && o.Session != 0) && !isEphemeral(c.Before):
		if tr.isMissing() {
			tr.displaced, tr.displacedBytes = append(tr.displaced, tr.target), tr.displacedBytes+nodeOverhead+dataBytes(tr.target)
		}
		tr.target, tr.rewritten, tr.restored, tr.gone, tr.equaled = c.Before, false, false, true, false
	}
}

// noteCreate takes the creation of the current znode into account.
func (t *trails) noteCreate(tr *trail, tx *change.Transaction, c *change.Change) {
	if tr.target == nil {
		return
	}
	// An undo keeps the ctime. With another one it has brought back another znode that had this path.
	revived := tx.Cause == change.CauseUndo && tr.current.Stat.Ctime == tr.target.Stat.Ctime ||
		tx.Cause != change.CauseUndo && t.isPlainRevival(tr, c)
	equal := tr.ended && tr.canEqual(tr.current)
	tr.restored, tr.equaled = tr.restored || revived, tr.equaled || equal
	tr.foreign = t.options.Session != 0 && t.options.Session != tx.Author.Session && !revived && !equal
}

// isPlainRevival reports whether c looks like the creation of a sequential znode by an undo with ordinary writes, which are
// recorded as a client's. A producer only gets the name that the parent's counter gives.
func (t *trails) isPlainRevival(tr *trail, c *change.Change) bool {
	number, sequential := sequenceOf(tr.path)
	if !sequential || !sameData(tr.current, tr.target) {
		return false
	}
	step := Step{Action: change.ActionCreate, Path: tr.path, Target: tr.target}
	return t.options.Plain || step.isLarge() || c.Parent != nil && !isRedacted(c.Parent) && c.Parent.Before.Sequence != number
}

// sequenceOf returns the number at the end of a sequential znode's name.
func sequenceOf(path string) (number int32, sequential bool) {
	const digits = 10
	suffix := path[max(0, len(path)-digits):]
	n, err := strconv.ParseInt(suffix, 10, 32)
	return int32(n), err == nil && strings.Trim(suffix, "0123456789") == ""
}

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
