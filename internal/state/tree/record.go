package tree

import (
	"slices"
	"strings"

	"gopherwood/history/change"
	"gopherwood/internal/state/changelog"
	"gopherwood/zk"
)

// Recorder collects the changes of a tree as history records (package changelog), one per zxid that changed nodes. It is
// given in Options, belongs to the tree's writer, and has no influence on results, digests or snapshots.
//
// Derived data is not recorded: the figures in quota statistics, and the member list in /zookeeper/config.
type Recorder struct {
	Exclude []string // subtrees whose data is left out
	Paused  bool     // nothing is recorded

	pending []pendingChange    // since the last commit
	header  change.Transaction // of the pending changes
	names   []byte             // what header's users point into

	records  []byte
	last     int   // offset of the last record, which may still grow
	lastZxid int64 // its zxid; 0: there is none
	restart  int64 // see Recording.Restart
	lost     bool  // see Recording.Lost
}

// pendingChange is a change that may still be rolled back or corrected. Its data aliases blobs, which last until the
// commit.
type pendingChange struct {
	op            change.Op
	path          string
	id, parentID  uint32
	before, after change.Node
	parent        change.Parent
}

// Recording is what a Recorder has collected.
type Recording struct {
	Records []byte
	// Restart, if not 0, is the zxid of a reset that was not above the zxid before it. Records begins with that reset, and
	// earlier recordings are void.
	Restart int64
	// Lost means that the changes were too large to be held, and that Records is empty.
	Lost bool
}

// Len is the size of the records that Take would return.
func (r *Recorder) Len() int { return len(r.records) }

// Take returns what was recorded since the last call. It is valid until the next Apply.
func (r *Recorder) Take() Recording {
	taken := Recording{Records: r.records, Restart: r.restart, Lost: r.lost}
	if r.records, r.lastZxid, r.restart, r.lost = r.records[:0], 0, 0, false; cap(r.records) > maxRecordScratch {
		r.records = nil
	}
	return taken
}

// causeOf is the cause of a command's changes; 0 if they are not recorded.
func causeOf(k Kind) change.Cause {
	switch k {
	case KindWrite, KindMulti:
		return change.CauseClient
	case KindCloseSession:
		return change.CauseClose
	case KindExpire:
		return change.CauseExpiry
	case KindReap:
		return change.CauseReap
	case KindImport, KindReturn:
		return change.CauseZooKeeper
	case KindRevive:
		return change.CauseUndo
	}
	return 0
}

func (r *Recorder) isOn() bool { return r != nil && !r.Paused && !r.lost }

// begin notes node id, which is 0 if it is about to be created, and its parent, before a change. It returns nil if the
// change is not recorded. Otherwise end must be called before the next begin.
func (r *Recorder) begin(t *Tree, x *txn, op change.Op, path string, id, parent uint32) *pendingChange {
	if !r.isOn() || x.cause == 0 || op == change.OpSetData && path == configPath {
		return nil
	}
	if len(r.pending) == 0 {
		r.setHeader(x)
	}
	r.pending = slices.Grow(r.pending, 1)[:len(r.pending)+1]
	p := &r.pending[len(r.pending)-1]
	p.op, p.path, p.id, p.parentID = op, orRoot(path), id, parent
	if id != 0 {
		fillImage(t, &p.before, id)
	}
	if parent != 0 {
		p.parent.Before, p.parent.ACL = countersOf(t.nodes.at(parent)), t.acls.at(t.nodes.at(parent).acl).list
	}
	return p
}

// end notes node id and its parent after the change.
func (p *pendingChange) end(t *Tree, id uint32) {
	if p == nil {
		return
	}
	if p.id = id; p.op != change.OpDelete {
		fillImage(t, &p.after, id)
	}
	if p.parentID != 0 {
		p.parent.After = countersOf(t.nodes.at(p.parentID))
	}
}

// amend notes the last change's result again, after numbers of node id were corrected.
func (r *Recorder) amend(t *Tree, id uint32) {
	if r == nil || len(r.pending) == 0 {
		return
	}
	if p := &r.pending[len(r.pending)-1]; p.id == id || p.parentID == id {
		p.end(t, p.id)
	}
}

func (r *Recorder) setHeader(x *txn) {
	h := &r.header
	h.Zxid, h.TimeMs, h.Cause = x.zxid, x.env.TimeMs, x.cause
	h.Author, r.names = change.Author{Session: x.session, Users: h.Author.Users[:0]}, r.names[:0]
	for _, id := range x.auth {
		switch id.Scheme {
		case schemeIP:
			h.Author.Address = id.ID
			continue
		case SchemeSuper, SchemeAnySASL: // privileges, not names
			continue
		case schemeDigest:
			id.ID, _, _ = strings.Cut(id.ID, ":")
		}
		start := len(r.names)
		r.names = append(append(append(r.names, id.Scheme...), ':'), id.ID...)
		h.Author.Users = append(h.Author.Users, alias(r.names[start:]))
	}
}

// commit encodes the pending changes. The end of a session commits several times under one zxid.
func (r *Recorder) commit() {
	if r == nil || len(r.pending) == 0 {
		return
	}
	h := &r.header
	if r.lastZxid != h.Zxid {
		r.last, r.lastZxid = len(r.records), h.Zxid
		r.records = changelog.AppendHeader(r.records, h)
	}
	for i := range r.pending {
		p := &r.pending[i]
		if slices.ContainsFunc(r.Exclude, func(top string) bool { return change.Within(p.path, top) }) {
			p.before.Data, p.before.Excluded, p.after.Data, p.after.Excluded = nil, true, nil, true
		}
		r.records = changelog.AppendChange(r.records, h.Zxid, h.TimeMs, &change.Change{Op: p.op, Path: p.path, Before: &p.before, After: &p.after, Parent: &p.parent})
		if len(r.records) > maxRecordedBytes {
			r.records, r.lost = nil, true
			r.forget()
			return
		}
	}
	changelog.Finish(r.records[r.last:])
	r.forget()
}

// forget drops the pending changes.
func (r *Recorder) forget() {
	if r == nil {
		return
	}
	clear(r.pending)
	if r.pending = r.pending[:0]; cap(r.pending) > maxScratch {
		r.pending = nil
	}
}

// reset records that the whole state, whose zxid was previous, has been replaced by one with the given zxid.
func (r *Recorder) reset(previous, zxid, timeMs int64) {
	if !r.isOn() || zxid == 0 {
		return
	}
	if zxid <= previous {
		r.records, r.restart = r.records[:0], zxid
	}
	r.lastZxid = 0
	r.records = changelog.Append(r.records, &change.Transaction{Zxid: zxid, TimeMs: timeMs, Cause: change.CauseReset})
}

// imageKinds are the kinds of node in history records.
var imageKinds = [...]change.Kind{persistent: change.Persistent, ephemeral: change.Ephemeral, container: change.Container, ttl: change.TTL}

// fillImage describes node id in n, whose data then aliases the tree.
func fillImage(t *Tree, n *change.Node, id uint32) {
	r := t.nodes.at(id)
	n.Data, n.Stat, n.ACL, n.Kind, n.Sequence = t.data(r), r.stat(), t.acls.at(r.acl).list, imageKinds[r.kind()], r.cversion
	if r.kind() == ttl {
		n.TTLMs = t.ownerValue(r)
	}
}

func countersOf(r *record) change.Counters {
	return change.Counters{Sequence: r.cversion, NumChildren: r.numChildren(), Pzxid: r.pzxid}
}

// NearestACL is the ACL of the node at path, or of its nearest existing ancestor. The list is immutable.
func NearestACL(t *Tree, path string) []zk.ACL {
	id := t.find(path)
	for id == 0 {
		path, _, _ = split(path)
		id = t.find(path)
	}
	return t.acls.at(t.nodes.at(id).acl).list
}
