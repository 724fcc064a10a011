package trend

import "time"

const (
	// Interval is the time between two readings.
	Interval = 5 * time.Second
	// Retention is how far back samples are kept.
	Retention = time.Hour

	// maxSamples bounds the samples that a Recorder keeps.
	maxSamples = int(Retention / Interval)
	// maxPoints bounds the points of an uninterrupted series. Longer windows merge consecutive samples.
	maxPoints = 180

	// Two readings that are closer together than minSpacing or further apart than maxSpacing yield no sample: the
	// process was suspended, or the clock was set.
	minSpacing = Interval / 2
	maxSpacing = 3 * Interval
)

// spans are the lengths of a window. The shortest one that holds all samples is used, so that the graphs of a server
// that started recently are not mostly empty.
var spans = [...]time.Duration{5 * time.Minute, 15 * time.Minute, Retention}
