package changelog

import (
	"bytes"
	"encoding/binary"
	"math"
	"strings"

	"gopherwood/history/change"
	"gopherwood/internal/platform/fields"
	"gopherwood/zk"
)

// decoder reads the parts of a record.
type decoder struct {
	fields.Decoder
	zxid, timeMs int64 // of the record, to which others are relative
	values       Values
}

func newDecoder(b []byte) decoder { return decoder{Decoder: fields.Decoder{Rest: b}} }

// string reads a string that does not alias the record.
func (d *decoder) string() string { return strings.Clone(d.Text()) }

func (d *decoder) err() error {
	if d.Failed() {
		return ErrMalformed
	}
	return nil
}

// change splits off the next change.
func (d *decoder) change() (op change.Op, path string, body []byte) {
	op, path = change.Op(d.Byte()), d.Text()
	if length := d.Take(lengthBytes); !d.Failed() {
		body = d.Take(uint64(binary.LittleEndian.Uint32(length)))
	}
	if op < change.OpCreate || op > change.OpSetSequence || len(path) == 0 || path[0] != '/' {
		d.Fail("bad change")
	}
	return op, path, body
}

func (d *decoder) body(op change.Op, path string) change.Change {
	c := change.Change{Op: op, Path: path}
	if op != change.OpCreate {
		c.Before = d.node(nil)
	}
	if op != change.OpDelete {
		c.After = d.node(c.Before)
	}
	if op == change.OpCreate || op == change.OpDelete {
		c.Parent = &change.Parent{Before: d.counters(), After: d.counters(), ACL: d.acl(d.Byte())}
	}
	return c
}

func (d *decoder) node(before *change.Node) *change.Node {
	flags := d.Byte()
	if flags&flagWithheld != 0 {
		return &change.Node{Withheld: true}
	}
	n := &change.Node{Kind: change.Kind(d.Byte())}
	n.Excluded, n.ACLMasked = flags&flagExcluded != 0, flags&flagACLMasked != 0
	s := &n.Stat
	s.Czxid, s.Mzxid = d.zxid-d.Varint(), d.zxid-d.Varint()
	s.Ctime, s.Mtime = d.timeMs-d.Varint(), d.timeMs-d.Varint()
	s.Version, s.Aversion = d.Varint32(), d.Varint32()
	n.SetCounters(d.counters())
	switch n.Kind {
	case change.Persistent, change.Container:
	case change.Ephemeral:
		s.EphemeralOwner = d.Int64()
	case change.TTL:
		n.TTLMs = d.Varint()
	default:
		d.Fail("unknown kind")
	}
	n.ACL = d.acl(flags)
	d.data(n, flags, before)
	return n
}

func (d *decoder) data(n *change.Node, flags byte, before *change.Node) {
	switch {
	case flags&flagSameData != 0 && before == nil:
		d.Fail("no data to repeat")
	case flags&flagSameData != 0:
		n.Data = before.Data
	case n.Excluded:
		n.Stat.DataLength = int32(min(d.Uvarint(), math.MaxInt32))
		return
	case flags&flagDetached != 0:
		n.Data = d.value()
	default:
		n.Data = bytes.Clone(d.Data())
	}
	n.Stat.DataLength = int32(len(n.Data))
}

func (d *decoder) value() (data []byte) {
	found := false
	if number := d.Uvarint(); d.values != nil && !d.Failed() {
		data, found = d.values(number)
	}
	if !found {
		d.Fail("missing value")
	}
	return data
}

func (d *decoder) counters() change.Counters {
	return change.Counters{Sequence: d.Varint32(), NumChildren: d.Varint32(), Pzxid: d.zxid - d.Varint()}
}

func (d *decoder) acl(flags byte) (acl []zk.ACL) {
	if flags&flagOpenACL != 0 {
		return zk.OpenACL()
	}
	for n := d.Count(math.MaxInt, 3); n > 0; n-- {
		perms := zk.Perms(d.Varint32())
		acl = append(acl, zk.ACL{Perms: perms, ID: zk.ID{Scheme: d.string(), ID: d.string()}})
	}
	return acl
}

// NextRevival splits the first revival off b. The result does not alias b.
func NextRevival(b []byte) (r change.Revival, rest []byte, err error) {
	d := newDecoder(b)
	r = change.Revival{
		Action: change.Action(d.Byte()), Kind: change.Kind(d.Byte()), Path: d.string(), ACL: d.acl(0),
		TTLMs: d.Varint(), Version: d.Varint32(), Aversion: d.Varint32(), Ctime: d.Varint(),
		Sequence: d.Varint32(), Guard: d.Varint(),
	}
	r.Data = bytes.Clone(d.Data())
	return r, d.Rest, d.err()
}
