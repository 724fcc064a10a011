package timeline

const (
	// SkewMs is how far stamps may be out of order without counting as a step back. Clocks differ a little.
	SkewMs = 2000
	// resolutionMs bounds the length of a span, and so the gaps that it can hide. A longer step is taken for no drift.
	resolutionMs = 120_000
	// maxIdleMs is the longest gap that is as likely to be an idle ensemble as the return of a clock that was behind.
	maxIdleMs = 24 * 3600_000
	// frozenBlocks is in how many blocks one stamp has to occur to show that the log's time stood still.
	frozenBlocks = 3
)
