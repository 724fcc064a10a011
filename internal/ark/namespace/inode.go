// Package namespace is the file system's tree: files, directories and symbolic links, apart from their data.
//
//	entries   1 "data" → 7         inodes   1 dir              of a file: its length, and on which
//	          1 "run"  → 9                  7 dir, in 1        chains its chunks are (Layout)
//	          7 "a"    → 8                  8 file, 2 names
//	          9 "b"    → 8                  9 dir, in 1
//
// A file without a name goes when nobody has it open: it is then in [Tree.Removed] until its chunks are gone, too. A
// directory may be removed with all that is in it: its contents are taken apart later, a part at a time, so no
// operation takes long.
//
// The masters replicate a [Tree]. It has no clock and no randomness, and each operation depends on its arguments alone;
// one that fails changes nothing. Who may do what is for the caller to decide.
package namespace

import "fmt"

// Inode names a file, directory or link. Numbers are never used again.
type Inode uint64

// Root is the directory that has no name.
const Root Inode = 1

// Kind is what an inode is.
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

// Attr is what is known of an inode. Times are in milliseconds.
type Attr struct {
	ID       Inode  `cbor:"1,keyasint"`
	Kind     Kind   `cbor:"2,keyasint,omitempty"`
	Mode     uint32 `cbor:"3,keyasint,omitempty"` // within ModeBits
	UID      uint32 `cbor:"4,keyasint,omitempty"`
	GID      uint32 `cbor:"5,keyasint,omitempty"`
	Names    uint32 `cbor:"6,keyasint,omitempty"`  // entries that lead to it; of the root and of what is removed none
	Parent   Inode  `cbor:"7,keyasint,omitempty"`  // of a directory; 0: none
	Modified int64  `cbor:"8,keyasint,omitempty"`  // the data, or a directory's entries
	Changed  int64  `cbor:"9,keyasint,omitempty"`  // anything
	Target   string `cbor:"10,keyasint,omitempty"` // of a link
	Layout   Layout `cbor:"11,keyasint"`           // of a file, and so on
	Length   int64  `cbor:"12,keyasint,omitempty"`
	// Cuts grows whenever the file is made shorter. What a writer says of the length is void if it had not heard of the
	// last time.
	Cuts uint64 `cbor:"13,keyasint,omitempty"`
	Open uint32 `cbor:"14,keyasint,omitempty"` // how often sessions have it open: so long it stays, whatever happens to its names
	// Sealed says that the file was written in full before it got its name, and has not been opened for writing since.
	Sealed bool `cbor:"15,keyasint,omitempty"`

	ModifiedNs uint32 `cbor:"16,keyasint,omitempty"` // nanoseconds after Modified, less than a millisecond
	Major      uint32 `cbor:"17,keyasint,omitempty"` // of a device
	Minor      uint32 `cbor:"18,keyasint,omitempty"`

	// These need topology.LevelPOSIX.

	Accessed    int64  `cbor:"19,keyasint,omitempty"` // with HasAccessed; reads do not change it
	AccessedNs  uint32 `cbor:"20,keyasint,omitempty"`
	HasAccessed bool   `cbor:"21,keyasint,omitempty"`
	// Mapped says that the record of written ranges is valid even if it is empty.
	Mapped  bool   `cbor:"22,keyasint,omitempty"`
	Readers uint32 `cbor:"23,keyasint,omitempty"` // how many of Open are pins
	Xattrs  uint32 `cbor:"24,keyasint,omitempty"` // how many extended attributes it has
	Edits   uint64 `cbor:"25,keyasint,omitempty"` // grows whenever a change of the data is reported
	// TrimTo, if not 0, says that the chunks between Length and this offset have yet to be cut after a truncation.
	TrimTo int64 `cbor:"26,keyasint,omitempty"`
	// Recover, if not 0, says that a writer has gone without reporting the length. Each occasion has another value.
	Recover  uint64 `cbor:"27,keyasint,omitempty"`
	Reserved int64  `cbor:"28,keyasint,omitempty"` // where the ranges end that appending writers have taken

	// These need topology.LevelBuffered.

	Excess bool   `cbor:"31,keyasint,omitempty"` // a writer that has failed may have left chunks beyond Length
	Turns  *Turns `cbor:"32,keyasint,omitempty"`

	// These are only in replies.

	Subdirs uint32 `cbor:"29,keyasint,omitempty"` // of a directory
	Holes   int64  `cbor:"30,keyasint,omitempty"` // bytes of a file that take no space, as far as its writers have reported
}

// Writers is how often the file is open for writing.
func (a *Attr) Writers() uint32 { return a.Open - a.Readers }

// Unsettled reports whether the chunks must be trimmed or measured before the file may be extended.
func (a *Attr) Unsettled() bool { return a.TrimTo != 0 || a.Recover != 0 }

// MaxLength is how long the file can be: chunks have numbers of 32 bits.
func (a *Attr) MaxLength() int64 { return int64(a.Layout.ChunkBytes) << 32 }

// touch records a change of the data, or of a directory's entries.
func (a *Attr) touch(now int64) { a.Modified, a.ModifiedNs, a.Changed = now, 0, now }

// Layout says on which chains of a table a file's chunks are. It never changes.
type Layout struct {
	Table      uint32 `cbor:"1,keyasint,omitempty"` // its number
	ChunkBytes uint32 `cbor:"2,keyasint,omitempty"`
	First      uint32 `cbor:"3,keyasint,omitempty"` // place in the table of the first chunk's chain
	Stripe     uint32 `cbor:"4,keyasint,omitempty"` // chunks in a row that are each on another chain
}

// Chain is the place in a table of so many chains where a chunk is.
func (l Layout) Chain(chunk uint64, chains int) int {
	return int((uint64(l.First) + chunk%uint64(l.Stripe)) % uint64(chains))
}

func (l Layout) valid() bool { return l.Stripe > 0 && l.Stripe <= MaxStripe && l.ChunkBytes > 0 }

// Error is why an operation was not carried out.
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

	// These need topology.LevelPOSIX.

	Stale       // an inode that was given by number is gone
	Behind      // the file has been truncated or is unsettled: the writer has to catch up
	Locked      // by somebody else
	NoAttribute // no such extended attribute
	TooLarge    // a file, or an extended attribute
	TooMany     // extended attributes or locks

	// This needs topology.LevelBuffered.

	NoSpace // for metadata
)

// Error says it in words.
func (e Error) Error() string {
	switch e {
	case NotFound:
		return "no such file or directory"
	case Exists:
		return "file exists"
	case NotDir:
		return "not a directory"
	case IsDir:
		return "is a directory"
	case NotEmpty:
		return "directory not empty"
	case Invalid:
		return "invalid name, or a directory can't be moved into itself"
	case TooLong:
		return "file name too long"
	case Loop:
		return "too many levels of symbolic links"
	case NotRegular:
		return "not a regular file: FIFOs, sockets and devices have no data"
	case Stale:
		return "the file no longer exists"
	case Behind:
		return "the file was truncated by another client"
	case Locked:
		return "the file is locked"
	case NoAttribute:
		return "no such extended attribute"
	case TooLarge:
		return "the file or the extended attribute is too large"
	case TooMany:
		return "the file has too many locks or extended attributes"
	case NoSpace:
		return "the disks of the metadata servers are full: delete files, and wait 30 seconds"
	}
	return fmt.Sprintf("error %d", uint8(e))
}
