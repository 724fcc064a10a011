package tree

import (
	"slices"

	"gopherwood/zk"
)

// Txns calls do for each transaction that ZooKeeper would have made of a command, in order: what a ZooKeeper that follows this
// ensemble has to carry out. It is to be called behind Apply, with what that got, and with the last zxid before it. A Txn is
// valid during the call. The last one has the digest, if there is a standby.
//
// A write that was refused is a transaction, too, as it has taken a zxid.
func (t *Tree) Txns(before int64, env *Env, c *Command, r *Result, do func(*Txn)) {
	if r.Zxid <= before || c.Kind == KindRestore || c.Kind == KindLead {
		return // it has taken none, or is the beginning of another history
	}
	x := &Txn{Session: c.Session, Cxid: r.Cxid, TimeMs: env.TimeMs, Zxid: before}
	next := func() {
		x.Zxid = t.nextZxid(x.Zxid)
		if x.Zxid == t.zxid && t.standby != nil && t.counters.exhausted == 0 { // ZooKeeper stores an exhausted counter differently
			x.HasDigest, x.Digest = true, t.sum.foreign
		}
		do(x)
	}
	if r.Code != zk.OK {
		x.Type, x.Err = zk.OpError, r.Code
		next()
		return
	}
	switch c.Kind {
	case KindWrite:
		x.Ops = []TxnOp{t.txnOp(&c.Ops[0], c.Auth, &OpResult{Path: r.Path, Stat: r.Stat})}
		x.Type = x.Ops[0].Type
		next()
	case KindMulti:
		t.txnMulti(x, c, r)
		next()
	case KindCreateSession:
		x.Type, x.Timeout = zk.OpCreateSession, c.Timeout
		next()
	case KindCloseSession, KindExpire:
		events := r.Events
		for i, s := range r.Closed {
			x.Type, x.Session, x.Closed = zk.OpCloseSession, s.ID, make([]string, 0, r.ended[i])
			for ; len(x.Closed) < r.ended[i]; events = events[1:] {
				if e := events[0]; e.Type == zk.EventNodeDeleted {
					x.Closed = append(x.Closed, e.Path)
				}
			}
			next()
		}
	case KindReturn:
		if !lacksMarker(t.level) {
			x.Type, x.Ops = zk.OpSetData, []TxnOp{markerOp(t)}
			next()
		}
		if c.Source == "" {
			return
		}
		x.Type = zk.OpReconfig
		config, _, _ := t.Handed()
		x.Ops = []TxnOp{{Type: zk.OpReconfig, Path: configPath, Data: []byte(config), Version: -1}}
		next()
	case KindReap:
		for i := range r.Ops {
			x.Type, x.Ops = zk.OpDeleteContainer, []TxnOp{{Type: zk.OpDeleteContainer, Path: r.Ops[i].Path}}
			next()
		}
	}
}

// txnMulti makes the transaction of a multi.
func (t *Tree) txnMulti(x *Txn, c *Command, r *Result) {
	x.Type, x.Err = zk.OpMulti, r.Failed()
	for i := range c.Ops {
		op := member(&c.Ops[i])
		switch {
		case x.Err == zk.OK:
			x.Ops = append(x.Ops, t.txnOp(&op, c.Auth, &r.Ops[i]))
		case r.Ops[i].Code == zk.OK: // in front of the one that was refused: that there is no error says enough
			x.Ops = append(x.Ops, TxnOp{Type: zk.OpCheck, Path: op.Path, Version: -1})
		default:
			x.Ops = append(x.Ops, TxnOp{Type: zk.OpError})
		}
	}
}

// txnOp is a change that was made.
func (t *Tree) txnOp(op *Op, auth []zk.ID, o *OpResult) TxnOp {
	x := TxnOp{Type: op.Code, Path: op.Path, Data: op.Data, ParentCversion: -1}
	switch op.Code {
	case zk.OpCreate, zk.OpCreate2, zk.OpCreateContainer, zk.OpCreateTTL:
		x.Path, x.Ephemeral, x.TTL = o.Path, op.Mode.IsEphemeral(), op.TTL
		acl, _ := t.fixACL(op.ACL, auth) // it was good when the node was made
		x.ACL = slices.Clone(acl)
	case zk.OpSetData:
		x.Version = o.Stat.Version
	case zk.OpSetACL:
		acl, _ := t.fixACL(op.ACL, auth)
		x.ACL, x.Version = slices.Clone(acl), o.Stat.Aversion
	case zk.OpCheck:
		x.Version = op.Version
	}
	return x
}
