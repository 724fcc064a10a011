package planted

// The bugs of asynchronous apply and of state machines on disk.
const (
	BarrierBeforeApply    Bug = "barrier-before-apply"    // a barrier is released while the commands before it are still queued
	TermBeforeApply       Bug = "term-before-apply"       // a leader's term begins while earlier commands are still queued
	SnapshotStateAhead    Bug = "snapshot-state-ahead"    // a snapshot has the origin table of a later index than its view
	RaftAnsweredEarly     Bug = "raft-answered-early"     // Raft is told that queued entries are applied, so the queue is unbounded
	HungLeaderStays       Bug = "hung-leader-stays"       // a leader whose state machine hangs keeps leading
	RestoreDuringView     Bug = "restore-during-view"     // Restore runs while a view is open
	MarkWithoutOrigins    Bug = "mark-without-origins"    // a mark lacks the origin table
	CommitBelowMark       Bug = "commit-below-mark"       // the commit index is not raised to the mark at a start
	CompactUnflushed      Bug = "compact-unflushed"       // the log is compacted up to a mark that is not flushed
	SnapshotDroppedEarly  Bug = "snapshot-dropped-early"  // a received snapshot is discarded before the restored state is flushed
	MisplacedMarkTrusted  Bug = "misplaced-mark-trusted"  // a missing or foreign mark, or one outside the log, is accepted
	BarrierBatchCommitted Bug = "barrier-batch-committed" // a batch of barriers alone is committed
)

// Apply lists them.
func Apply() []Bug {
	return []Bug{
		BarrierBeforeApply, TermBeforeApply, SnapshotStateAhead, RaftAnsweredEarly, HungLeaderStays, RestoreDuringView,
		MarkWithoutOrigins, CommitBelowMark, CompactUnflushed, SnapshotDroppedEarly, MisplacedMarkTrusted, BarrierBatchCommitted,
	}
}
