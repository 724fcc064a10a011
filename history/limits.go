package history

import "time"

const (
	// maxIntervalsShown bounds the older intervals that a GapError's text lists.
	maxIntervalsShown = 3

	// maxDeletions is how many groups a Deletions keeps at least; it holds up to twice as many.
	maxDeletions = 100_000
	// maxDeletionPause is the longest pause between the deletes of siblings, or of the last of them and their parent, that
	// still counts as one deletion.
	maxDeletionPause = time.Minute
)
