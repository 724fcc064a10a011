package lineage

const (
	// maxStages bounds a lineage, so that it fits into a handshake. Older ancestors are forgotten.
	maxStages = 6
	// MaxTextBytes bounds its text.
	MaxTextBytes = maxStages * (5*17 + len(consentMark))
	// clockSlackMs is how far the clock of the machine that rebuilds an ensemble may be behind the ensemble's.
	clockSlackMs = 2000
)
