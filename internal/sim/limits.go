package sim

import "gopherwood/internal/sim/engine"

// The bounds of the package. Simulated times are in microseconds.
const (
	// maxTasks bounds the goroutines of one server, and maxLastParks how often they may want to wait after it was closed.
	maxTasks     = 1000
	maxLastParks = 10_000
	// maxCalls is how many requests of one client are under way before it sends no more, and maxReply bounds a reply.
	maxCalls = 200
	// maxLines is more connections than a server of the simulation can have if it lets go of dead ones.
	maxLines = 500
	maxReply = 4 << 20
	// handshakeDelays is how many one-way delays a handshake may take after the faults. It has a barrier and a write.
	handshakeDelays = 24

	// stallSessionMs is the timeout of sessions in the profile Stalls.
	stallSessionMs = 3000

	// limitedSessionMs is the least timeout of sessions in the seeds of the profile Limits that have no faults. A server
	// looks after a delayed connection only a few times a second.
	limitedSessionMs = 2000

	// deathAt is when some clients die in the profile Pairs.
	deathAt = engine.EpisodeStart - second
	// pairCheckUs is how often that profile's checks run, and monitorWriteUs how often each server gets a write.
	pairCheckUs    = 100 * millisecond
	monitorWriteUs = 500 * millisecond
	// idleReadyUs is how long a server may be ready without completing a write. stalledReadyUs replaces it while disks
	// are blocked, because /readyz fails only once writes have waited for 10 s.
	idleReadyUs    = 6 * second
	stalledReadyUs = 12 * second
	// unreadyWithin is how long a server may complete writes steadily before it is ready.
	unreadyWithin = 2 * second

	millisecond = int64(1000)
	second      = 1000 * millisecond
)

// maxFeedRefusals is how many gap errors a feed accepts for one cursor before it skips the gap.
const maxFeedRefusals = 8
