package tree

import (
	"encoding/binary"
	"errors"
	"slices"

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
		b = appendString(b, c.Source)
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
		b = append(appendString(binary.AppendUvarint(b, c.Term), c.Source), c.Via)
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

func (c *Command) decodeFollow(d *decoder) {
	switch c.Kind {
	case KindFollow:
		c.Term = d.uvarint()
		c.Stage = uint64(d.int64())
		c.Offset = d.uvarint()
		c.Epoch = int64(d.uvarint())
		c.Sum = uint64(d.int64())
		c.Source = d.string()
	case KindImport:
		c.Txn = &Txn{}
		c.Txn.decode(c, d)
	case KindAnswer:
		c.Term = d.uvarint()
		c.Offset = d.uvarint()
		c.Code = zk.Code(d.varint32())
	case KindLead, KindStandby:
		c.Term = d.uvarint()
		c.Epoch = int64(d.uvarint())
	case KindReturn:
		c.Term, c.Source, c.Via = d.uvarint(), d.string(), d.byte()
	case KindThrough:
		c.Via, c.Cxid = d.byte(), d.varint32()
		c.Data = d.take(len(d.b))
	case KindJoin:
		c.Term, c.Offset = d.uvarint(), d.uvarint()
	case KindPropose:
		c.Offset = d.uvarint()
		c.Data = d.take(len(d.b))
	case KindElect:
		c.Offset = d.uvarint()
	case KindPromise:
		c.Via = d.byte()
	}
	if c.Epoch < 0 || c.Epoch > maxEpoch {
		d.fail("epoch out of range")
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
		b = appendString(b, path)
	}
	return b
}

func (o *TxnOp) append(b []byte) []byte {
	b = binary.AppendVarint(b, int64(o.Type))
	b = appendString(b, o.Path)
	b = appendData(b, o.Data)
	b = appendACL(b, o.ACL)
	flags := byte(0)
	if o.Ephemeral {
		flags = 1
	}
	b = binary.AppendVarint(append(b, flags), o.TTL)
	b = binary.AppendVarint(b, int64(o.ParentCversion))
	return binary.AppendVarint(b, int64(o.Version))
}

// minTxnOp is the least that a change takes.
const minTxnOp = 8

func (x *Txn) decode(c *Command, d *decoder) {
	x.Session = d.int64()
	x.Cxid = d.varint32()
	x.Zxid = int64(d.uvarint())
	x.TimeMs = d.varint()
	x.Type = zk.OpCode(d.varint32())
	x.Err = zk.Code(d.varint32())
	x.Timeout = d.varint32()
	if x.HasDigest = d.byte() != 0; x.HasDigest {
		x.Digest = uint64(d.int64())
	}
	x.Ops = make([]TxnOp, d.count(MaxOps, minTxnOp))
	for i := range x.Ops {
		o := &x.Ops[i]
		o.Type = zk.OpCode(d.varint32())
		o.Path, o.Data, o.ACL = d.string(), d.data(), c.decodeACL(d)
		o.Ephemeral = d.byte() != 0
		o.TTL, o.ParentCversion, o.Version = d.varint(), d.varint32(), d.varint32()
	}
	if n := d.uvarint(); n > 0 {
		if n-1 > uint64(len(d.b)) {
			d.fail("bad count")
			return
		}
		x.Closed = make([]string, n-1)
		for i := range x.Closed {
			x.Closed[i] = d.string()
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
	flags := byte(0)
	if f != nil {
		flags |= hasFollowing
		for flag, is := range map[byte]bool{isReturned: f.returned, isJoining: f.joining, isElected: f.elected} { // in any order
			if is {
				flags |= flag
			}
		}
	}
	if s != nil {
		flags |= hasStandby
	}
	e.w.Write(binary.LittleEndian.AppendUint64(append(e.b[:0], flags), e.v.sum.foreign))
	if f != nil {
		e.following(f)
	}
	if s != nil {
		for _, text := range []string{s.source, s.config} {
			b := binary.LittleEndian.AppendUint32(e.b[:0], uint32(len(text)))
			e.w.Write(append(b, text...))
		}
	}
}

func (e *encoder) following(f *following) {
	b := append(binary.LittleEndian.AppendUint32(e.b[:0], f.link), f.heir)
	for _, v := range []uint64{f.term, uint64(f.epoch), uint64(f.wrong), f.next, uint64(f.handed)} {
		b = binary.LittleEndian.AppendUint64(b, v)
	}
	b = binary.LittleEndian.AppendUint32(b, uint32(len(f.source)))
	b = append(b, f.source...)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(f.asks)))
	e.w.Write(b)
	for _, a := range f.asks {
		b := binary.LittleEndian.AppendUint64(e.b[:0], a.n)
		b = binary.LittleEndian.AppendUint64(b, a.origin)
		b = binary.LittleEndian.AppendUint32(b, uint32(len(a.command)))
		e.w.Write(b)
		e.w.Write(a.command)
	}
	b = binary.LittleEndian.AppendUint32(e.b[:0], uint32(len(f.proposed)))
	for i := range f.proposed {
		b = binary.LittleEndian.AppendUint32(b, uint32(len(f.proposed[i].command)))
		b = append(b, f.proposed[i].command...)
	}
	b = binary.LittleEndian.AppendUint32(b, uint32(len(f.promised)))
	e.w.Write(append(b, f.promised...))
}

// foreign reads it.
func (d *loader) foreign() error {
	b, err := d.in.next(1 + 8)
	if err != nil {
		return err
	}
	flags := b[0]
	d.t.sum.foreign = binary.LittleEndian.Uint64(b[1:])
	if flags&hasFollowing != 0 {
		if err := d.following(); err != nil {
			return err
		}
		f := d.t.follows
		f.returned, f.joining, f.elected = flags&isReturned != 0, flags&isJoining != 0, flags&isElected != 0
	}
	if flags&hasStandby == 0 {
		return nil
	}
	source, err := d.in.string()
	if err != nil {
		return err
	}
	config, err := d.in.string()
	if err == nil {
		d.t.setStandby(&standby{source: source, config: config})
	}
	return err
}

func (d *loader) following() error {
	b, err := d.in.next(4 + 1 + 5*8)
	if err != nil {
		return err
	}
	word := func(i int) uint64 { return binary.LittleEndian.Uint64(b[5+8*i:]) }
	f := &following{link: binary.LittleEndian.Uint32(b), heir: b[4], term: word(0), epoch: int64(word(1)), wrong: int64(word(2)), next: word(3), handed: int64(word(4))}
	if f.source, err = d.in.string(); err != nil {
		return err
	}
	n, err := d.in.uint32()
	if err != nil || f.epoch < 0 || f.epoch > maxEpoch || n > maxAsks {
		return d.in.or(err, "%d writes that wait for a ZooKeeper of epoch %d", n, f.epoch)
	}
	for last := uint64(0); n > 0; n-- {
		a, err := d.ask()
		if err != nil {
			return err
		}
		if a.n <= last || a.n >= f.next {
			return d.in.corrupt("write %d that waits for a ZooKeeper, after %d and before %d", a.n, last, f.next)
		}
		last = a.n
		f.asks = append(f.asks, a)
		d.t.sum.digest += a.digest()
	}
	d.t.follows = f
	return d.joined(f)
}

// joined reads what there is of a change of members.
func (d *loader) joined(f *following) error {
	n, err := d.in.uint32()
	if err != nil || n > maxProposed {
		return d.in.or(err, "%d transactions that ZooKeeper may have committed", n)
	}
	for ; n > 0; n-- {
		size, err := d.in.uint32()
		if err != nil || size > MaxPiecesBytes {
			return d.in.or(err, "a transaction of %d bytes", size)
		}
		command, err := d.in.large(nil, int(size))
		if err != nil {
			return err
		}
		p, err := newPropose(command, f.source)
		if err != nil {
			return d.in.corrupt("a transaction that ZooKeeper may have committed: %v", err)
		}
		f.proposed = append(f.proposed, p)
	}
	n, err = d.in.uint32()
	if err != nil || n > maxPromises {
		return d.in.or(err, "%d promises", n)
	}
	f.promised, err = d.in.large(nil, int(n))
	return err
}

func (d *loader) ask() (*ask, error) {
	b, err := d.in.next(8 + 8 + 4)
	if err != nil {
		return nil, err
	}
	a := &ask{n: binary.LittleEndian.Uint64(b), origin: binary.LittleEndian.Uint64(b[8:])}
	size := binary.LittleEndian.Uint32(b[16:])
	if size > MaxPiecesBytes {
		return nil, d.in.corrupt("a write of %d bytes that waits for a ZooKeeper", size)
	}
	if a.command, err = d.in.large(nil, int(size)); err != nil {
		return nil, err
	}
	a.command = slices.Clip(a.command)
	var c Command
	if err := c.Decode(a.command); errors.Is(err, ErrMalformed) {
		return nil, d.in.corrupt("a write that waits for a ZooKeeper: %v", err)
	}
	a.session, a.kind = c.Session, c.Kind
	return a, nil
}

// maxEpoch is the last epoch that a zxid has room for.
const maxEpoch = 1<<31 - 1
