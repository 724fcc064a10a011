// Package journal stores one server's history: the changelog records of recent transactions, in segment files.
// docs/format/history.md specifies the files.
//
// History is a sequence of blocks, each of which covers a range of zxids:
//
//	stored (in segment files)  ->  queue (sealed, in memory)  ->  tail (growing)
//
// The Raft loop appends to the tail, one goroutine moves blocks from the queue to disk, and readers scan all three
// without a lock. A gap is wherever a block does not begin at its predecessor's end, so whatever loses a block (a full
// queue, a failing disk, a damaged or missing file) leaves a gap without having to note it anywhere.
//
// The blocks in memory decide what exists, and the files follow: to delete history, its blocks are dropped, and the
// writer then removes or rewrites their segments before it writes anything else.
//
// When the journal is full, the subtrees that take the most room lose their oldest records first (share.go).
//
// Large values are stored once, outside the records (values.go). A segment's file therefore outlives its blocks for as
// long as a later block refers to it.
//
// Nothing is synced per write. After a crash, the replay of the Raft log regenerates what follows Position; Sync must
// therefore precede the completion of a snapshot. The package knows nothing of ACLs: the server redacts what it reads.
package journal
