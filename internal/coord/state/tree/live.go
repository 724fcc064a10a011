package tree

import (
	"cmp"
	"slices"

	hosts "gopherwood/internal/platform/member" // member is a function here
	"gopherwood/zk"
)

// importTxn applies a transaction of ZooKeeper's to a tree that is exactly what ZooKeeper's was before it, and answers
// the ask that it came from. Transactions that are there already, as they come again after a change of leader, are passed
// over. (For a tree that a snapshot may have left inexact there is the Importer.)
func (t *Tree) importTxn(x *txn, c *Command) {
	f, in := t.follows, c.Txn
	if f == nil || f.elected || f.wrong != 0 || !follows(t.zxid, in.Zxid) {
		x.r.Code = zk.ErrBadArguments
		return
	}
	origin, asked := uint64(0), f.findAsk(in)
	if asked >= 0 {
		origin = f.asks[asked].origin
		if t.options.Recorder.isOn() {
			x.auth = new(Command).decodeKept(f.asks[asked].Command).Auth
		}
	}
	t.zxid = in.Zxid
	x.zxid, x.r.Zxid, x.session, x.env.TimeMs = in.Zxid, in.Zxid, in.Session, in.TimeMs
	fits := true
	switch {
	case in.Err != zk.OK:
		x.refused(in)
	case in.Type == zk.OpCreateSession:
		x.r.Session = t.importSession(in.Session, in.Timeout, origin)
	case in.Type == zk.OpCloseSession:
		fits = t.importClose(x, in)
	default:
		fits = t.importOps(x, in)
	}
	t.commit()
	f.epoch = max(f.epoch, in.Zxid>>32)
	for len(f.proposed) > 0 && f.proposed[0].zxid <= in.Zxid {
		f.proposed = f.proposed[1:]
	}
	if !fits || in.HasDigest && in.Digest != t.sum.foreign && !x.overflows {
		f.wrong = in.Zxid
	}
	if in.Type == zk.OpReconfig && f.wrong == 0 && f.joining { // else ZooKeeper has others in the place of all its servers
		lines, _ := hosts.ParseConfig(f.source) // it was written here
		x.r.Elects = in.HandsOver(lines)
	}
	if asked >= 0 {
		t.answer(x, asked)
	}
}

// unstageTxn makes the KindImport of c whose bytes are staged.
func (t *Tree) unstageTxn(x *txn, c *Command) bool {
	s := t.staged
	if t.follows == nil || !s.isAllOf(c) || s.size > MaxPiecesBytes {
		x.r.Code = zk.ErrBadArguments
		return false
	}
	t.staged = nil
	*c = Command{} // nothing that is kept for the next command may hold on to so much memory
	if err := c.Decode(slices.Concat(s.chunks...)); err != nil || c.Kind != KindImport {
		x.r.Code = zk.ErrMarshalling
		return false
	}
	return true
}

// follows says whether a zxid is the one behind last: ZooKeeper leaves none out, and begins each epoch with 1.
func follows(last, next int64) bool {
	return next == last+1 || next>>32 > last>>32 && uint32(next) == 1
}

// refused makes the result that of a write that failed.
func (x *txn) refused(in *Txn) {
	if in.Type != zk.OpMulti {
		x.r.Code = in.Err
		return
	}
	culprit := slices.IndexFunc(in.Ops, func(o TxnOp) bool { return o.Type == zk.OpError })
	x.refuse(culprit, len(in.Ops), in.Err)
}

func (t *Tree) importSession(id int64, timeoutMs int32, origin uint64) SessionInfo {
	if t.sessions.byID[id] == 0 {
		t.addSession(session{id: id, passwd: ForeignPassword(id)})
	}
	return editSession(t, id, func(s *session) { s.timeoutMs, s.owner = timeoutMs, cmp.Or(origin, s.owner) })
}

// importClose ends a session with its nodes. ZooKeeper may list them, and then lists all.
func (t *Tree) importClose(x *txn, in *Txn) (fits bool) {
	slot := t.sessions.byID[in.Session]
	if slot == 0 {
		return len(in.Closed) == 0
	}
	listed := in.Closed == nil || len(in.Closed) == int(t.sessions.at(slot).nodes)
	t.dropSession(x, in.Session)
	return listed
}

// importOps carries out the changes of a transaction. false: the tree is not what ZooKeeper's was.
func (t *Tree) importOps(x *txn, in *Txn) (fits bool) {
	for i := range in.Ops {
		op := &in.Ops[i]
		var o OpResult
		fits := false
		switch op.Type {
		case zk.OpCreate, zk.OpCreate2, zk.OpCreateContainer, zk.OpCreateTTL:
			o, fits = t.importCreate(x, op)
		case zk.OpDelete, zk.OpDeleteContainer:
			fits = t.importDelete(x, op)
		case zk.OpSetData, zk.OpReconfig:
			o, fits = t.importData(x, op)
		case zk.OpSetACL:
			o, fits = t.importACL(x, op)
		case zk.OpCheck:
			fits = true
		}
		if !fits {
			return false
		}
		if in.Type == zk.OpMulti {
			o.Type = resultType(op.Type)
			x.r.Ops = append(x.r.Ops, o)
		} else {
			x.r.Path, x.r.Stat = o.Path, o.Stat
		}
	}
	return true
}

func (t *Tree) importCreate(x *txn, op *TxnOp) (OpResult, bool) {
	n := locate(t, op.Path, op.Data)
	parent, parentPath := n.parent, n.parentPath
	if parent == 0 || t.nodes.at(parent).kind() == ephemeral || t.findTag(op.Path, n.tag) != 0 ||
		holds(&n, op.ACL) != nil {
		return OpResult{}, false
	}
	n.ttl, n.acl = op.TTL, t.acls.intern(op.ACL)
	switch {
	case op.Type == zk.OpCreateContainer:
		n.kind = container
	case op.Type == zk.OpCreateTTL:
		n.kind = ttl
	case op.Ephemeral:
		if n.kind = ephemeral; t.sessions.byID[x.session] == 0 {
			return OpResult{}, false
		}
	}
	counter, pzxid := t.nodes.at(parent).cversion, t.nodes.at(parent).pzxid
	id := t.insert(x, &n)
	if counter == SequenceLimit-1 && !wrapsCounters(t.level) { // ZooKeeper no longer updates this parent (DataTree.createNode)
		t.importEdit(parentPath, parent, func(r *record) { r.cversion, r.pzxid = counter, pzxid })
		x.overflows = true
	} else if p := t.nodes.at(parent); op.ParentCversion > p.cversion {
		t.importEdit(parentPath, parent, func(r *record) { r.cversion = op.ParentCversion })
	}
	stat := t.nodes.at(id).stat()
	t.created(&n, id)
	x.event(zk.EventNodeCreated, op.Path, n.acl)
	x.event(zk.EventNodeChildrenChanged, orRoot(parentPath), t.nodes.at(parent).acl)
	return OpResult{Path: op.Path, Stat: stat}, true
}

func (t *Tree) importDelete(x *txn, op *TxnOp) bool {
	parentPath, _, ok := split(op.Path)
	tag := t.hash.tag(op.Path)
	id := t.findTag(op.Path, tag)
	if !ok || id == 0 || isSpecial(op.Path) || t.nodes.at(id).numChildren() > 0 {
		return false
	}
	t.remove(x, op.Path, parentPath, tag, id)
	return true
}

func (t *Tree) importData(x *txn, op *TxnOp) (OpResult, bool) {
	id := t.find(op.Path)
	if id == 0 || len(op.Data) > MaxDataBytes {
		return OpResult{}, false
	}
	r := t.replace(x, id, op.Path, op.Data)
	if r.version != op.Version {
		t.importEdit(op.Path, id, func(r *record) { r.version = op.Version })
	}
	return OpResult{Stat: r.stat()}, true
}

func (t *Tree) importACL(x *txn, op *TxnOp) (OpResult, bool) {
	id := t.find(op.Path)
	if id == 0 || len(op.ACL) > MaxACLEntries {
		return OpResult{}, false
	}
	t.guard(x, id, op.Path, op.ACL, op.Version)
	return OpResult{Stat: t.nodes.at(id).stat()}, true
}

// importEdit lets do change a node other than a client's write would, and keeps both digests right.
func (t *Tree) importEdit(path string, id uint32, do func(r *record)) {
	d := pathDigest(path)
	t.foreignSum(path, id, -1)
	r := t.nodes.edit(id)
	t.sum.digest -= t.nodeDigest(d, r)
	counter := r.cversion
	do(r)
	t.counters.changed(&t.nodes, id, counter)
	t.sum.digest += t.nodeDigest(d, r)
	t.foreignSum(path, id, +1)
	t.options.Recorder.amend(t, id)
}

// putData gives a node other data, within importEdit.
func putData(t *Tree, id uint32, data []byte) {
	r := t.nodes.edit(id)
	before := r.blob()
	t.sum.size += dataGrowth(r, data)
	t.putBlob(r, alias(t.name(r)), data)
	t.releaseBlob(id, before)
}

// putACL gives a node another list, within importEdit.
func putACL(t *Tree, r *record, acl []zk.ACL) {
	before := r.acl
	r.acl = t.acls.intern(acl)
	t.acls.hold(r.acl)
	t.acls.drop(before)
}

// foreignSum adds a node to ZooKeeper's digest while one is kept, or takes it out.
func (t *Tree) foreignSum(path string, id uint32, sign int64) {
	if t.keepsForeign() {
		t.sum.foreign += uint64(sign) * t.foreignDigest(path, id)
	}
}

// foreignDigest is a node's part in ZooKeeper's digest.
func (t *Tree) foreignDigest(path string, id uint32) uint64 {
	var n Foreign
	t.fillForeign(&n, id, path)
	return ForeignDigest(&n)
}
