// Package namespace is the file system's tree: files, directories and symbolic links, and the data of small files.
//
//	entries   1 "data" → 7         inodes   1 dir              of a file: its length, and on which
//	          1 "run"  → 9                  7 dir, in 1        chains its chunks are (Layout)
//	          7 "a"    → 8                  8 file, 2 names
//	          9 "b"    → 8                  9 dir, in 1
//
// An unlinked file is deleted when no session has it open: it is then [Garbage] until its chunks are gone, too.
// While there is a [Trash], that keeps it first. [Quotas] limit what [Counts] sums up for a directory.
// A [Copier] makes snapshots and clones, whose files have [Shares] in data. [Caches] lose their oldest files.
// A directory may be removed recursively: its contents are deleted later, in batches, so no operation takes long.
//
// The metadata servers replicate a [Tree]. It has no clock and no randomness, and each operation depends only on its
// arguments; one that fails changes nothing. The caller checks permissions. The records are in a database (package kv).
package namespace

import (
	"fmt"
	"slices"
)

// Inode is an inode number. Numbers are never reused.
type Inode uint64

// Root is the root directory.
const Root Inode = 1

// Kind is an inode's file type.
type Kind uint8

// The kinds.
const (
	File Kind = iota
	Dir
	Link // symbolic
	FIFO
	Socket
	CharDevice
	BlockDevice
)

// Special reports whether k is a FIFO, a socket or a device. Such an inode has attributes, but no data.
func (k Kind) Special() bool { return k >= FIFO && k <= BlockDevice }

// typeBits are those of st_mode on Linux.
var typeBits = [...]uint32{File: 0o100000, Dir: 0o040000, Link: 0o120000, FIFO: 0o010000, Socket: 0o140000, CharDevice: 0o020000, BlockDevice: 0o060000}

// TypeBits returns the kind as in st_mode.
func (k Kind) TypeBits() uint32 { return typeBits[k] }

// KindOf is the inverse of [Kind.TypeBits].
func KindOf(bits uint32) (Kind, bool) {
	k := slices.Index(typeBits[:], bits)
	return Kind(k), k >= 0
}

// Attr is an inode's attributes. Times are in milliseconds.
type Attr struct {
	ID       Inode  `cbor:"1,keyasint"`
	Kind     Kind   `cbor:"2,keyasint,omitempty"`
	Mode     uint32 `cbor:"3,keyasint,omitempty"` // within ModeBits
	UID      uint32 `cbor:"4,keyasint,omitempty"`
	GID      uint32 `cbor:"5,keyasint,omitempty"`
	Nlink    uint32 `cbor:"6,keyasint,omitempty"`  // link count; 0 for the root and for removed inodes
	Parent   Inode  `cbor:"7,keyasint,omitempty"`  // of a directory; 0: none
	Modified int64  `cbor:"8,keyasint,omitempty"`  // mtime
	Changed  int64  `cbor:"9,keyasint,omitempty"`  // ctime
	Target   string `cbor:"10,keyasint,omitempty"` // of a link
	Layout   Layout `cbor:"11,keyasint"`           // of a regular file, like the fields below
	Length   int64  `cbor:"12,keyasint,omitempty"`
	// Truncations grows whenever the file is shortened. A writer's length report is void unless it has the current
	// value.
	Truncations uint64 `cbor:"13,keyasint,omitempty"`
	Open        uint32 `cbor:"14,keyasint,omitempty"` // open count over all sessions; the inode survives unlinking while it is not 0
	// Sealed means that the file was written in full before it got its name, and has not been opened for writing since.
	Sealed bool `cbor:"15,keyasint,omitempty"`

	ModifiedNs uint32 `cbor:"16,keyasint,omitempty"` // nanoseconds after Modified, less than a millisecond
	Major      uint32 `cbor:"17,keyasint,omitempty"` // of a device
	Minor      uint32 `cbor:"18,keyasint,omitempty"`

	Accessed    int64  `cbor:"19,keyasint,omitempty"` // with HasAccessed; reads do not change it
	AccessedNs  uint32 `cbor:"20,keyasint,omitempty"`
	HasAccessed bool   `cbor:"21,keyasint,omitempty"`
	// Mapped means that the record of written ranges is valid even if it is empty.
	Mapped  bool   `cbor:"22,keyasint,omitempty"`
	Readers uint32 `cbor:"23,keyasint,omitempty"` // how many of Open are pins
	Xattrs  uint32 `cbor:"24,keyasint,omitempty"` // how many extended attributes it has
	Edits   uint64 `cbor:"25,keyasint,omitempty"` // grows whenever a change of the data is reported
	// TrimTo, if not 0, means that the chunks between Length and this offset have yet to be trimmed after a truncation.
	TrimTo int64 `cbor:"26,keyasint,omitempty"`
	// Recover, if not 0, means that a writer has gone without reporting the length. It identifies the recovery, and
	// differs each time.
	Recover  uint64 `cbor:"27,keyasint,omitempty"`
	Reserved int64  `cbor:"28,keyasint,omitempty"` // end of the ranges that appending writers have reserved

	Excess     bool        `cbor:"31,keyasint,omitempty"` // a writer that has failed may have left chunks beyond Length
	AppendLock *AppendLock `cbor:"32,keyasint,omitempty"`

	// These are for small files; see Inline.

	Inline bool   `cbor:"33,keyasint,omitempty"` // the data are in the metadata, and not in chunks
	Moving uint64 `cbor:"34,keyasint,omitempty"` // if not 0, identifies the move of those data to a chunk

	// Reach, if not 0, is an offset beyond which the file has no chunks but those within its length. It is recorded
	// when a truncation or a failed writer leaves such chunks.
	Reach int64 `cbor:"35,keyasint,omitempty"`

	// These need topology.LevelLeases.

	SharedMemory bool  `cbor:"36,keyasint,omitempty"` // a client has ever claimed the file; see Locks.Claim
	Placed       int64 `cbor:"37,keyasint,omitempty"` // when a directory last got its name, or a file a further one

	Content  Inode `cbor:"38,keyasint,omitempty"` // if not 0, the number under which the data are stored; see Shares
	Shared   bool  `cbor:"39,keyasint,omitempty"` // other files may have the same data, so they must not be changed
	ReadOnly bool  `cbor:"40,keyasint,omitempty"` // it is part of a snapshot

	// These are only in replies.

	Cached bool `cbor:"41,keyasint,omitempty"` // the file is below a cache, so its readers report their use of it

	Subdirs uint32 `cbor:"29,keyasint,omitempty"` // of a directory
	Holes   int64  `cbor:"30,keyasint,omitempty"` // bytes of a file that take no space, as far as its writers have reported
}

// Writers returns how many times the file is open for writing.
func (a *Attr) Writers() uint32 { return a.Open - a.Readers }

// Unsettled reports whether the chunks must be trimmed or measured before the file may be extended.
func (a *Attr) Unsettled() bool { return a.TrimTo != 0 || a.Recover != 0 }

// Extent returns an offset beyond which a file without writers has no chunks, unless it was restored from a backup.
func (a *Attr) Extent() int64 {
	switch {
	case a.Sealed:
		return a.Length
	case !a.Mapped || a.Excess || a.Unsettled() || (a.Truncations != 0 && a.Reach == 0):
		return a.MaxLength()
	}
	return max(a.Length, a.Reserved, a.Reach)
}

// MaxLength returns the file's maximum length: chunk indexes have 32 bits.
func (a *Attr) MaxLength() int64 { return int64(a.Layout.ChunkBytes) << 32 }

// touch records a change of the data, or of a directory's entries.
func (a *Attr) touch(now int64) { a.Modified, a.ModifiedNs, a.Changed = now, 0, now }

// Layout maps a file's chunks to the chains of a table. It never changes.
type Layout struct {
	Table      uint32 `cbor:"1,keyasint,omitempty"` // its number
	ChunkBytes uint32 `cbor:"2,keyasint,omitempty"`
	First      uint32 `cbor:"3,keyasint,omitempty"` // index in the table of the first chunk's chain
	Stripe     uint32 `cbor:"4,keyasint,omitempty"` // stripe width: consecutive chunks that are on different chains
}

// Chain returns the index of a chunk's chain in a table with the given number of chains.
func (l Layout) Chain(chunk uint64, chains int) int {
	return int((uint64(l.First) + chunk%uint64(l.Stripe)) % uint64(chains))
}

func (l Layout) valid() bool { return l.Stripe > 0 && l.Stripe <= MaxStripe && l.ChunkBytes > 0 }

// Error is the error code of a failed operation.
type Error uint8

// The errors.
const (
	NotFound Error = iota + 1
	Exists
	NotDir
	IsDir
	NotEmpty
	Invalid // a name, or a directory that would be in itself
	TooLong
	Loop       // more than MaxFollow symbolic links in a path
	NotRegular // a special file, where data are needed

	Stale       // an inode that was given by number is gone
	Behind      // the file has been truncated or is unsettled: the writer has to catch up
	Locked      // by another owner
	NoAttribute // no such extended attribute
	TooLarge    // a file, or an extended attribute
	TooMany     // extended attributes or locks

	NoSpace // for metadata

	NotInline // the data have to be written to the file's chunks
	Revoked   // the delegation under which a change was deferred

	OverQuota

	// These need topology.LevelLeases.

	MappedElsewhere // another client has claimed the file; see Locks.Claim
	Outside         // a path leaves the directory that a query is confined to
	ReadOnly        // a snapshot would be changed
	NoSnapshot      // a directory is not the top of a snapshot
	StillShared     // the file needs data of its own first; see Shares
	Busy            // a copy waits for files that are being written
	IntoCache       // a directory with entries would be moved into a cache
)

var errorTexts = map[Error]string{
	NotFound:        "no such file or directory",
	Exists:          "file exists",
	NotDir:          "not a directory",
	IsDir:           "is a directory",
	NotEmpty:        "directory not empty",
	Invalid:         "invalid name, or a directory can't be moved into itself",
	TooLong:         "file name too long",
	Loop:            "too many levels of symbolic links",
	NotRegular:      "not a regular file: FIFOs, sockets and devices have no data",
	Stale:           "the file no longer exists",
	Behind:          "the file was truncated by another client",
	Locked:          "the file is locked",
	NoAttribute:     "no such extended attribute",
	TooLarge:        "the file or the extended attribute is too large",
	TooMany:         "the file has too many locks or extended attributes",
	NoSpace:         "the disks of the metadata servers are full: remove files, or make room there",
	NotInline:       "the data do not fit into the metadata",
	Revoked:         "another client took over the directory while this one was unreachable",
	OverQuota:       "disk quota exceeded: remove files, or see gopherwood ark quota",
	Outside:         "the path leads outside the mounted subdirectory",
	ReadOnly:        "it is part of a snapshot, or has one below it: see gopherwood ark snapshot",
	NoSnapshot:      "not a snapshot",
	StillShared:     "the file has shared its data with a snapshot, which a client of version 0.5.0 can't handle",
	IntoCache:       "a cache deletes files for good, so a directory can't be moved into one: copy it, or move its files",
	Busy:            "files are being written",
	MappedElsewhere: "another host uses the file as shared memory, which can't be shared between hosts",
}

// Error implements error.
func (e Error) Error() string {
	if text, known := errorTexts[e]; known {
		return text
	}
	return fmt.Sprintf("error %d", uint8(e))
}
