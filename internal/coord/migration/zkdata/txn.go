package zkdata

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// digestBytes is the length of the digest after a transaction.
const digestBytes = 4 + 8

// A TxnDecoder decodes transactions one after the other, without allocating for each. The zero value is ready.
type TxnDecoder struct {
	d      wire.Decoder
	sub    wire.Decoder // of a member of a multi
	acls   []zk.ACL     // of all operations of the transaction, concatenated
	closed []string
}

// Decode decodes one transaction: the payload of a log record, or of a proposal. It reuses t's slice. Strings and data
// alias b, and other slices belong to the decoder: all are valid until b changes or Decode is called again. The error
// is a *CorruptError.
//
//	TxnHeader{clientId, cxid, zxid, time, type} │ body │ from 3.6 on: TxnDigest{version, digest}
func (dec *TxnDecoder) Decode(t *tree.Txn, b []byte) error {
	*t = tree.Txn{Ops: t.Ops[:0]}
	dec.acls = dec.acls[:0]
	d := &dec.d
	d.Reset(b)
	t.Session, t.Cxid, t.Zxid, t.TimeMs, t.Type = d.Int64(), d.Int32(), d.Int64(), d.Int64(), zk.OpCode(d.Int32())
	if d.Err() == nil {
		if err := dec.body(t, b); err != nil {
			return err
		}
	}
	if d.Remaining() == digestBytes {
		version, digest := d.Int32(), d.Int64()
		if t.HasDigest = version == digestVersion; t.HasDigest {
			t.Digest = uint64(digest)
		}
	}
	if err := d.Err(); err != nil {
		return corruptRecord(err, 0, t.Type)
	}
	if n := d.Remaining(); n != 0 {
		return &CorruptError{Offset: int64(d.Offset()),
			Reason: fmt.Sprintf("%d trailing bytes after a transaction of type %v", n, t.Type)}
	}
	return nil
}

// body reads what follows the header. An error of d itself is left to the caller.
func (dec *TxnDecoder) body(t *tree.Txn, b []byte) error {
	d := &dec.d
	switch t.Type {
	case zk.OpError:
		t.Err = zk.Code(d.Int32())
	case zk.OpCreateSession:
		t.Timeout = d.Int32()
	case zk.OpCloseSession:
		// Up to 3.5 it has no body, and some later ones have only a digest. That is no list of two paths: they would
		// be empty.
		rest := b[d.Offset():]
		if len(rest) == 0 || len(rest) == digestBytes && binary.BigEndian.Uint32(rest) == digestVersion {
			break
		}
		dec.closed = d.Strings(dec.closed)
		t.Closed = dec.closed
	case zk.OpMulti:
		return dec.multi(t)
	case zk.OpCheck: // only in a multi
		return unknownType(t.Type, d.Offset())
	default:
		t.Ops = append(t.Ops, tree.TxnOp{Type: t.Type})
		if !dec.op(d, &t.Ops[0]) {
			return unknownType(t.Type, d.Offset())
		}
	}
	return nil
}

// multi reads a vector of changes, each `int type │ buffer body`. If one is an error, ZooKeeper has done none of
// them.
func (dec *TxnDecoder) multi(t *tree.Txn) error {
	d := &dec.d
	n := max(d.Count(minOp), 0)
	t.Ops = slices.Grow(t.Ops, n)
	failed := false
	for range n {
		op := tree.TxnOp{Type: zk.OpCode(d.Int32())}
		body := d.Buffer()
		start := d.Offset() - len(body)
		if d.Err() != nil {
			return nil
		}
		dec.sub.Reset(body)
		if op.Type == zk.OpError {
			// Some versions leave bytes of the refused operation after the code.
			failed = true
			if code := zk.Code(dec.sub.Int32()); t.Err == zk.OK {
				t.Err = code
			}
		} else if !dec.op(&dec.sub, &op) {
			return unknownType(op.Type, start)
		}
		if err := dec.sub.Err(); err != nil {
			return corruptRecord(err, start, op.Type)
		}
		t.Ops = append(t.Ops, op)
	}
	if failed && t.Err == zk.OK {
		t.Err = zk.ErrRuntimeInconsistency
	}
	return nil
}

// op reads the body of a znode operation; false if its type is unknown.
func (dec *TxnDecoder) op(d *wire.Decoder, op *tree.TxnOp) bool {
	switch op.Type {
	case zk.OpCreate, zk.OpCreate2:
		op.Path, op.Data, op.ACL = d.String(), d.Buffer(), dec.acl(d)
		op.Ephemeral = d.Bool()
		op.ParentCversion = -1
		if d.Remaining() > 0 { // 3.3 ends here
			op.ParentCversion = d.Int32()
		}
	case zk.OpCreateContainer:
		op.Path, op.Data, op.ACL, op.ParentCversion = d.String(), d.Buffer(), dec.acl(d), d.Int32()
	case zk.OpCreateTTL:
		op.Path, op.Data, op.ACL, op.ParentCversion, op.TTL = d.String(), d.Buffer(), dec.acl(d), d.Int32(), d.Int64()
	case zk.OpDelete, zk.OpDeleteContainer:
		op.Path = d.String()
	case zk.OpSetData, zk.OpReconfig:
		op.Path, op.Data, op.Version = d.String(), d.Buffer(), d.Int32()
	case zk.OpSetACL:
		op.Path, op.ACL, op.Version = d.String(), dec.acl(d), d.Int32()
	case zk.OpCheck:
		op.Path, op.Version = d.String(), d.Int32()
	default:
		return false
	}
	return true
}

// acl reads a list into the space after those of the earlier operations.
func (dec *TxnDecoder) acl(d *wire.Decoder) []zk.ACL {
	used := len(dec.acls)
	list := d.ACLs(dec.acls[used:])
	if used+len(list) <= cap(dec.acls) {
		dec.acls = dec.acls[:used+len(list)]
	} else {
		dec.acls = list // there was no room: list has a new array, with spare capacity
	}
	return list[:len(list):len(list)]
}

func unknownType(op zk.OpCode, offset int) error {
	return &CorruptError{Offset: int64(offset),
		Reason: fmt.Sprintf("a transaction of type %d, which ZooKeeper 3.4 to 3.9 do not write", int32(op))}
}

// corruptRecord converts the error of a decoder whose record begins at start.
func corruptRecord(err error, start int, op zk.OpCode) error {
	var w *wire.Error
	errors.As(err, &w)
	return &CorruptError{Offset: int64(start + w.Offset),
		Reason: fmt.Sprintf("in a transaction of type %v: %s", op, w.Reason)}
}
