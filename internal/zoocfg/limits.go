package zoocfg

// The range of electionTimeout.
const (
	MinElectionTimeoutMs = 200
	MaxElectionTimeoutMs = 60_000
)

// MaxLeaderPriority bounds leaderPriority in both directions.
const MaxLeaderPriority = 1000
