package history

import (
	"slices"

	"gopherwood/history/change"
	"gopherwood/zk"
)

// trails is what an undo needs to know about the paths that have changed since its point.
type trails struct {
	options UndoOptions
	byPath  map[string]*trail
	held    budget
	newer   newcomers
	// lastACLs has the ACL at the deletion for each target that has another.
	lastACLs map[*change.Node][]zk.ACL

	selected int      // see Plan.Selected
	revived  []string // see Plan.Revived
}

// trail sums up the changes at one path, over all znodes that have had it.
type trail struct {
	path string
	// selected says that the undo is for this path. Otherwise the path is recreated only for the sake of a descendant.
	selected bool
	// target is the state to return to; nil: missing. If not selected, it is the state before the last delete by a
	// client.
	target  *change.Node
	current *change.Node // nil: missing

	counter           int32 // current's sequence counter, which its children have advanced
	sequence          int32 // the highest counter
	version, aversion int32 // the highest versions
	keepsVersion      bool  // the last image has the highest version and target's data
	keepsAversion     bool  // likewise for the ACL

	deleted        bool // at some time
	restored       bool // an undo has created it since target
	reaped         bool // its last change was that of an empty container or an expired TTL node
	aclAsCreated   bool // current was created since the point, and has kept its ACL
	authorWithheld bool // a change may have been the selected session's
	rewritten      bool // another session has written it after the selected one
	deleter        deletedBy
	late           Reason // set if it has changed after UndoOptions.Through

	loss
	verdict // set by the planner
}

// deletedBy is who has deleted the znode that a selected session had changed.
type deletedBy uint8

const (
	byNobody deletedBy = iota
	bySession
	byOther
	byUnknown // the author is withheld
)

// size is the memory that tr needs.
func (tr *trail) size() int {
	return nodeOverhead + len(tr.path) + dataBytes(tr.target) + dataBytes(tr.current) + tr.displacedBytes
}

// follow takes the next change into account.
func (t *trails) follow(tx *change.Transaction, c *change.Change) error {
	if c.Path == configPath || t.options.Into != "" && change.Within(c.Path, t.options.Into) {
		return nil
	}
	if t.options.Session == 0 || t.options.Session == tx.Author.Session {
		t.selected++
	}
	t.followCounters(c)
	tr, was := t.byPath[c.Path], 0
	if tr == nil {
		tr = &trail{path: c.Path}
		t.byPath[c.Path] = tr
		if t.isRevival(tx, c) {
			t.revived = append(t.revived, c.Path)
			was = -len(c.Path) // counts the entry
		}
	} else {
		was = tr.size()
	}
	t.noteLate(tr, tx, c)
	t.aim(tr, tx, c)
	t.noteLoss(tr, tx, c)
	if t.options.Session == 0 && !t.options.Overwrite && (t.options.Through == 0 || tx.Zxid <= t.options.Through) {
		t.newer.note(tr, tx, c)
	}
	t.noteRewrite(tr, tx, c)
	t.noteDelete(tr, tx, c)
	if err := t.noteLastACL(tr, c); err != nil {
		return err
	}
	tr.move(c)
	switch c.Op {
	case change.OpCreate:
		t.noteCreate(tr, tx, c)
	case change.OpDelete:
		tr.restored, tr.reaped = tr.restored && tx.Cause != change.CauseUndo, tx.Cause == change.CauseReap
	}
	if t.isIrrelevant(tr) {
		delete(t.byPath, c.Path)
		return t.held.add(-was)
	}
	return t.held.add(tr.size() - was)
}

// aim sets the target, if c decides it.
func (t *trails) aim(tr *trail, tx *change.Transaction, c *change.Change) {
	session := t.options.Session
	switch {
	case tr.selected && (tr.deleter != byOther || session != tx.Author.Session): // else this is another znode
	case !change.Within(c.Path, t.options.Path) && session == 0:
		if !tr.deleted && tr.current == nil { // the first change of an ancestor
			tr.target = c.Before
		}
	case change.Within(c.Path, t.options.Path) && (session == 0 || session == tx.Author.Session):
		tr.selected, tr.target, tr.restored, tr.deleter, tr.loss = true, c.Before, false, byNobody, loss{}
	default:
		tr.authorWithheld = tr.authorWithheld || tx.Author.Withheld
		if c.Op == change.OpDelete && !tr.restored {
			tr.target = c.Before
		}
	}
}

// noteRewrite keeps the undo of one session from reverting what others have written since. If the session then deletes the
// znode, their version is the one to bring back.
func (t *trails) noteRewrite(tr *trail, tx *change.Transaction, c *change.Change) {
	switch session := t.options.Session; {
	case session == 0 || !tr.selected:
	case tx.Author.Session != session:
		tr.rewritten = tr.rewritten || c.Op != change.OpDelete && !tr.isStep(c)
	case c.Op == change.OpDelete && tr.rewritten && !(tr.gone && isEphemeral(c.Before)):
		tr.target, tr.rewritten = c.Before, false
	}
}

// noteDelete notes who has deleted the target, if c does that.
func (t *trails) noteDelete(tr *trail, tx *change.Transaction, c *change.Change) {
	if c.Op != change.OpDelete || tr.target == nil {
		return
	}
	if (tx.Cause == change.CauseClose || tx.Cause == change.CauseExpiry) && (!tr.deleted || tr.target == c.Before) {
		tr.target.Kind = change.Ephemeral // even if its image is withheld
	}
	switch {
	case t.options.Session == 0 || !tr.selected || tr.deleter != byNobody:
	case tx.Author.Session == t.options.Session:
		tr.deleter = bySession
	case tx.Author.Withheld && tx.Cause != change.CauseReap && tx.Cause != change.CauseUndo:
		tr.deleter = byUnknown
	default:
		tr.deleter = byOther
	}
}

// noteLate notes the first change after the reviewed plan that is not one of its steps.
func (t *trails) noteLate(tr *trail, tx *change.Transaction, c *change.Change) {
	o := t.options
	switch {
	case o.Through == 0 || tx.Zxid <= o.Through || tr.late != "":
	case (tx.Cause == change.CauseUndo || o.Plain) && tr.isStep(c):
	case o.Overwrite && tr.selected && !same(tr.current, tr.target):
		tr.late = ReasonConflict
	default:
		tr.late = ReasonLater
	}
}

// isStep reports whether c takes the znode toward its target.
func (tr *trail) isStep(c *change.Change) bool {
	switch c.Op {
	case change.OpCreate, change.OpSetData:
		return tr.target != nil && sameData(c.After, tr.target)
	case change.OpSetACL:
		return tr.target != nil && sameACL(c.After, tr.target)
	case change.OpDelete:
		return tr.selected && tr.target == nil
	}
	return true
}

// isRevival reports whether c, the first change in a trail, brings back a znode that is older than the undo's time. A
// plain undo looks like any client, so only the creation of the top-most znode points to one.
func (t *trails) isRevival(tx *change.Transaction, c *change.Change) bool {
	o := t.options
	if !o.To.IsTime || c.Op != change.OpCreate {
		return false
	}
	return tx.Cause == change.CauseUndo && c.After.Stat.Ctime <= o.To.Time.UnixMilli() || o.Plain && c.Path == o.Path
}

// move makes the result of c the current state.
func (tr *trail) move(c *change.Change) {
	for _, n := range [...]*change.Node{c.Before, c.After} {
		if n == nil {
			continue
		}
		tr.counter, tr.sequence = n.Sequence, higher(tr.sequence, n.Sequence)
		tr.version, tr.aversion = higher(tr.version, n.Stat.Version), higher(tr.aversion, n.Stat.Aversion)
	}
	tr.current = c.After
	switch c.Op {
	case change.OpCreate:
		tr.aclAsCreated = true
	case change.OpSetACL:
		tr.aclAsCreated = false
	case change.OpDelete:
		last := c.Before
		tr.deleted = true
		tr.keepsVersion = tr.target != nil && last.Stat.Version == tr.version && sameData(last, tr.target)
		tr.keepsAversion = tr.target != nil && last.Stat.Aversion == tr.aversion && sameACL(last, tr.target)
	}
}

// followCounters notes what c does to its parent's counter. A parent without a trail needs no note: the image before
// its own first change has the counter.
func (t *trails) followCounters(c *change.Change) {
	if c.Parent == nil || isRedacted(c.Parent) {
		return
	}
	if parent := t.byPath[zk.Parent(c.Path)]; parent != nil {
		parent.counter = c.Parent.After.Sequence
		parent.sequence = higher(parent.sequence, parent.counter)
	}
}

// isIrrelevant reports whether tr can be forgotten, so that queue items that came and went take no memory.
func (t *trails) isIrrelevant(tr *trail) bool {
	switch {
	case tr.current != nil || tr.authorWithheld:
		return false
	case t.options.Session == 0:
		return tr.selected && tr.target == nil
	}
	// It may be the parent of something that the session has deleted, unless it never had a child.
	return tr.sequence == 0 && (tr.target == nil || !tr.selected && !tr.target.Withheld)
}

// interimPerms are the permissions of the entries that an undo appends to an ACL until the znode's children are back.
const interimPerms = zk.PermCreate | zk.PermAdmin

// hasInterimACL reports whether an interrupted undo has left its own entries in the ACL.
func (tr *trail) hasInterimACL() bool {
	return tr.target != nil && tr.current != nil && tr.aclAsCreated && isInterim(tr.current, tr.target.ACL)
}

// isInterim reports whether n's ACL is acl with an undo's entries appended.
func isInterim(n *change.Node, acl []zk.ACL) bool {
	if n.ACLMasked || len(acl) == 0 || len(n.ACL) <= len(acl) || !slices.Equal(n.ACL[:len(acl)], acl) {
		return false
	}
	return !slices.ContainsFunc(n.ACL[len(acl):], func(a zk.ACL) bool { return a.Perms != interimPerms || a.ID == zk.WorldAnyone })
}

// higher compares as unsigned, because counters and versions go on below zero after the largest int32.
func higher(a, b int32) int32 { return int32(max(uint32(a), uint32(b))) }
