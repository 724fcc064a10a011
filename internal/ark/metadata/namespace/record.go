package namespace

import (
	"encoding/binary"
	"errors"

	"gopherwood/internal/platform/fields"
)

// The first byte of a key selects its table; see docs/format/ark-masters.md. Numbers in keys are big-endian, so that
// records sort by them. The tree owns all keys that begin with a lowercase letter.
const (
	totalsTable      = 'a' // one record
	delegationTable  = 'b' // directory: a Delegation
	cursorTable      = 'c' // directory: the name up to which it has been counted
	inlineTable      = 'd' // inode: its data
	entryTable       = 'e' // directory, name: kind and inode
	garbageTable     = 'g' // inode that is neither linked nor open
	garbageDirsTable = 'h' // those of them that are directories
	inodeTable       = 'i' // inode: its record
	expiredTable     = 'j' // those of the garbage that need not wait for readers
	linkTable        = 'k' // inode, directory: further counted entries
	lockTable        = 'l' // inode, flock, session, owner, start: a Lock
	leaseTable       = 'n' // session, directory, subtree: a HeldLease
	openedTable      = 'o' // session, inode: an Opened
	pinTable         = 'p' // session, inode: a Pin
	quotaTable       = 'q' // directory: a Quota
	rangeTable       = 'r' // inode, end: the start of a written range, unless that is 0
	contentTable     = 's' // an Attr.Content, an inode that has it
	trashTable       = 't' // a TrashID: a TrashEntry
	unsettledTable   = 'u' // inode
	uncountedTable   = 'v' // directory in the trash whose size is not known: its TrashID
	queueTable       = 'w' // inode, part: what a Copier has to visit
	xattrTable       = 'x' // inode, name: the value
	endOfTables      = 'z' + 1
)

// numberKeyBytes is the length of a table's byte and one number.
const numberKeyBytes = 1 + 8

var errRecord = errors.New("a record of the namespace can't be decoded")

// key returns the key of numbers in a table.
func key[N ~uint64](table byte, numbers ...N) []byte {
	b := append(make([]byte, 0, 1+8*len(numbers)), table)
	for _, n := range numbers {
		b = binary.BigEndian.AppendUint64(b, uint64(n))
	}
	return b
}

func bit(set bool) uint64 { return fields.Flag[uint64](set, 1) }

// nameKey returns the key of a name that belongs to an inode.
func nameKey(table byte, id Inode, name string) []byte {
	b := append(make([]byte, 0, numberKeyBytes+len(name)), table)
	return append(binary.BigEndian.AppendUint64(b, uint64(id)), name...)
}

// inodeIn returns the first number of a key.
func inodeIn(key []byte) Inode { return Inode(binary.BigEndian.Uint64(key[1:])) }

// inode is an inode's record. It holds all that a lookup needs, so that a cold one reads a single block for it.
type inode struct {
	Attr

	entries, subdirs uint64 // of a directory

	written

	removed     bool // it has no links; see Removed for the next two
	removedAt   int64
	markedForGC bool

	name    string // of a directory; see DirNames
	lastDir Inode  // that a regular file was last linked into, or made for
	trashed uint64 // entries of the trash
	expired bool   // see Trash.Drop
	counting

	borrowed bool  // it needs a copy before a change even if no other file has its data; see Shares
	copy     Inode // the latest that a Copier has made
	quietAt  int64 // see Contents.isDisturbed
}

// written is what an inode's record says about its written ranges.
type written struct {
	writtenTo int64  // the end of the one that starts at 0; most files have no other
	ranges    uint64 // in rangeTable
}

// isGarbage reports whether the inode awaits deletion.
func (n *inode) isGarbage() bool { return n.removed && n.Open == 0 && n.trashed == 0 }

// numbers visits the fields in the order of their encoding, the usual ones first. New ones go at the end.
func (n *inode) numbers(f *numberCodec) {
	lock := n.appendLock()
	number(f, &n.Mode)
	number(f, &n.Nlink)
	number(f, &n.Modified)
	f.time(&n.Changed, n.Modified)
	f.time(&n.Accessed, n.Modified)
	f.flags(&n.HasAccessed, &n.Mapped, &n.Sealed, &n.removed, &n.markedForGC, &n.Excess, &n.Inline, &n.expired,
		&n.tracked, &n.complete, &n.SharedMemory, &n.Shared, &n.borrowed, &n.ReadOnly)
	number(f, &n.Layout.ChunkBytes)
	number(f, &n.Layout.First)
	number(f, &n.Layout.Stripe)
	number(f, &n.Layout.Table)
	number(f, &n.Length)
	number(f, &n.writtenTo)
	number(f, &n.Edits)
	number(f, &n.UID)
	number(f, &n.GID)
	number(f, &n.Kind)
	number(f, &n.Parent)
	number(f, &n.entries)
	number(f, &n.subdirs)
	number(f, &n.ModifiedNs)
	number(f, &n.AccessedNs)
	number(f, &n.Open)
	number(f, &n.Readers)
	number(f, &n.Truncations)
	number(f, &n.Xattrs)
	number(f, &n.ranges)
	number(f, &n.removedAt)
	number(f, &n.TrimTo)
	number(f, &n.Recover)
	number(f, &n.Reserved)
	number(f, &n.Major)
	number(f, &n.Minor)
	number(f, &lock.Holder.Session)
	number(f, &lock.Holder.Number)
	number(f, &lock.Next.Session)
	number(f, &lock.Next.Number)
	number(f, &lock.RefusedAt)
	number(f, &n.Moving)
	number(f, &n.lastDir)
	number(f, &n.trashed)
	number(f, &n.countedIn)
	number(f, &n.moreLinks)
	number(f, &n.used.Bytes)
	number(f, &n.used.Files)
	number(f, &n.Reach)
	number(f, &n.Placed)
	number(f, &n.Content)
	number(f, &n.copy)
	number(f, &n.used.Shared)
	number(f, &n.quietAt)
	if f.decoding && lock != (AppendLock{}) {
		n.AppendLock = new(lock)
	}
}

// encode returns a bit for each number that is not 0, those numbers, and a link's target or a directory's name. CBOR takes ten times as long
// to decode.
func (n *inode) encode() []byte {
	var f numberCodec
	n.numbers(&f)
	var room [len(f.values) * binary.MaxVarintLen64]byte
	var present uint64
	numbers := room[:0]
	for i, v := range f.values[:f.next] {
		if v != 0 {
			present, numbers = present|1<<i, binary.AppendUvarint(numbers, v)
		}
	}
	b := make([]byte, 0, binary.MaxVarintLen64+len(numbers)+len(n.Target)+len(n.name))
	return append(append(binary.AppendUvarint(b, present), numbers...), n.Target+n.name...)
}

func (n *inode) decode(id Inode, b []byte) error {
	f := numberCodec{decoding: true}
	present, size := binary.Uvarint(b)
	for i := 0; size > 0 && present>>i != 0; i++ {
		if present>>i&1 != 0 {
			b = b[size:]
			f.values[i], size = binary.Uvarint(b)
		}
	}
	if size <= 0 {
		return errRecord
	}
	*n = inode{}
	n.numbers(&f)
	if n.ID, n.Target = id, string(b[size:]); n.Kind == Dir {
		n.name, n.Target = n.Target, ""
	}
	if present>>f.next != 0 {
		return errRecord
	}
	return nil
}

// numberCodec copies the numbers of a record from or to values.
type numberCodec struct {
	decoding bool
	values   [64]uint64
	next     int
}

func number[N ~uint8 | ~uint32 | ~uint64 | ~int64](f *numberCodec, n *N) {
	if f.decoding {
		*n = N(f.values[f.next])
	} else {
		f.values[f.next] = uint64(*n)
	}
	f.next++
}

// time stores a time as its distance from another, with the sign in the lowest bit.
func (f *numberCodec) time(t *int64, base int64) {
	distance := *t - base
	folded := uint64(distance<<1 ^ distance>>63)
	number(f, &folded)
	*t = base + (int64(folded>>1) ^ -int64(folded&1))
}

// flags stores booleans as the bits of one number.
func (f *numberCodec) flags(all ...*bool) {
	var bits uint64
	for i, set := range all {
		bits |= bit(*set) << i
	}
	number(f, &bits)
	for i, set := range all {
		*set = bits>>i&1 != 0
	}
}

// countedBit is beside the kind in the first byte of an entry.
const countedBit = 0x80

// encode returns the value of an entry.
func (e *Entry) encode() []byte {
	kind := byte(e.Kind)
	if e.counted {
		kind |= countedBit
	}
	return binary.AppendUvarint(append(make([]byte, 0, 1+binary.MaxVarintLen64), kind), uint64(e.ID))
}

func (e *Entry) decode(value []byte) error {
	if len(value) < 2 {
		return errRecord
	}
	id, _ := binary.Uvarint(value[1:])
	e.Kind, e.ID, e.counted = Kind(value[0]&^countedBit), Inode(id), value[0]&countedBit != 0
	return nil
}
