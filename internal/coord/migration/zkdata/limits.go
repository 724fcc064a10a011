package zkdata

import "gopherwood/internal/platform/vfs"

const (
	// MaxRecordBytes bounds a transaction, and a znode in a snapshot. ZooKeeper's own bound is jute.maxbuffer, 1 MiB
	// by default, and some tens of MiB where it is raised.
	MaxRecordBytes = 1 << 30

	// bufferBytes is what is read from a file at a time.
	bufferBytes = 256 << 10
	// maxSnappyBlock bounds a block of a .snappy file, compressed or not. ZooKeeper writes 32 KiB.
	maxSnappyBlock = 1 << 20
	// minPadding is the least zero padding that ZooKeeper leaves at a log's end, unless the very last record has used
	// it. Before a write, it preallocates more if less is left.
	minPadding = 4096
	// sector is the unit that is written atomically across a power loss.
	sector = vfs.SectorSize
	// maxSmallFile bounds myid, which holds one number.
	maxSmallFile = 256
)

// minOp is the least size of a multi's operation: its type, its length, and an error's code. A count is trusted only if
// the record can hold that many.
const minOp = 4 + 4 + 4
