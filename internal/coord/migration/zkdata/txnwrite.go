package zkdata

import (
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// AppendTxn appends a transaction as ZooKeeper 3.6 and later log and send it; TxnDecoder reads it. Earlier versions
// have no digest, so leave it out for them.
//
// Of a failed multi only the first error is known: the operations after it are RUNTIMEINCONSISTENCY.
func AppendTxn(b []byte, t *tree.Txn) []byte {
	b = wire.AppendInt32(wire.AppendInt64(b, t.Session), t.Cxid)
	b = wire.AppendInt64(wire.AppendInt64(b, t.Zxid), t.TimeMs)
	b = wire.AppendInt32(b, int32(t.Type))
	switch t.Type {
	case zk.OpError:
		b = wire.AppendInt32(b, int32(t.Err))
	case zk.OpCreateSession:
		b = wire.AppendInt32(b, t.Timeout)
	case zk.OpCloseSession:
		if t.Closed != nil {
			b = wire.AppendStrings(b, t.Closed)
		}
	case zk.OpMulti:
		b = appendMulti(b, t)
	default:
		b = appendTxnOp(b, &t.Ops[0])
	}
	if t.HasDigest {
		b = wire.AppendInt64(wire.AppendInt32(b, digestVersion), int64(t.Digest))
	}
	return b
}

func appendMulti(b []byte, t *tree.Txn) []byte {
	b = wire.AppendInt32(b, int32(len(t.Ops)))
	code := t.Err
	for i := range t.Ops {
		op := &t.Ops[i]
		b = wire.AppendInt32(b, int32(op.Type))
		if op.Type == zk.OpError {
			b = wire.AppendBuffer(b, wire.AppendInt32(nil, int32(code)))
			code = zk.ErrRuntimeInconsistency
		} else {
			b = wire.AppendBuffer(b, appendTxnOp(nil, op))
		}
	}
	return b
}

func appendTxnOp(b []byte, op *tree.TxnOp) []byte {
	b = wire.AppendString(b, op.Path)
	switch op.Type {
	case zk.OpCreate, zk.OpCreate2:
		b = wire.AppendACLs(wire.AppendBuffer(b, op.Data), op.ACL)
		b = wire.AppendInt32(wire.AppendBool(b, op.Ephemeral), op.ParentCversion)
	case zk.OpCreateContainer:
		b = wire.AppendACLs(wire.AppendBuffer(b, op.Data), op.ACL)
		b = wire.AppendInt32(b, op.ParentCversion)
	case zk.OpCreateTTL:
		b = wire.AppendACLs(wire.AppendBuffer(b, op.Data), op.ACL)
		b = wire.AppendInt64(wire.AppendInt32(b, op.ParentCversion), op.TTL)
	case zk.OpSetData, zk.OpReconfig:
		b = wire.AppendInt32(wire.AppendBuffer(b, op.Data), op.Version)
	case zk.OpSetACL:
		b = wire.AppendInt32(wire.AppendACLs(b, op.ACL), op.Version)
	case zk.OpCheck:
		b = wire.AppendInt32(b, op.Version)
	}
	return b
}
