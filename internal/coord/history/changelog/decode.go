package changelog

import (
	"bytes"
	"encoding/binary"
	"math"

	"gopherwood/history/change"
	"gopherwood/zk"
)

// decoder reads fields from b. After the first error everything it returns is zero.
type decoder struct {
	b            []byte
	bad          bool
	zxid, timeMs int64 // of the record, to which others are relative
}

func (d *decoder) fail() { d.b, d.bad = nil, true }

func (d *decoder) err() error {
	if d.bad {
		return ErrMalformed
	}
	return nil
}

// change splits off the next change.
func (d *decoder) change() (op change.Op, path, body []byte) {
	op, path = change.Op(d.byte()), d.bytes()
	if length := d.take(lengthBytes); !d.bad {
		body = d.take(uint64(binary.LittleEndian.Uint32(length)))
	}
	if op < change.OpCreate || op > change.OpSetSequence || len(path) == 0 || path[0] != '/' {
		d.fail()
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
		c.Parent = &change.Parent{Before: d.counters(), After: d.counters(), ACL: d.acl(d.byte())}
	}
	return c
}

func (d *decoder) node(before *change.Node) *change.Node {
	flags := d.byte()
	if flags&flagWithheld != 0 {
		return &change.Node{Withheld: true}
	}
	n := &change.Node{Kind: change.Kind(d.byte()), Excluded: flags&flagExcluded != 0, ACLMasked: flags&flagACLMasked != 0}
	s := &n.Stat
	s.Czxid, s.Mzxid = d.zxid-d.varint(), d.zxid-d.varint()
	s.Ctime, s.Mtime = d.timeMs-d.varint(), d.timeMs-d.varint()
	s.Version, s.Aversion = d.varint32(), d.varint32()
	n.SetCounters(d.counters())
	switch n.Kind {
	case change.Persistent, change.Container:
	case change.Ephemeral:
		if owner := d.take(8); !d.bad {
			s.EphemeralOwner = int64(binary.LittleEndian.Uint64(owner))
		}
	case change.TTL:
		n.TTLMs = d.varint()
	default:
		d.fail()
	}
	n.ACL = d.acl(flags)
	d.data(n, flags, before)
	return n
}

func (d *decoder) data(n *change.Node, flags byte, before *change.Node) {
	switch {
	case flags&flagSameData != 0 && before == nil:
		d.fail()
	case flags&flagSameData != 0:
		n.Data = before.Data
	case n.Excluded:
		n.Stat.DataLength = int32(min(d.uvarint(), math.MaxInt32))
		return
	default:
		if length := d.uvarint(); length > 0 {
			n.Data = bytes.Clone(d.take(length - 1))
		}
	}
	n.Stat.DataLength = int32(len(n.Data))
}

func (d *decoder) counters() change.Counters {
	return change.Counters{Sequence: d.varint32(), NumChildren: d.varint32(), Pzxid: d.zxid - d.varint()}
}

func (d *decoder) acl(flags byte) (acl []zk.ACL) {
	if flags&flagOpenACL != 0 {
		return zk.OpenACL()
	}
	for n := d.count(3); n > 0; n-- {
		acl = append(acl, zk.ACL{Perms: zk.Perms(d.varint32()), ID: zk.ID{Scheme: string(d.bytes()), ID: string(d.bytes())}})
	}
	return acl
}

// count reads the number of elements that follow, each of at least the given size.
func (d *decoder) count(elementBytes int) int {
	n := d.uvarint()
	if n > uint64(len(d.b)/elementBytes) {
		d.fail()
		return 0
	}
	return int(n)
}

func (d *decoder) take(n uint64) []byte {
	if n > uint64(len(d.b)) {
		d.fail()
		return nil
	}
	b := d.b[:n:n]
	d.b = d.b[n:]
	return b
}

func (d *decoder) bytes() []byte { return d.take(d.uvarint()) }

func (d *decoder) byte() byte {
	if b := d.take(1); len(b) == 1 {
		return b[0]
	}
	return 0
}

func (d *decoder) uvarint() uint64 {
	if b := d.b; len(b) > 0 && b[0] < 0x80 {
		d.b = b[1:]
		return uint64(b[0])
	}
	v, n := binary.Uvarint(d.b)
	if n <= 0 {
		d.fail()
		return 0
	}
	d.b = d.b[n:]
	return v
}

func (d *decoder) varint() int64 {
	u := d.uvarint()
	return int64(u>>1) ^ -int64(u&1)
}

func (d *decoder) varint32() int32 {
	v := d.varint()
	if v != int64(int32(v)) {
		d.fail()
	}
	return int32(v)
}
