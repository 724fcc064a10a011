// Package changelog encodes the transactions of the history. The same records are in a server's journal, in the binary
// form of the feed, and in archives. docs/format/history.md specifies them.
package changelog

import (
	"encoding/binary"

	"gopherwood/history/change"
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
)

// Append adds the record of a transaction to b.
func Append(b []byte, t *change.Transaction) []byte {
	start := len(b)
	b = AppendHeader(b, t)
	for i := range t.Changes {
		b = AppendChange(b, t.Zxid, t.TimeMs, &t.Changes[i])
	}
	Finish(b[start:])
	return b
}

// AppendHeader begins the record of t, without its changes. AppendChange adds those, and Finish completes it.
func AppendHeader(b []byte, t *change.Transaction) []byte {
	b = append(b, 0, 0, 0, 0)
	b = binary.LittleEndian.AppendUint64(b, uint64(t.Zxid))
	b = binary.LittleEndian.AppendUint64(b, uint64(t.TimeMs))
	b = append(b, byte(t.Cause), flagIf(t.Author.Withheld, flagWithheld))
	b = binary.LittleEndian.AppendUint64(b, uint64(t.Author.Session))
	b = appendString(b, t.Author.Address)
	b = binary.AppendUvarint(b, uint64(len(t.Author.Users)))
	for _, user := range t.Author.Users {
		b = appendString(b, user)
	}
	return b
}

// Finish sets the length of a record. It may be called again after more changes were added.
func Finish(record []byte) { binary.LittleEndian.PutUint32(record, uint32(len(record)-lengthBytes)) }

// AppendChange adds a change to the record at the end of b, which has the given zxid and time.
func AppendChange(b []byte, zxid, timeMs int64, c *change.Change) []byte {
	b = appendString(append(b, byte(c.Op)), c.Path)
	start := len(b)
	b = append(b, 0, 0, 0, 0)
	if c.Op != change.OpCreate {
		b = appendNode(b, zxid, timeMs, c.Before, false)
	}
	if c.Op != change.OpDelete {
		b = appendNode(b, zxid, timeMs, c.After, c.Op != change.OpCreate && sameData(c.Before, c.After))
	}
	if c.Op == change.OpCreate || c.Op == change.OpDelete {
		b = appendCounters(appendCounters(b, zxid, c.Parent.Before), zxid, c.Parent.After)
		open := isOpen(c.Parent.ACL)
		if b = append(b, flagIf(open, flagOpenACL)); !open {
			b = appendACL(b, c.Parent.ACL)
		}
	}
	Finish(b[start:])
	return b
}

func sameData(a, b *change.Node) bool {
	return len(a.Data) > 0 && !a.Withheld && string(a.Data) == string(b.Data)
}

func appendNode(b []byte, zxid, timeMs int64, n *change.Node, sameData bool) []byte {
	if n.Withheld {
		return append(b, flagWithheld)
	}
	open, s := isOpen(n.ACL), &n.Stat
	b = append(b, flagIf(n.Excluded, flagExcluded)|flagIf(n.ACLMasked, flagACLMasked)|flagIf(sameData, flagSameData)|flagIf(open, flagOpenACL), byte(n.Kind))
	b = binary.AppendVarint(b, zxid-s.Czxid)
	b = binary.AppendVarint(b, zxid-s.Mzxid)
	b = binary.AppendVarint(b, timeMs-s.Ctime)
	b = binary.AppendVarint(b, timeMs-s.Mtime)
	b = binary.AppendVarint(b, int64(s.Version))
	b = binary.AppendVarint(b, int64(s.Aversion))
	b = appendCounters(b, zxid, n.Counters())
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
	case n.Data == nil:
		return append(b, 0)
	}
	return append(binary.AppendUvarint(b, uint64(len(n.Data))+1), n.Data...)
}

func appendCounters(b []byte, zxid int64, c change.Counters) []byte {
	b = binary.AppendVarint(b, int64(c.Sequence))
	b = binary.AppendVarint(b, int64(c.NumChildren))
	return binary.AppendVarint(b, zxid-c.Pzxid)
}

func appendACL(b []byte, acl []zk.ACL) []byte {
	b = binary.AppendUvarint(b, uint64(len(acl)))
	for i := range acl {
		b = binary.AppendVarint(b, int64(acl[i].Perms))
		b = appendString(appendString(b, acl[i].ID.Scheme), acl[i].ID.ID)
	}
	return b
}

func appendString(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

func isOpen(acl []zk.ACL) bool {
	return len(acl) == 1 && acl[0].Perms == zk.PermAll && acl[0].ID == zk.WorldAnyone
}

func flagIf(set bool, flag byte) byte {
	if set {
		return flag
	}
	return 0
}
