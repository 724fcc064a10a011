package tree

import (
	"slices"
	"strconv"
	"strings"

	"gopherwood/history/change"
	"gopherwood/internal/coord/history/changelog"
	"gopherwood/zk"
)

// Recorder collects the changes of a tree as history records (package changelog), one per zxid that changed nodes. It is
// given in Options, belongs to the tree's writer, and has no influence on results, digests or snapshots.
//
// Derived data is not recorded: the figures in quota statistics, and the member list in /zookeeper/config.
type Recorder struct {
	Exclude []string // subtrees whose data is left out
	Paused  bool     // nothing is recorded
	Room    int64    // if not 0, it lowers the bytes that may be held between two Takes

	// Detach selects the data that is not copied into the records. It must be stable (IsStable); nil: none.
	Detach func(data []byte) bool

	out     changelog.Encoder
	header  change.Transaction // of the last record
	names   []byte             // what its users point into
	restart int64              // see Recording.Restart
	lost    bool               // see Recording.Lost

	// since the last commit
	pending   bool              // there are changes that may still be rolled back
	committed changelog.Encoder // out before them
	tooLarge  bool              // some of them were left out
	last      pendingChange
}

// pendingChange is the last change, whose result may still be corrected.
type pendingChange struct {
	out          *changelog.Encoder
	op           change.Op
	id, parentID uint32
	excluded     bool
	parent       change.Parent
}

// Recording is what a Recorder has collected.
type Recording struct {
	Records []byte
	Values  []changelog.Value // see Recorder.Detach
	// Restart, if not 0, is the zxid of a reset that was not above the zxid before it. Records begins with that reset, and
	// earlier recordings are void.
	Restart int64
	// Lost means that the changes were too large to be held, and that Records is empty.
	Lost bool
}

// Len is the size of the records and values that Take would return.
func (r *Recorder) Len() int { return len(r.out.Records) + r.out.ValueBytes }

// Take returns what was recorded since the last call. It is valid until the next Apply.
func (r *Recorder) Take() Recording {
	taken := Recording{Records: r.out.Records, Values: r.out.Values, Restart: r.restart, Lost: r.lost}
	r.out, r.committed.Values, r.restart, r.lost = changelog.Encoder{Records: taken.Records[:0]}, nil, 0, false
	if cap(taken.Records) > maxRecordScratch {
		r.out.Records, r.committed.Records = nil, nil
	}
	return taken
}

// causes has the cause of a command's changes, by its Kind; 0 if they are not recorded.
var causes = [1 << 8]change.Cause{
	KindWrite:        change.CauseClient,
	KindMulti:        change.CauseClient,
	KindCloseSession: change.CauseClose,
	KindExpire:       change.CauseExpiry,
	KindReap:         change.CauseReap,
	KindImport:       change.CauseZooKeeper,
	KindReturn:       change.CauseZooKeeper,
	KindRevive:       change.CauseUndo,
}

func (r *Recorder) isOn() bool { return r != nil && !r.Paused && !r.lost }

func (r *Recorder) isOverfull() bool {
	return r.Len() > maxRecordedBytes || (r.Room != 0 && int64(r.Len()) > r.Room)
}

// begin notes node id, which is 0 if it is about to be created, and its parent, before a change. It returns nil if the
// change is not recorded. Otherwise end must be called before the next begin.
func (r *Recorder) begin(t *Tree, x *txn, op change.Op, path string, id, parent uint32) *pendingChange {
	if !r.isOn() || x.cause == 0 || op == change.OpSetData && path == configPath {
		return nil
	}
	if !r.pending {
		r.pending, r.committed = true, r.out
		if r.out.Zxid() != x.zxid { // the end of a session commits several times under one zxid
			r.setHeader(x)
			r.out.Detach = r.Detach
			r.out.Begin(&r.header)
		}
	}
	if r.tooLarge = r.isOverfull(); r.tooLarge {
		return nil
	}
	p := &r.last
	p.out, p.op, p.id, p.parentID, path = &r.out, op, id, parent, orRoot(path)
	p.excluded = slices.ContainsFunc(r.Exclude, func(top string) bool { return change.Within(path, top) })
	var before change.Node
	if id != 0 {
		p.fillImage(t, &before)
	}
	r.out.Before(op, path, &before)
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
	var after change.Node
	if p.id = id; p.op != change.OpDelete {
		p.fillImage(t, &after)
	}
	if p.parentID != 0 {
		p.parent.After = countersOf(t.nodes.at(p.parentID))
	}
	p.out.After(&after, &p.parent)
}

// amend notes the last change's result again, after numbers of node id were corrected.
func (r *Recorder) amend(t *Tree, id uint32) {
	if r == nil || !r.pending || r.tooLarge {
		return
	}
	if p := &r.last; p.id == id || p.parentID == id {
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

// commit keeps the pending changes.
func (r *Recorder) commit() {
	if r == nil || !r.pending {
		return
	}
	r.out.Finish()
	if r.pending = false; r.isOverfull() {
		r.out, r.committed, r.lost = changelog.Encoder{}, changelog.Encoder{}, true
	}
}

// forget drops the pending changes.
func (r *Recorder) forget() {
	if r != nil && r.pending {
		r.out, r.pending = r.committed, false
	}
}

// reset records that the whole state, whose zxid was previous, has been replaced by one with the given zxid.
func (r *Recorder) reset(previous, zxid, timeMs int64) {
	if !r.isOn() || zxid == 0 {
		return
	}
	out := changelog.Encoder{Records: r.out.Records, Values: r.out.Values, ValueBytes: r.out.ValueBytes}
	if zxid <= previous {
		out, r.restart = changelog.Encoder{Records: out.Records[:0]}, zxid
	}
	out.Records = changelog.Append(out.Records, &change.Transaction{Zxid: zxid, TimeMs: timeMs, Cause: change.CauseReset})
	r.out = out
}

// imageKinds are the kinds of node in history records.
var imageKinds = [...]change.Kind{persistent: change.Persistent, ephemeral: change.Ephemeral, container: change.Container, ttl: change.TTL}

// fillImage describes the changed node in n, without its data if that is excluded.
func (p *pendingChange) fillImage(t *Tree, n *change.Node) {
	if fillImage(t, n, p.id); p.excluded {
		n.Data, n.Excluded = nil, true
	}
}

// fillImage describes node id in n, whose data then aliases the tree.
func fillImage(t *Tree, n *change.Node, id uint32) {
	r := t.nodes.at(id)
	r.fillStat(&n.Stat)
	n.Data, n.ACL, n.Kind, n.Sequence = t.data(r), t.acls.at(r.acl).list, imageKinds[r.kind()], r.cversion
	if r.kind() == ttl {
		n.TTLMs = t.ownerValue(r)
	}
}

// Images describes a znode and its descendants, by their paths. Their data aliases the tree.
func Images(t *Tree, path string) map[string]*change.Node {
	all, top := map[string]*change.Node{}, t.find(path)
	for id := top; id != 0; id = t.after(id, top) {
		n := new(change.Node)
		fillImage(t, n, id)
		all[orRoot(string(t.appendPath(nil, id)))] = n
	}
	return all
}

// KindOf returns the kind and the TTL of a container or a TTL znode that auth may read; otherwise "".
func KindOf(t *Tree, path string, auth []zk.ID) string {
	r, code := t.readable(path, zk.PermRead, auth)
	if code != zk.OK || r.kind() != container && r.kind() != ttl {
		return ""
	}
	return strconv.Itoa(int(imageKinds[r.kind()])) + " " + strconv.FormatInt(t.ownerValue(r), 10)
}

func countersOf(r *record) change.Counters {
	return change.Counters{Sequence: r.cversion, NumChildren: r.numChildren(), Pzxid: r.pzxid}
}
