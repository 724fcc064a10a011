package tree

import (
	"gopherwood/zk"
)

// Apply carries out a transaction (DataTree.processTxn). The error says why the tree can't hold what comes of it.
func (im *Importer) Apply(x *Txn) error {
	t := im.t
	t.acls.sweep()
	if x.Err == zk.OK {
		switch x.Type {
		case zk.OpError:
		case zk.OpCreateSession:
			if err := im.Session(x.Session, x.Timeout); err != nil {
				return err
			}
		case zk.OpCloseSession:
			im.closeSession(x)
		default:
			for i := range x.Ops {
				if err := im.op(x, &x.Ops[i]); err != nil {
					return err
				}
			}
		}
	}
	t.zxid = x.Zxid
	if x.HasDigest {
		return im.Compare(x.Digest)
	}
	return nil
}

// op carries out one change.
func (im *Importer) op(x *Txn, op *TxnOp) error {
	switch op.Type {
	case zk.OpCreate, zk.OpCreate2, zk.OpCreateContainer, zk.OpCreateTTL:
		return im.create(x, op)
	case zk.OpDelete, zk.OpDeleteContainer:
		im.delete(op.Path, x.Zxid)
	case zk.OpSetData, zk.OpReconfig:
		id := im.t.find(op.Path)
		if id == 0 {
			return nil
		}
		if len(op.Data) > MaxDataBytes {
			return tooLarge(op.Path, op.Data)
		}
		im.change(op.Path, id, func(r *record) {
			putData(im.t, id, op.Data)
			r.mzxid, r.mtime, r.version = x.Zxid, x.TimeMs, op.Version
		})
	case zk.OpSetACL:
		if id := im.t.find(op.Path); id != 0 {
			im.change(op.Path, id, func(r *record) {
				putACL(im.t, r, im.listOf(id, op.ACL))
				r.aversion = op.Version
			})
		}
	}
	return nil
}

// create makes a node (DataTree.createNode). If it exists, the snapshot had it already: then all that it brings is its ACL,
// which the snapshot may lack, and what its parent has to know.
func (im *Importer) create(x *Txn, op *TxnOp) error {
	t := im.t
	n := locate(t, op.Path, op.Data)
	parentPath, parent, id := n.parentPath, n.parent, t.find(op.Path)
	if parent == 0 || id == root || t.nodes.at(parent).kind() == ephemeral {
		return nil // the snapshot knows better: the transactions that made it so are still to come
	}
	im.change(parentPath, parent, func(r *record) {
		cversion := op.ParentCversion
		if cversion == -1 {
			cversion = r.cversion + 1
		}
		if cversion > r.cversion {
			r.cversion, r.pzxid = cversion, x.Zxid
		}
	})
	acl := op.ACL
	if acl == nil {
		acl = []zk.ACL{}
	}
	if id != 0 {
		im.change(op.Path, id, func(r *record) { putACL(t, r, im.listOf(id, acl)) })
		return nil
	}
	owner := int64(0)
	switch {
	case op.Type == zk.OpCreateContainer:
		owner = foreignContainer
	case op.Type == zk.OpCreateTTL:
		owner = foreignTTL | op.TTL
	case op.Ephemeral:
		owner = x.Session
	}
	stat := zk.Stat{Czxid: x.Zxid, Mzxid: x.Zxid, Pzxid: x.Zxid, Ctime: x.TimeMs, Mtime: x.TimeMs, EphemeralOwner: owner}
	return im.add(&n, &stat, acl)
}

// delete deletes a node (DataTree.deleteNode). If the snapshot has children of it, they were made after the node was made
// again: those transactions are still to come.
func (im *Importer) delete(path string, zxid int64) {
	t := im.t
	parentPath, _, ok := split(path)
	if !ok || path == zk.Root {
		return
	}
	if parent := t.find(parentPath); parent != 0 {
		im.change(parentPath, parent, func(r *record) { r.pzxid = max(r.pzxid, zxid) })
	}
	if id := t.find(path); id != 0 {
		im.remove(path, id)
	}
}

// remove takes a node out, and all below it.
func (im *Importer) remove(path string, id uint32) {
	t := im.t
	for t.nodes.at(id).numChildren() > 0 {
		child := t.nodes.at(id).child
		im.remove(path+"/"+string(t.name(t.nodes.at(child))), child)
	}
	im.sum -= im.digest(path, id)
	delete(im.unlisted, id)
	delete(im.odd, id)
	parentPath, _, _ := split(path)
	pzxid := t.nodes.at(t.nodes.at(id).parent).pzxid // which is to stay
	im.result.reset(0)
	t.remove(&txn{zxid: pzxid, r: &im.result}, path, parentPath, t.hash.tag(path), id)
	t.commit()
}

// closeSession ends a session and deletes its nodes: those that the transaction names, and those that it still has
// (DataTree.killSession).
func (im *Importer) closeSession(x *Txn) {
	t := im.t
	for _, path := range x.Closed {
		im.delete(path, x.Zxid)
	}
	slot := t.sessions.byID[x.Session]
	if slot == 0 {
		return
	}
	for t.sessions.at(slot).head != 0 {
		im.delete(alias(t.appendPath(nil, t.sessions.at(slot).head)), x.Zxid)
	}
	t.removeSession(x.Session)
	delete(im.strangers, x.Session)
}
