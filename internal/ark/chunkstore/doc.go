// Package chunkstore keeps the chunks of one disk.
//
//	disk.json              whose disk this is
//	table/                 which chunks there are and where: a replica with one member, so with a log and snapshots
//	blocks/4k.0 … 16m.0    blocks of one size, each a power of two; a chunk is in one
//
// A new version of a chunk is written to a free block, past the page cache and durable, and entered into the table at
// the same time; it counts when both are durable, and a start drops what has only one of them. What it replaces is free
// when that is durable, too. Data behind the end of a chunk go into the same block as long as they fit: until the table
// says so nobody reads there. So whatever is on the disk when the power fails, the table is right.
//
// Small data are in the table's log with their record, so that a write waits for one thing only. They go to their
// blocks later, many at a time.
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
// Blocks have no marks of their own: the table says which are in use. The files are sparse, so a block takes only
// the space of its data. Free blocks are used again, or their space is returned after a few seconds.
//
// All that is read has been checked. The table has a checksum for each 64 KiB of a chunk. Those of pages, for smaller
// reads and overwrites, are in memory for what was written or read lately; the first of those anywhere else reads
// 64 KiB. A chunk that is corrupt is marked as lost, and keeps its block until the caller repairs it from another disk.
//
// The methods of a [Disk] that a target's host needs don't wait for the disk. What they were given to call comes from a
// goroutine of its own, one at a time.
package chunkstore
