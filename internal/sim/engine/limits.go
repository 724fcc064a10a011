package engine

// The bounds of the package. Simulated times are in microseconds.
const (
	// traceLines is how many events are kept to be printed with a failure.
	traceLines = 400
	// maxEvents ends a run that goes round in circles.
	maxEvents = 5_000_000
	// maxServers is the largest ensemble that is drawn.
	maxServers = 7
	// minPairServers is the smallest ensemble of the profile Pairs.
	minPairServers = 3
	// maxPending bounds the commands of one server's clients that wait to be applied.
	maxPending = 4096
	// maxBarriers bounds the barriers of one server that wait.
	maxBarriers = 256
	// maxHeldFrames bounds what waits in a link that a partition holds up; then the link takes no more.
	maxHeldFrames = 2000
	// maxIncarnations bounds how often a run wipes disks.
	maxIncarnations = 6

	// What a node may have under way. These are not limits of the node but what it cannot exceed if its limits hold.
	maxAppends       = 4096
	maxUnackedChunks = 2 * maxPending

	// maxJobBytes is Raft's bound on the entries that wait for a state machine, plus the largest entry.
	maxJobBytes = 2<<20 + 512<<10
	// floodBytes, in commands of floodCommandBytes, exceed that, although the first entry goes into a job of its own.
	floodBytes        = 7 << 19
	floodCommandBytes = 64 << 10
	// handoverElections is within how many election timeouts a stalled leader has to be replaced by a healthy voter.
	handoverElections = 3
	// pollUs is how often a hung job and a slow view look whether they may go on.
	pollUs = 20 * millisecond

	// EpisodeStart is when the fault of the profile Degraded begins.
	EpisodeStart = 5 * second

	// The profile Stalls has StallTurns turns of StallTurnUs with one stall each: a turn for each kind of goroutine,
	// and three for several kinds at once.
	StallTurns  = 12
	StallTurnUs = 7 * second

	// In the profile Pairs a fault lasts for up to pairFaultUs, and sessions have PairSessionMs. A slow sync or round
	// trip takes pairSlowUs.
	pairFaultUs   = 36 * second
	PairSessionMs = 10_000
	pairSlowUs    = 200 * millisecond
	// RecoverWithin is how long a server may complete no write although it could. A leader takes 5 s to tell a broken
	// link from a dead follower, and then clients have to reconnect.
	RecoverWithin = 8 * second

	// electionWrites is how many round trips and syncs a failover may take: for each of the pre-vote, two votes and the first
	// entry, one that is in flight and its own.
	electionWrites = 8
	// narrowRate, in bytes per second, makes a command of floodCommandBytes take longer than two election timeouts.
	narrowRate = 20 << 10
	// progressUs is how often a transport tells of a message that is arriving.
	progressUs = 100 * millisecond
	// maxStampErrorMs is how far the log's time may be ahead: clocks that are right differ too.
	maxStampErrorMs = 2000
	hourMs          = 3_600_000

	// lastPlainSeed is the last seed of Mixed and Async that never has priorities, so that fixed seeds keep their meaning.
	lastPlainSeed = 1_000_000_000
	// In the profile Priority, leadership may be transferred at displaceAt, and the episode lasts from contestStart to contestEnd.
	displaceAt   = 1500 * millisecond
	contestStart = 4 * second
	contestEnd   = 25 * second
	// busyUs and idleUs are the mean times between two chunks of a server there.
	busyUs = 500 * millisecond
	idleUs = 10_000 * second
	// probationTimeouts is for how many election timeouts a higher priority has to keep up before it leads.
	probationTimeouts = 10
	// settleUs, and handoverRoundTrips on slow links, is how much longer it may take until it does.
	settleUs           = 3 * second
	handoverRoundTrips = 8
	// diskMemoryUs is for how long a node may hold a slow write against a disk.
	diskMemoryUs = 20 * second
	// maxDetours is how often a negative priority may give way to a flapping server: until its probation has doubled to more than
	// a flap, and once after the last.
	maxDetours = 4
	// failoverUs, and failoverRoundTrips on slow links, is how long an election may take once a leader is missed.
	failoverUs         = 300 * millisecond
	failoverRoundTrips = 4

	// maxSteps bounds a range of clients' steps in a script.
	maxSteps = 1 << 24
	// maxFaultPhase and maxClients bound what a script may ask for.
	maxFaultPhase = 600 * second
	maxClients    = 1000

	// DiskBytes is the size of a disk.
	DiskBytes = 1 << 40
	// noSpaceRetry is how long a writer waits that found the disk full.
	noSpaceRetry = 100 * millisecond

	millisecond = int64(1000)
	second      = 1000 * millisecond
	// startMs is the wall clock at the start of a simulation, milliseconds since the Unix epoch.
	startMs = 1_700_000_000_000

	// convergeWithin is how long after the last fault everything has to be answered and equal.
	convergeWithin = 90 * second
	// beyondPatience is how long a run beyond the fault budget is watched after the last fault: it may have stopped for good.
	beyondPatience = 15 * second
)
