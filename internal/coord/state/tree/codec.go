package tree

import (
	"encoding/binary"
	"errors"
	"fmt"

	"gopherwood/internal/coord/history/changelog"
	"gopherwood/internal/platform/fields"
	"gopherwood/zk"
)

// codecVersion is the first byte of every command.
const codecVersion = 1

// enforceQuota is added to the kind of a write or multi that is bound by hard limits. A program that does not know it refuses the command.
const enforceQuota = 1 << 7

// localSession is added to the kind of a write, multi or piece of a local session.
const localSession = 1 << 6

// keeperOffset is what the byte of an operation leaves out of the codes of Keeper's operations.
const keeperOffset = 1 << 8

// ErrMalformed is wrapped by every error of Command.Decode.
var ErrMalformed = errors.New("malformed command")

// openACL is what most clients send, and so one byte of a command. Read only.
var openACL = zk.OpenACL()

// Append adds the command's bytes to b. It does not check the command, but what is beyond MaxOps, MaxIdentities or MaxEnded, has
// another Kind, or has another Code in an Op than those listed there, does not decode: keep it out of the log.
func (c *Command) Append(b []byte) []byte {
	kind := byte(c.Kind)
	if c.EnforceQuota && c.mayEnforceQuota() {
		kind |= enforceQuota
	}
	if c.Local && c.mayBeLocal() {
		kind |= localSession
	}
	b = append(b, codecVersion, kind)
	switch c.Kind {
	case KindWrite, KindMulti:
		b = binary.LittleEndian.AppendUint64(b, uint64(c.Session))
		b = c.appendOps(c.appendAuth(b))
	case KindRevive:
		b = appendRevivals(c.appendAuth(b), c.Revivals)
	case KindCreateSession, KindAttachSession:
		b = binary.LittleEndian.AppendUint64(b, uint64(c.Session))
		b = binary.AppendVarint(b, int64(c.Timeout))
		b = append(b, c.Passwd[:]...)
	case KindCloseSession, KindSync:
		b = binary.LittleEndian.AppendUint64(b, uint64(c.Session))
	case KindExpire:
		b = binary.AppendUvarint(b, c.Term)
		b = binary.AppendUvarint(b, uint64(len(c.Sessions)))
		for _, id := range c.Sessions {
			b = binary.LittleEndian.AppendUint64(b, uint64(id))
		}
	case KindReap:
		b = binary.AppendUvarint(b, c.Term)
		b = c.appendOps(b)
	case KindConfig:
		b = c.appendOps(b)
	case KindStage, KindRestore, KindUnstage, KindImportStaged:
		b = binary.LittleEndian.AppendUint64(b, c.Stage)
		if c.Kind != KindUnstage {
			b = binary.AppendUvarint(b, c.Offset)
		}
		b = append(b, c.Data...)
	case KindLevel:
		b = binary.AppendUvarint(b, uint64(c.Level))
	case KindPiece:
		b = binary.LittleEndian.AppendUint64(b, uint64(c.Session))
		b = binary.AppendUvarint(b, c.Size)
		b = binary.AppendUvarint(b, c.Offset)
		b = append(b, c.Data...)
	default:
		b = c.appendFollow(b)
	}
	return b
}

// mayBeLocal says whether the kind is one that Local is about.
func (c *Command) mayBeLocal() bool {
	return c.Kind == KindWrite || c.Kind == KindMulti || c.Kind == KindPiece
}

// mayEnforceQuota says whether the kind is one that EnforceQuota is about.
func (c *Command) mayEnforceQuota() bool {
	return c.Kind == KindWrite || c.Kind == KindMulti || c.Kind == KindRevive
}

func (c *Command) appendAuth(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(c.Auth)))
	for i := range c.Auth {
		b = fields.AppendString(fields.AppendString(b, c.Auth[i].Scheme), c.Auth[i].ID)
	}
	return b
}

func (c *Command) appendOps(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(c.Ops)))
	for i := range c.Ops {
		b = c.Ops[i].append(b)
	}
	return b
}

func (o *Op) append(b []byte) []byte {
	b = append(b, byte(o.Code))
	b = fields.AppendString(b, o.Path)
	switch EffectOf(o.Code) {
	case Creates:
		b = fields.AppendData(b, o.Data)
		b = appendACL(b, o.ACL)
		b = binary.AppendVarint(b, int64(o.Mode))
		if o.Code == zk.OpCreateTTL {
			b = binary.AppendVarint(b, o.TTL)
		}
	case Deletes, Checks:
		b = binary.AppendVarint(b, int64(o.Version))
	case SetsData:
		b = fields.AppendData(b, o.Data)
		b = binary.AppendVarint(b, int64(o.Version))
	case SetsACL:
		b = appendACL(b, o.ACL)
		b = binary.AppendVarint(b, int64(o.Version))
	}
	return b
}

// appendACL writes the open ACL as 0, any other list as its length plus one and its entries.
func appendACL(b []byte, acl []zk.ACL) []byte {
	if isOpen(acl) {
		return append(b, 0)
	}
	return changelog.AppendACLEntries(binary.AppendUvarint(b, uint64(len(acl))+1), acl)
}

// Decode reads a command from exactly the bytes b. The strings and the data of c alias b, and the slices that c had before are
// reused. The error says where b is wrong and wraps ErrMalformed; c is then of no use. Counts are believed only as far as bytes
// remain, so Decode never allocates more than a small multiple of len(b).
func (c *Command) Decode(b []byte) error {
	d := fields.Decoder{Rest: b}
	if v := d.Byte(); v != codecVersion && !d.Failed() {
		return fmt.Errorf("tree: %w: version %d, not %d", ErrMalformed, v, codecVersion)
	}
	kind := d.Byte()
	*c = Command{Kind: Kind(kind &^ (enforceQuota | localSession)), EnforceQuota: kind&enforceQuota != 0, Local: kind&localSession != 0, Auth: c.Auth[:0], Ops: c.Ops[:0], Sessions: c.Sessions[:0], acls: c.acls[:0]}
	if c.EnforceQuota && !c.mayEnforceQuota() || c.Local && !c.mayBeLocal() {
		d.Fail("unknown kind")
	}
	switch c.Kind {
	case KindWrite, KindMulti:
		c.Session = d.Int64()
		c.decodeAuth(&d)
		c.decodeOps(&d, MaxOps)
	case KindRevive:
		c.decodeAuth(&d)
		c.decodeRevivals(&d)
	case KindCreateSession, KindAttachSession:
		c.Session = d.Int64()
		c.Timeout = d.Varint32()
		copy(c.Passwd[:], d.Take(uint64(len(c.Passwd))))
	case KindCloseSession, KindSync:
		c.Session = d.Int64()
	case KindExpire:
		c.Term = d.Uvarint()
		for n := d.Count(MaxEnded, 8); n > 0; n-- {
			c.Sessions = append(c.Sessions, d.Int64())
		}
	case KindReap:
		c.Term = d.Uvarint()
		c.decodeOps(&d, MaxEnded)
	case KindConfig:
		c.decodeOps(&d, 1)
	case KindStage, KindRestore, KindUnstage, KindImportStaged:
		c.Stage = uint64(d.Int64())
		if c.Kind != KindUnstage {
			c.Offset = d.Uvarint()
		}
		if c.Kind == KindStage {
			c.Data = d.TakeRest()
		}
	case KindLevel:
		level := d.Uvarint()
		if level > MaxLevel && !d.Failed() {
			return fmt.Errorf("tree: %w: level %d, this version supports %d: %w", ErrMalformed, level, MaxLevel, ErrTooNew)
		}
		c.Level = int(level)
	case KindPiece:
		c.Session = d.Int64()
		c.Size = d.Uvarint()
		c.Offset = d.Uvarint()
		c.Data = d.TakeRest()
	default:
		c.decodeFollow(&d)
	}
	if len(d.Rest) > 0 {
		d.Fail("trailing bytes")
	}
	if d.Failed() {
		c.Ops, c.Auth, c.Sessions = c.Ops[:0], c.Auth[:0], c.Sessions[:0]
		return fmt.Errorf("tree: %w: %s, %d bytes from its end", ErrMalformed, d.Problem, d.Left)
	}
	return nil
}

func (c *Command) decodeAuth(d *fields.Decoder) {
	for n := d.Count(MaxIdentities, 2); n > 0; n-- {
		c.Auth = append(c.Auth, zk.ID{Scheme: d.Text(), ID: d.Text()})
	}
}

func (c *Command) decodeOps(d *fields.Decoder, limit int) {
	n := d.Count(limit, 2)
	if n != 1 && (c.Kind == KindWrite || c.Kind == KindConfig) {
		d.Fail("not one operation")
	}
	for ; n > 0 && !d.Failed(); n-- {
		c.Ops = append(c.Ops, Op{})
		c.decodeOp(d, &c.Ops[len(c.Ops)-1])
	}
}

func (c *Command) decodeOp(d *fields.Decoder, o *Op) {
	if o.Code = zk.OpCode(d.Byte()); isKeeperWrite(o.Code + keeperOffset) {
		o.Code += keeperOffset
	}
	o.Path = d.Text()
	switch EffectOf(o.Code) {
	case Creates:
		o.Data = d.Data()
		o.ACL = c.decodeACL(d)
		o.Mode = zk.CreateMode(d.Varint32())
		if o.Code == zk.OpCreateTTL {
			o.TTL = d.Varint()
		}
	case Deletes, Checks:
		o.Version = d.Varint32()
	case SetsData:
		o.Data = d.Data()
		o.Version = d.Varint32()
	case SetsACL:
		o.ACL = c.decodeACL(d)
		o.Version = d.Varint32()
	default:
		if o.Code != zk.OpDeleteContainer {
			d.Fail("unknown operation")
		}
	}
}

func (c *Command) decodeACL(d *fields.Decoder) []zk.ACL {
	n := d.Uvarint()
	if n == 0 {
		return openACL
	}
	n--
	if n > uint64(len(d.Rest))/3 {
		d.Fail("ACL count")
		return nil
	}
	start := len(c.acls)
	for ; n > 0; n-- {
		c.acls = append(c.acls, zk.ACL{Perms: zk.Perms(d.Varint32()), ID: zk.ID{Scheme: d.Text(), ID: d.Text()}})
	}
	return c.acls[start:len(c.acls):len(c.acls)]
}
