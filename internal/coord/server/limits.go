package server

import (
	"time"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/replica"
)

// The bounds of a server. Those that Config can change are the defaults; zero in a Config means the default.
const (
	// MaxFrame is the highest jute.maxbuffer: a znode may have so much data (tree.MaxDataBytes).
	MaxFrame = tree.MaxDataBytes

	// DefaultMaxEntry is the longest request whose command goes into one entry of the log: what a command may hold, less
	// room for its path, ACL and identities.
	DefaultMaxEntry = replica.MaxCommandBytes - 64<<10

	// DefaultPieceBytes is the size of the pieces in which longer ones go.
	DefaultPieceBytes = 256 << 10

	// DefaultMaxConns bounds the client connections of one server. More are closed as they come.
	DefaultMaxConns = 65536

	// DefaultMaxOutstanding bounds the requests of one connection that wait for an answer. Its reader then stops
	// reading (ZooKeeper's globalOutstandingLimit has the same number for a whole server).
	DefaultMaxOutstanding = 1000

	// DefaultMaxOutBytes bounds the bytes that wait to be sent on one connection, as one reply more than this. A client
	// whose events reach it does not read: it is closed. A client's own reads wait at outHigh already.
	DefaultMaxOutBytes = 4 << 20

	// DefaultMaxOutTotal is the budget for the memory of all unsent output. Beyond it, reads that need much more wait.
	DefaultMaxOutTotal = 512 << 20

	// DefaultMaxInTotal bounds the requests that all connections together have in memory: long ones that are being
	// received, and reads that wait behind writes. The connection that would exceed it is closed, or made to wait.
	DefaultMaxInTotal = 512 << 20

	// DefaultMaxReplyBytes bounds one reply. The connection that asked for more is closed.
	DefaultMaxReplyBytes = MaxFrame + 1<<20

	// DefaultHandshakeTimeout bounds the time from accepting a connection to its connect request
	// (zookeeper.nio.sessionlessCnxnTimeout), and to its session unless the session's timeout is longer.
	DefaultHandshakeTimeout = 10 * time.Second

	// DefaultWriteTimeout is how long a client may take none of its output, unless its session timeout is longer.
	DefaultWriteTimeout = 30 * time.Second

	// DefaultElectionGrace: when no leader is known for longer than this, new connections are closed at once. Until
	// then they wait, since an election takes less.
	DefaultElectionGrace = 3 * time.Second

	// DefaultReconfigTimeout bounds the wait for a reconfig, and reconfigRetry is how often the leader is asked
	// meanwhile.
	DefaultReconfigTimeout = 20 * time.Second
	reconfigRetry          = 100 * time.Millisecond

	// DefaultReapInterval is how often the leader looks for container and TTL nodes to delete
	// (znode.container.checkIntervalMs).
	DefaultReapInterval = time.Minute

	// replicaTick is the default of replica.Config.Tick. A shorter Config.ReapInterval needs the sweeper.
	replicaTick = 20 * time.Millisecond

	// minIdlePause is the least leaderPause and Config.ReapInterval with which the replica may put ticks off.
	minIdlePause = time.Second

	// DefaultMaxReap bounds the nodes that one such look deletes (znode.container.maxPerMinute).
	DefaultMaxReap = 10000

	// MaxReportedSequences bounds the sequence counters in the log, in metrics and in findings.
	MaxReportedSequences = 10

	// DefaultTopDepth is how many elements of a path the top talkers go by.
	DefaultTopDepth = 2
)

const (
	// maxPending bounds the bytes of reads that wait behind writes on one connection, as one request more than this.
	maxPending = 1 << 20

	// maxHello bounds a connection's first frame; a ConnectRequest takes 45 bytes.
	maxHello = 4096

	// maxIdentities and maxIdentityBytes bound what auth requests add to one connection, since each of its writes
	// carries it. Beyond them: AUTHFAILED.
	maxIdentities    = 64
	maxIdentityBytes = 16 << 10

	// headBytes is how much an idle connection of TLS reads before it takes a buffer.
	headBytes = 8

	// readBufferBytes is the size of a pooled read buffer. Longer frames get a buffer of their own that grows as bytes
	// arrive.
	readBufferBytes = 16 << 10

	// pooledBytes: longer buffers are not kept in a pool.
	pooledBytes = 64 << 10
	// oversized: an encoder keeps a longer one until it is that many times what a request needs.
	oversized = 8

	// maxReadRun bounds the reads that one connection executes without letting go of the tree's lock.
	maxReadRun = 64

	// maxForget bounds the watches of an ended connection that are removed at a time: for each event the loop needs
	// their table.
	maxForget = 1024

	// impatience is the least time after which a client may have given up waiting for its session and gone to another
	// server.
	impatience = 100 * time.Millisecond

	// overduePingDivisor: a ping overtakes a request that has waited for this fraction of the session's timeout, and at least
	// for minOverduePing.
	overduePingDivisor = 10
	minOverduePing     = time.Second
	// pingPollEvery is how often a reader that proposes pieces looks for a ping, and pingPollWait how long it waits for one.
	pingPollEvery = 250 * time.Millisecond
	pingPollWait  = 5 * time.Millisecond

	// A request that exceeds a rate waits for at least minDelay, and looks every delayPoll whether it still has to. Its
	// client gets a reply at least once in an unreadPingDivisor-th of the session's timeout.
	minDelay          = time.Millisecond
	delayPoll         = 100 * time.Millisecond
	unreadPingDivisor = 10

	// revalidateTries is how often a handshake asks the leader about its session, if there is an election meanwhile.
	revalidateTries = 2

	// typicalSessionMs is the session timeout of the client that readiness speaks for.
	typicalSessionMs = 10_000

	// handshakeStallDivisor: a handshake is closed when no quorum has responded for this fraction of its session's
	// timeout. Short sessions wait for up to minHandshakeStall, which is enough for the failover from a crashed leader.
	handshakeStallDivisor = 5
	minHandshakeStall     = 500 * time.Millisecond

	// maxLinger and lingerTimeout bound what is read and thrown away after a last reply, so that closing does not
	// destroy it.
	maxLinger     = 1 << 20
	lingerTimeout = time.Second

	// maxOpenings bounds the sessions that are being opened at a time, by connections that are there; further ones
	// wait, the oldest first. In a reconnect storm the writes of others wait behind no more than this.
	maxOpenings = 256

	// turnAwayWithin bounds the random time that a connection is held that gets no session for want of tokens.
	turnAwayWithin = 250 * time.Millisecond

	// leaderMissed is how long a leader has been silent, on average, when its followers notice it (replica.Config.Tick).
	leaderMissed = 1500 * time.Millisecond

	// briefOutage is how long a server without a quorum keeps a client, if that is at most half of its session timeout.
	briefOutage = 5 * time.Second

	// maxContacts bounds the housekeeper's probes in flight.
	maxContacts = 128

	// sequenceCheckInterval is how often high sequence counters are checked for the log, and sequenceWarnInterval how
	// often the same warning is repeated.
	sequenceCheckInterval = 10 * time.Second
	sequenceWarnInterval  = time.Hour

	// maxLoggedPath is how much of a path a log line has.
	maxLoggedPath = 256

	// askLoopTimeout is how long somebody waits for what only the loop goroutine knows.
	askLoopTimeout = 2 * time.Second

	// logBurst and logInterval: lines of one kind that clients can provoke, per interval; the rest is counted.
	logBurst    = 10
	logInterval = time.Second
)

// Bounds of output and of costly work.
const (
	// A connection with more than its share to send executes no further read. The share is from outLow to outHigh.
	outLow  = 16 << 10
	outHigh = 256 << 10
	// outLarge: larger backlogs are always sent in turns.
	outLarge = 64 << 10
	// writeChunk is how much of a backlog is written in one turn.
	writeChunk = 256 << 10
	// writeChunkTLS is how much is encrypted for one write, of which the records' headers add up to a
	// recordOverheadShare-th. maxPendingTLS bounds the encrypted bytes that wait for room in a socket.
	recordBytes         = 16 << 10
	writeChunkTLS       = 7 * recordBytes
	recordOverheadShare = 8
	maxPendingTLS       = 2 * writeChunkTLS

	// replyBuffers is the budget for output under a memory limit, as a multiple of Memory.Buffers.
	replyBuffers = 2
	// Beyond the budget, a lendingShare-th of it is lent to clients that took their latest backlog within slowReading.
	lendingShare = 4
	slowReading  = time.Second
	// overrunFactor is the multiple of the budget from which on clients that fall behind their events are closed.
	overrunFactor = 2
	// scarceWriteTimeout replaces the write timeout for a client whose unread replies hold memory that the
	// process needs, and awaitedWriteTimeout if other readers do. A slow reader reopens its window only every few
	// seconds.
	scarceWriteTimeout  = 2 * time.Second
	awaitedWriteTimeout = 7 * time.Second
	// replyRetry is how often a goroutine that lacks memory for output tries again.
	replyRetry = 5 * time.Millisecond

	// longReply: a read is costly if its request, or the part of its reply that is not shared, is so long.
	longReply = 64 << 10
	// sharedBytes is the size above which a listing is shared, as a value is.
	sharedBytes = 32 << 10
	// maxUnsizedReads is the length of a queue up to which a getData joins it without a look at the znode's size. It
	// does not apply under a memory limit.
	maxUnsizedReads = 64

	// The cache holds maxCachedListings, in a listingCacheShare-th of the budget and at most maxListingCacheBytes.
	maxCachedListings    = 64
	listingCacheShare    = 4
	maxListingCacheBytes = 32 << 20
	// listingSample is how many names a listing's size is estimated from, and maxListingGuess bounds what is allocated
	// on that estimate.
	listingSample   = 16
	maxListingGuess = 16 << 20

	// The kernel may hold maxSocketTotal unsent bytes, or less under a memory limit. They are divided among the
	// connections, but into at least minSocketShares, of at least minSocketBytes each.
	maxSocketTotal  = 256 << 20
	minSocketShares = 64
	minSocketBytes  = 8 << 10
	// minReceiveBytes is the smallest receive buffer, and longLink the round trip from which on it is not limited.
	minReceiveBytes = 64 << 10
	longLink        = 5 * time.Millisecond

	// maxHandshakeWait is how long a TLS handshake may wait for its turn, in addition to its timeout.
	maxHandshakeWait = time.Minute
)

// Bounds of session leases.
const (
	// leaseDivisor: output is sent for this fraction of the timeout after a proof. Clients trust it for the rest.
	leaseDivisor = 3

	// renewEvery is the least time between two probes on demand, and maxRenewals bounds those in flight.
	renewEvery  = 5 * time.Millisecond
	maxRenewals = 8
)

// A snapshot is taken when the multis since the last one have at least replayMinOps operations, and one for every
// replayShare nodes, and those of the last replayCheckInterval no more than replayCalmOps.
const (
	replayMinOps        = 100_000
	replayShare         = 16
	replayCalmOps       = 1000
	replayCheckInterval = time.Second
)

// Bounds of listings.
const (
	// WideListingBytes is the size from which a listing is reported: half of what Java clients accept by default.
	WideListingBytes = 512 << 10

	// maxPageBytes bounds the size that a client may ask for a page, and maxPageSteps the nodes that are visited for
	// one, and so in one hold of the tree's lock. A subtree that is added up may double that.
	maxPageBytes = 1 << 20
	maxPageSteps = 8 << 10
	// maxAtomicSteps replaces maxPageSteps for a first page of names only, so that its size alone limits it.
	maxAtomicSteps = maxPageBytes
	// costlySteps: a read that has visited so many nodes is treated like one with a longReply.
	costlySteps = 1 << 10
	// maxMultiReadSteps bounds the children that the filters of a multiRead skip before its last member. The size of the
	// reply bounds the others.
	maxMultiReadSteps = 4 << 20

	// maxOverflows bounds the listings that are remembered as too large for a reply.
	maxOverflows = 16

	// maxReportedListings bounds the result of a ListingSurvey, and surveyRest is how many times its duration that
	// result is reused for.
	maxReportedListings = 10
	surveyRest          = 50
)

// Bounds of the watchGuard.
const (
	// watchDominance is the factor by which a connection has far more watches than another.
	watchDominance = 4
	// dataGrowthShare: writes are to blame once the data has outgrown the watches by this fraction of a shortage's
	// margin.
	dataGrowthShare = 8
	// watchCopyShare is the fraction of its memory that the watch table copies when it grows.
	watchCopyShare = 4
	// maxCompactedWatches bounds the watches of a table that is compacted while the process is not in danger.
	maxCompactedWatches = 64 << 10
	// More spare memory than minWatchSpare is freed after watchSpareLasts.
	minWatchSpare   = 128 << 10
	watchSpareLasts = 10 * time.Second
	// watchSettling is how long freed watches may take to show in the size of the heap.
	watchSettling = 500 * time.Millisecond
	// watchCapLasts is how long a session that was disconnected for its watches may have only half as many.
	watchCapLasts = time.Minute
)

const (
	// oversizedPatience is how long the server waits for the beginning of a request that is too long, to log its path.
	oversizedPatience = 200 * time.Millisecond
	// limitNoticeLasts is how long a connection that was refused at a limit is reported.
	limitNoticeLasts = time.Minute
	// shedRest is how long a new connection is among the last to be shed.
	shedRest = 10 * time.Second
	// endSessionTimeout bounds the wait for a session's end.
	endSessionTimeout = 10 * time.Second
)

// The bounds of what is kept for the log of expiries.
const (
	maxDeparted        = 1 << 17 // sessions without a connection whose last client a server remembers
	maxLoggedUserRunes = 128
)
