package poll

import "time"

const (
	// defaultTimeout is long enough for an election on a busy machine.
	defaultTimeout = time.Minute
	// maxTimeout keeps a large scale from overflowing.
	maxTimeout = 365 * 24 * time.Hour
	// minInterval and maxInterval bound the default pause between two checks.
	minInterval = time.Millisecond
	maxInterval = 50 * time.Millisecond
)
