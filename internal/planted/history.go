package planted

// The bugs of the history.
const (
	HistoryNotSynced     Bug = "history-not-synced"     // a snapshot completes before the journal is durable
	HistoryKeepsRollback Bug = "history-keeps-rollback" // the changes of a failed multi stay recorded
	HistoryGapUnreported Bug = "history-gap-unreported" // a read continues across a gap
)

// History lists them.
func History() []Bug { return []Bug{HistoryNotSynced, HistoryKeepsRollback, HistoryGapUnreported} }
