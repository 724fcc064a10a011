package zoocfg

// The range of electionTimeout.
const (
	MinElectionTimeoutMs = 200
	MaxElectionTimeoutMs = 60_000
)

// MaxLeaderPriority bounds leaderPriority in both directions.
const MaxLeaderPriority = 1000

// maxSourceDepth bounds how shell files source each other, and how command substitutions nest.
const maxSourceDepth = 4
