// Package chunkstore stores the chunks of one disk.
//
//	disk.json              the disk's identity
//	table/                 the chunk table: a single-member replica, with its log and its database
//	blocks/4k.0 … 16m.0    blocks of one size per file, each a power of two; a chunk is in one block
//	blocks/64k.0.sums …    a cache of their page checksums
//
// A pending version of a chunk is written to a free block with direct I/O, in parallel with its record in the table. It
// counts when both are durable, and recovery drops a version that has only one of them. The block that it replaces is
// freed once the commit is durable too. An append goes into the same block as long as it fits: nothing reads beyond the
// length in the table. So the table is consistent with the blocks after any power loss.
//
// Small data are stored in the table's log with their record, so that a write waits for a single sync. They are flushed
// to their blocks later, in batches.
//
// On a disk of format 4 an overwrite keeps the block, too. The pages that it changes are patches: they are in the log
// with their record, and in memory, and reads lay them over the block. A version's data are thus an image of a block:
//
//	block      │ a │ b │ c │ d │
//	version 1  │ a │ b │ c │ d │  no patches
//	version 2  │ a │ B │ c │ d │  patch B, which is merged into the block once version 1 is no longer in use
//	version 3  │ a │ B │ c        a truncation: the rest is punched once the longer versions are no longer in use
//
// A version is in use while it has a reader or a writer, or a crash could bring it back. Patches are bounded for each
// chunk and for the disk; beyond that a write waits for the merger or rewrites the chunk. Writing patches to blocks of
// their own would need no merger, but an index that grows with the data, and would scatter sequential reads.
//
// Blocks have no headers: the table says which are in use. The files are sparse, so a block takes only the space of its
// data. Free blocks are reused, or their space is returned after a few seconds.
//
// Every read is verified. The table has a checksum for each 64 KiB part of a chunk. Page checksums, for smaller reads
// and overwrites, are cached in memory and in files beside the blocks; a cache miss reads the whole part. A corrupt chunk
// is marked as lost, and keeps its block until the caller repairs it from another disk.
//
// The rows of the table are in a database. Memory has those that were used lately, those that the database lacks, and those
// that are more than one committed version in a block of its own; an index lists the last kind, so a start reads no others.
// Beyond that a disk takes up to three bits of memory for each block.
//
// A [Disk] coordinates its parts, and each part uses only those after it:
//
//	tableLog (log.go) → chunkTable (rows.go, listing.go, save.go, machine.go) → imageSet (image.go, small.go) → blocks
//
// The methods of a [Disk] that a target's host needs do not block on I/O while the chunk's row is in memory. Their callbacks
// run on a separate goroutine, one at a time.
package chunkstore
