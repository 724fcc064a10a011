// Package changelog encodes the transactions of the history. The same records are in a server's journal, in the binary
// form of the feed, and in archives. docs/format/history.md specifies them.
package changelog

import (
	"encoding/binary"
	"math/bits"
	"slices"

	"gopherwood/history/change"
	"gopherwood/internal/platform/fields"
	"gopherwood/zk"
)

// lengthBytes is the size of the length in front of a record, and of a change's body.
const lengthBytes = 4

// Flags of a node image.
const (
	flagExcluded = 1 << iota
	flagWithheld
	flagACLMasked
	flagSameData // as in the image before it
	flagOpenACL
	flagDetached // the data is a Value
)

// Value is a znode's data that is kept outside its record, so that it need not be copied. Only a journal has those.
type Value struct {
	Zxid int64 // of the record, which refers to its values by their order
	Data []byte
}

// Append adds the record of a transaction to b.
func Append(b []byte, t *change.Transaction) []byte {
	e := Encoder{Records: b}
	e.Begin(t)
	for i := range t.Changes {
		c := &t.Changes[i]
		e.Before(c.Op, c.Path, c.Before)
		e.After(c.After, c.Parent)
	}
	e.Finish()
	return e.Records
}

// AppendRevival adds one write of an undo to b, as the binary form of POST /history/revive has it.
func AppendRevival(b []byte, r *change.Revival) []byte {
	b = appendACL(fields.AppendString(append(b, byte(r.Action), byte(r.Kind)), r.Path), r.ACL)
	for _, n := range [...]int64{r.TTLMs, int64(r.Version), int64(r.Aversion), r.Ctime, int64(r.Sequence), r.Guard} {
		b = binary.AppendVarint(b, n)
	}
	return fields.AppendData(b, r.Data)
}

// Encoder appends records piece by piece, so that a tree can encode each image while it has it at hand. A copy of an
// Encoder is a savepoint: assigning it back discards what was added since.
type Encoder struct {
	Records []byte

	// Detach reports whether data becomes one of Values, and so must never change. nil: none does.
	Detach     func(data []byte) bool
	Values     []Value
	ValueBytes int

	record       int // offset of the last record
	firstValue   int // of the last record
	zxid, timeMs int64

	// of the last change
	op          change.Op
	body, after int    // offsets
	afterValues int    // the length of Values at the offset after
	data        []byte // before it
}

// Begin starts the record of t, without its changes.
func (e *Encoder) Begin(t *change.Transaction) {
	e.record, e.zxid, e.timeMs = len(e.Records), t.Zxid, t.TimeMs
	e.firstValue = len(e.Values)
	b := append(e.Records, 0, 0, 0, 0)
	b = binary.LittleEndian.AppendUint64(b, uint64(t.Zxid))
	b = binary.LittleEndian.AppendUint64(b, uint64(t.TimeMs))
	b = append(b, byte(t.Cause), fields.Flag[byte](t.Author.Withheld, flagWithheld))
	b = binary.LittleEndian.AppendUint64(b, uint64(t.Author.Session))
	b = fields.AppendString(b, t.Author.Address)
	b = binary.AppendUvarint(b, uint64(len(t.Author.Users)))
	for _, user := range t.Author.Users {
		b = fields.AppendString(b, user)
	}
	e.Records = b
}

// Zxid is that of the last record.
func (e *Encoder) Zxid() int64 { return e.zxid }

// Before starts a change. A create has no node before it. The node's data must not change until the last call of After.
func (e *Encoder) Before(op change.Op, path string, n *change.Node) {
	b := fields.AppendString(append(e.Records, byte(op)), path)
	e.op, e.body, e.data = op, len(b), nil
	b = append(b, 0, 0, 0, 0)
	if op != change.OpCreate {
		if b = e.appendNode(b, n, false); !n.Withheld {
			e.data = n.Data
		}
	}
	e.Records, e.after, e.afterValues = b, len(b), len(e.Values)
}

// After completes a change; a second call replaces the first. A delete has no node, and only it and a create have a parent.
func (e *Encoder) After(n *change.Node, parent *change.Parent) {
	b := e.Records[:e.after]
	if len(e.Values) > e.afterValues {
		e.Values, e.ValueBytes = e.Values[:e.afterValues], e.ValueBytes-len(e.Values[e.afterValues].Data)
	}
	if e.op != change.OpDelete {
		b = e.appendNode(b, n, len(e.data) > 0 && string(e.data) == string(n.Data))
	}
	if e.op == change.OpCreate || e.op == change.OpDelete {
		b = e.appendCounters(e.appendCounters(b, parent.Before), parent.After)
		open := isOpen(parent.ACL)
		if b = append(b, fields.Flag[byte](open, flagOpenACL)); !open {
			b = appendACL(b, parent.ACL)
		}
	}
	setLength(b[e.body:])
	e.Records = b
}

// Finish completes the last record. It may be called again after more changes were added.
func (e *Encoder) Finish() {
	setLength(e.Records[e.record:])
	e.data = nil
}

func setLength(b []byte) { binary.LittleEndian.PutUint32(b, uint32(len(b)-lengthBytes)) }

func (e *Encoder) appendNode(b []byte, n *change.Node, sameData bool) []byte {
	if n.Withheld {
		return append(b, flagWithheld)
	}
	open, s := isOpen(n.ACL), &n.Stat
	detached := !sameData && e.Detach != nil && e.Detach(n.Data)
	flags := fields.Flag[byte](n.Excluded, flagExcluded) | fields.Flag[byte](n.ACLMasked, flagACLMasked)
	flags |= fields.Flag[byte](sameData, flagSameData) | fields.Flag[byte](open, flagOpenACL)
	b = append(b, flags|fields.Flag[byte](detached, flagDetached), byte(n.Kind))
	b = appendVarints(b, e.zxid-s.Czxid, e.zxid-s.Mzxid, e.timeMs-s.Ctime, e.timeMs-s.Mtime, int64(s.Version), int64(s.Aversion),
		int64(n.Sequence), int64(s.NumChildren), e.zxid-s.Pzxid)
	switch n.Kind {
	case change.Ephemeral:
		b = binary.LittleEndian.AppendUint64(b, uint64(s.EphemeralOwner))
	case change.TTL:
		b = binary.AppendVarint(b, n.TTLMs)
	}
	if !open {
		b = appendACL(b, n.ACL)
	}
	switch {
	case sameData:
		return b
	case n.Excluded:
		return binary.AppendUvarint(b, uint64(s.DataLength))
	case detached:
		e.Values, e.ValueBytes = append(e.Values, Value{e.zxid, n.Data}), e.ValueBytes+len(n.Data)
		return binary.AppendUvarint(b, uint64(len(e.Values)-1-e.firstValue))
	}
	return fields.AppendData(b, n.Data)
}

func (e *Encoder) appendCounters(b []byte, c change.Counters) []byte {
	return appendVarints(b, int64(c.Sequence), int64(c.NumChildren), e.zxid-c.Pzxid)
}

// appendVarints is binary.AppendVarint for each value. It does not branch on the length of small ones, which is hard to
// predict.
func appendVarints(b []byte, values ...int64) []byte {
	at := len(b)
	b = slices.Grow(b, len(values)*binary.MaxVarintLen64)
	b = b[:cap(b)]
	for _, v := range values {
		u := uint64(v<<1) ^ uint64(v>>63)
		if u >= 1<<28 {
			at += binary.PutUvarint(b[at:], u)
			continue
		}
		more := (bits.Len64(u|1) - 1) * 37 >> 8 // divided by 7
		groups := u&0x7f | u<<1&0x7f00 | u<<2&0x7f0000 | u<<3&0x7f000000
		binary.LittleEndian.PutUint32(b[at:], uint32(groups|0x808080&(1<<(8*more&63)-1)))
		at += more + 1
	}
	return b[:at]
}

func appendACL(b []byte, acl []zk.ACL) []byte {
	return AppendACLEntries(binary.AppendUvarint(b, uint64(len(acl))), acl)
}

// AppendACLEntries adds the entries of a list, without their number.
func AppendACLEntries(b []byte, acl []zk.ACL) []byte {
	for i := range acl {
		b = binary.AppendVarint(b, int64(acl[i].Perms))
		b = fields.AppendString(fields.AppendString(b, acl[i].ID.Scheme), acl[i].ID.ID)
	}
	return b
}

func isOpen(acl []zk.ACL) bool {
	return len(acl) == 1 && acl[0].Perms == zk.PermAll && acl[0].ID.Scheme == "world" && acl[0].ID.ID == "anyone"
}
