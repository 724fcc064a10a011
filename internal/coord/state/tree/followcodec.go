package tree

import (
	"encoding/binary"

	"gopherwood/internal/platform/fields"
	"gopherwood/zk"
)

// The bytes of what follow.go is about, in commands (docs/format/command.md) and in snapshots (docs/format/tree-snapshot.md).

func (c *Command) appendFollow(b []byte) []byte {
	switch c.Kind {
	case KindFollow:
		b = binary.AppendUvarint(b, c.Term)
		b = binary.LittleEndian.AppendUint64(b, c.Stage)
		b = binary.AppendUvarint(b, c.Offset)
		b = binary.AppendUvarint(b, uint64(c.Epoch))
		b = binary.LittleEndian.AppendUint64(b, c.Sum)
		b = fields.AppendString(b, c.Source)
	case KindImport:
		b = c.Txn.append(b)
	case KindAnswer:
		b = binary.AppendUvarint(b, c.Term)
		b = binary.AppendUvarint(b, c.Offset)
		b = binary.AppendVarint(b, int64(c.Code))
	case KindLead, KindStandby:
		b = binary.AppendUvarint(b, c.Term)
		b = binary.AppendUvarint(b, uint64(c.Epoch))
	case KindReturn:
		b = append(fields.AppendString(binary.AppendUvarint(b, c.Term), c.Source), c.Via)
	case KindThrough:
		b = binary.AppendVarint(append(b, c.Via), int64(c.Cxid))
		b = append(b, c.Data...)
	case KindJoin:
		b = binary.AppendUvarint(binary.AppendUvarint(b, c.Term), c.Offset)
	case KindPropose:
		b = append(binary.AppendUvarint(b, c.Offset), c.Data...)
	case KindElect:
		b = binary.AppendUvarint(b, c.Offset)
	case KindPromise:
		b = append(b, c.Via)
	}
	return b
}

func (c *Command) decodeFollow(d *fields.Decoder) {
	switch c.Kind {
	case KindFollow:
		c.Term = d.Uvarint()
		c.Stage = uint64(d.Int64())
		c.Offset = d.Uvarint()
		c.Epoch = int64(d.Uvarint())
		c.Sum = uint64(d.Int64())
		c.Source = d.Text()
	case KindImport:
		c.Txn = &Txn{}
		c.Txn.decode(c, d)
	case KindAnswer:
		c.Term = d.Uvarint()
		c.Offset = d.Uvarint()
		c.Code = zk.Code(d.Varint32())
	case KindLead, KindStandby:
		c.Term = d.Uvarint()
		c.Epoch = int64(d.Uvarint())
	case KindReturn:
		c.Term, c.Source, c.Via = d.Uvarint(), d.Text(), d.Byte()
	case KindThrough:
		c.Via, c.Cxid = d.Byte(), d.Varint32()
		c.Data = d.TakeRest()
	case KindJoin:
		c.Term, c.Offset = d.Uvarint(), d.Uvarint()
	case KindPropose:
		c.Offset = d.Uvarint()
		c.Data = d.TakeRest()
	case KindElect:
		c.Offset = d.Uvarint()
	case KindPromise:
		c.Via = d.Byte()
	default:
		d.Fail("unknown kind")
	}
	if c.Epoch < 0 || c.Epoch > maxEpoch {
		d.Fail("epoch out of range")
	}
}

// append adds a transaction. What each type has behind the fixed part follows from ops, timeout and closed.
func (x *Txn) append(b []byte) []byte {
	b = binary.LittleEndian.AppendUint64(b, uint64(x.Session))
	b = binary.AppendVarint(b, int64(x.Cxid))
	b = binary.AppendUvarint(b, uint64(x.Zxid))
	b = binary.AppendVarint(b, x.TimeMs)
	b = binary.AppendVarint(b, int64(x.Type))
	b = binary.AppendVarint(b, int64(x.Err))
	b = binary.AppendVarint(b, int64(x.Timeout))
	if x.HasDigest {
		b = binary.LittleEndian.AppendUint64(append(b, 1), x.Digest)
	} else {
		b = append(b, 0)
	}
	b = binary.AppendUvarint(b, uint64(len(x.Ops)))
	for i := range x.Ops {
		b = x.Ops[i].append(b)
	}
	if x.Closed == nil {
		return append(b, 0)
	}
	b = binary.AppendUvarint(b, uint64(len(x.Closed))+1)
	for _, path := range x.Closed {
		b = fields.AppendString(b, path)
	}
	return b
}

func (o *TxnOp) append(b []byte) []byte {
	b = binary.AppendVarint(b, int64(o.Type))
	b = fields.AppendString(b, o.Path)
	b = fields.AppendData(b, o.Data)
	b = appendACL(b, o.ACL)
	b = binary.AppendVarint(append(b, fields.Flag[byte](o.Ephemeral, 1)), o.TTL)
	b = binary.AppendVarint(b, int64(o.ParentCversion))
	return binary.AppendVarint(b, int64(o.Version))
}

// minTxnOp is the least that a change takes.
const minTxnOp = 8

func (x *Txn) decode(c *Command, d *fields.Decoder) {
	x.Session = d.Int64()
	x.Cxid = d.Varint32()
	x.Zxid = int64(d.Uvarint())
	x.TimeMs = d.Varint()
	x.Type = zk.OpCode(d.Varint32())
	x.Err = zk.Code(d.Varint32())
	x.Timeout = d.Varint32()
	if x.HasDigest = d.Byte() != 0; x.HasDigest {
		x.Digest = uint64(d.Int64())
	}
	x.Ops = make([]TxnOp, d.Count(MaxOps, minTxnOp))
	for i := range x.Ops {
		o := &x.Ops[i]
		o.Type = zk.OpCode(d.Varint32())
		o.Path, o.Data, o.ACL = d.Text(), d.Data(), c.decodeACL(d)
		o.Ephemeral = d.Byte() != 0
		o.TTL, o.ParentCversion, o.Version = d.Varint(), d.Varint32(), d.Varint32()
	}
	if n := d.Uvarint(); n > 0 {
		if n-1 > uint64(len(d.Rest)) {
			d.Fail("bad count")
			return
		}
		x.Closed = make([]string, n-1)
		for i := range x.Closed {
			x.Closed[i] = d.Text()
		}
	}
}

// What a snapshot of version 4 has of ZooKeeper.
const (
	hasFollowing = 1 << iota
	isReturned
	hasStandby
	isJoining
	isElected
)

// foreign writes what only a snapshot of version 4 has.
func (e *encoder) foreign(f *following, s *standby) {
	flags := fields.Flag[byte](s != nil, hasStandby)
	if f != nil {
		flags |= hasFollowing | fields.Flag[byte](f.returned, isReturned)
		flags |= fields.Flag[byte](f.joining, isJoining) | fields.Flag[byte](f.elected, isElected)
	}
	e.put(flags, e.t.sum.foreign)
	if f != nil {
		e.following(f)
	}
	if s != nil {
		e.sized([]byte(s.source))
		e.sized([]byte(s.config))
	}
}

func (e *encoder) following(f *following) {
	e.put(f.link, f.heir, f.term, f.epoch, f.wrong, f.next, f.handed)
	e.sized([]byte(f.source))
	e.put(uint32(len(f.asks)))
	for _, a := range f.asks {
		e.put(a.N, a.origin)
		e.sized(a.Command)
	}
	e.put(uint32(len(f.proposed)))
	for _, p := range f.proposed {
		e.sized(p.command)
	}
	e.sized(f.promised)
}

// foreign reads it.
func (d *loader) foreign() error {
	flags := d.in.byte()
	d.t.sum.foreign = d.in.uint64()
	if flags&hasFollowing != 0 {
		if err := d.following(); err != nil {
			return err
		}
		f := d.t.follows
		f.returned, f.joining, f.elected = flags&isReturned != 0, flags&isJoining != 0, flags&isElected != 0
	}
	if flags&hasStandby != 0 {
		d.t.setStandby(&standby{source: d.in.string(), config: d.in.string()})
	}
	return d.in.err
}

func (d *loader) following() error {
	f := &following{
		link: d.in.uint32(), heir: d.in.byte(), term: d.in.uint64(), epoch: d.in.int64(), wrong: d.in.int64(),
		next: d.in.uint64(), handed: d.in.int64(), source: d.in.string(),
	}
	n := d.in.uint32()
	if f.epoch < 0 || f.epoch > maxEpoch || n > maxAsks {
		return d.in.corrupt("%d writes that wait for a ZooKeeper of epoch %d", n, f.epoch)
	}
	for last := uint64(0); n > 0; n-- {
		a, err := d.ask()
		if err != nil {
			return err
		}
		if a.N <= last || a.N >= f.next {
			return d.in.corrupt("write %d that waits for a ZooKeeper, after %d and before %d", a.N, last, f.next)
		}
		last = a.N
		f.asks = append(f.asks, a)
	}
	d.t.follows = f
	return d.joined(f)
}

// joined reads what there is of a change of members.
func (d *loader) joined(f *following) error {
	n := d.in.uint32()
	if n > maxProposed {
		return d.in.corrupt("%d transactions that ZooKeeper may have committed", n)
	}
	for range n {
		p, err := newPropose(d.in.sized("a transaction", MaxPiecesBytes), f.source)
		if err != nil {
			return d.in.corrupt("a transaction that ZooKeeper may have committed: %v", err)
		}
		f.proposed = append(f.proposed, p)
	}
	f.promised = d.in.sized("a list of promises", maxPromises)
	return d.in.err
}

func (d *loader) ask() (*Ask, error) {
	a := &Ask{N: d.in.uint64(), origin: d.in.uint64()}
	a.Command = d.in.sized("a write that waits for a ZooKeeper", MaxPiecesBytes)
	var c Command
	if err := c.Decode(a.Command); err != nil {
		return nil, d.in.corrupt("a write that waits for a ZooKeeper: %v", err)
	}
	a.Session, a.Kind = c.Session, c.Kind
	return a, d.in.err
}

// maxEpoch is the last epoch that a zxid has room for.
const maxEpoch = 1<<31 - 1
