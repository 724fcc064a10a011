package tree

import (
	"encoding/binary"

	"gopherwood/history/change"
	"gopherwood/internal/platform/fields"
	"gopherwood/zk"
)

// reviver applies a KindRevive: the writes of an undo. They are checked like a client's and fire the same watches, but can
// also set what no client can: a new node's versions and ctime, and sequence counters. They share one zxid, and each
// succeeds or fails on its own; Result.Ops has their codes.
type reviver struct {
	t *Tree
	x *txn
}

// AcceptsRevivals reports whether no ZooKeeper leads or follows the tree. It could not apply a KindRevive.
func AcceptsRevivals(t *Tree) bool { return !t.keepsForeign() }

func (v reviver) apply(batch []change.Revival) {
	if !AcceptsRevivals(v.t) {
		v.x.r.Code = zk.ErrUnimplemented
		return
	}
	v.t.begin(v.x)
	for i := range batch {
		v.x.r.Ops = append(v.x.r.Ops, OpResult{Code: v.do(&batch[i])})
		v.t.commit()
	}
}

func (v reviver) do(w *change.Revival) zk.Code {
	if !isValidPath(w.Path) {
		return zk.ErrBadArguments
	}
	if w.Action == change.ActionCreate {
		return v.create(w)
	}
	id := v.t.find(w.Path)
	if id == 0 {
		return zk.ErrNoNode
	}
	r, op := v.t.nodes.at(id), RevivalOp(w)
	switch w.Action {
	case change.ActionSetSequence:
		return v.setSequence(id, w)
	case change.ActionSetACL:
		op.Version = versionIf(r.czxid == w.Guard && r.aversion == w.Aversion, r.aversion)
	default:
		op.Version = versionIf(r.mzxid == w.Guard, r.version)
	}
	return v.t.do(v.x, &op).Code
}

// versionIf is a version that matches the current one only if the guard holds, so that permissions are checked first.
func versionIf(holds bool, current int32) int32 {
	if holds {
		return -1
	}
	return nextVersion(current)
}

// RevivalOp is the client's write that a revival corresponds to. Its Code is 0 for ActionSetSequence, and its Mode is
// invalid for a kind that cannot be revived.
func RevivalOp(w *change.Revival) Op {
	op := Op{Path: w.Path, Data: w.Data, ACL: w.ACL}
	switch w.Action {
	case change.ActionSetData:
		op.Code = zk.OpSetData
	case change.ActionSetACL:
		op.Code = zk.OpSetACL
	case change.ActionDelete:
		op.Code = zk.OpDelete
	case change.ActionCreate:
		switch op.Code, op.Mode = zk.OpCreate, -1; w.Kind {
		case change.Persistent:
			op.Mode = zk.ModePersistent
		case change.Container:
			op.Code, op.Mode = zk.OpCreateContainer, zk.ModeContainer
		case change.TTL:
			op.Code, op.Mode, op.TTL = zk.OpCreateTTL, zk.ModeTTL, w.TTLMs
		}
	}
	return op
}

// create revives a node. A parent revived by the same command already counts it. Any other parent's counter advances,
// because clients may have seen its Stat.Cversion, which must not fall.
func (v reviver) create(w *change.Revival) zk.Code {
	t, op := v.t, RevivalOp(w)
	if w.Version == -1 || w.Aversion == -1 {
		return zk.ErrBadArguments
	}
	if code := t.create(v.x, &op).Code; code != zk.OK {
		return code
	}
	id := t.find(w.Path)
	t.importEdit(w.Path, id, func(r *record) {
		r.version, r.aversion, r.cversion, r.ctime = w.Version, w.Aversion, w.Sequence, min(w.Ctime, r.mtime)
	})
	if parent := t.nodes.at(id).parent; t.nodes.at(parent).czxid == v.x.zxid {
		parentPath, _, _ := split(w.Path)
		t.importEdit(parentPath, parent, func(r *record) {
			if uint32(r.cversion) > r.children && r.cversion != exhaustedCounter {
				r.cversion--
			}
		})
	}
	return zk.OK
}

// exhaustedCounter is the first counter after the last sequence number.
const exhaustedCounter = -SequenceLimit

// setSequence needs ADMIN as well as CREATE, since it can use up a counter at once.
func (v reviver) setSequence(id uint32, w *change.Revival) zk.Code {
	t := v.t
	switch r := t.nodes.at(id); {
	case !t.Permits(w.Path, zk.PermCreate|zk.PermAdmin, v.x.auth):
		return zk.ErrNoAuth
	case r.kind() == ephemeral:
		return zk.ErrNoChildrenForEphemerals
	case uint32(w.Sequence) <= uint32(r.cversion):
		return zk.OK
	}
	recorded := t.options.Recorder.begin(t, v.x, change.OpSetSequence, w.Path, id, 0)
	t.importEdit(w.Path, id, func(r *record) { r.cversion = w.Sequence })
	recorded.end(t, id)
	return zk.OK
}

func appendRevivals(b []byte, batch []change.Revival) []byte {
	b = binary.AppendUvarint(b, uint64(len(batch)))
	for i := range batch {
		w := &batch[i]
		b = fields.AppendString(append(b, byte(w.Action), byte(w.Kind)), w.Path)
		b = appendACL(fields.AppendData(b, w.Data), w.ACL)
		for _, n := range [...]int64{w.TTLMs, int64(w.Version), int64(w.Aversion), w.Ctime, int64(w.Sequence), w.Guard} {
			b = binary.AppendVarint(b, n)
		}
	}
	return b
}

// minRevivalBytes is the size of the shortest encoded revival.
const minRevivalBytes = 11

func (c *Command) decodeRevivals(d *fields.Decoder) {
	for n := d.Count(change.MaxRevivals, minRevivalBytes); n > 0 && !d.Failed(); n-- {
		w := change.Revival{
			Action: change.Action(d.Byte()), Kind: change.Kind(d.Byte()), Path: d.Text(), Data: d.Data(),
			ACL: c.decodeACL(d), TTLMs: d.Varint(), Version: d.Varint32(), Aversion: d.Varint32(),
			Ctime: d.Varint(), Sequence: d.Varint32(), Guard: d.Varint(),
		}
		if w.Action < change.ActionCreate || w.Action > change.ActionSetSequence {
			d.Fail("unknown action")
		}
		c.Revivals = append(c.Revivals, w)
	}
}
