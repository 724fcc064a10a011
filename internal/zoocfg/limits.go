package zoocfg

// The range of electionTimeout.
const (
	MinElectionTimeoutMs = 200
	MaxElectionTimeoutMs = 60_000
)
