package zkdata

import "gopherwood/internal/vfs"

const (
	// MaxRecordBytes bounds a transaction, and a znode in a snapshot. ZooKeeper's own bound is jute.maxbuffer, 1 MiB
	// by default; who has raised it has set some tens of MiB.
	MaxRecordBytes = 1 << 30

	// bufferBytes is what is read from a file at a time.
	bufferBytes = 256 << 10
	// maxSnappyBlock bounds a block of a .snappy file, packed and unpacked. ZooKeeper writes 32 KiB.
	maxSnappyBlock = 1 << 20
	// minRoom is how many zeros ZooKeeper leaves at a log's end at least, unless the very last record has used them.
	// Before it writes, it makes room if less is left.
	minRoom = 4096
	// sector is the unit that a power loss leaves whole, old or new.
	sector = vfs.SectorSize
	// maxSmallFile bounds myid and the epoch files, which hold one number.
	maxSmallFile = 256
)

// The fewest bytes that elements of vectors take. A count is believed only if the record can hold that many.
const (
	minOp   = 4 + 4 + 4 // type, length, and the smallest body: an error's code
	minPath = 4
)
