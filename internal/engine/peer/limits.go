package peer

import "time"

// Bounds of one message. A decoder checks every count against the bytes that remain, and then against these, before it
// allocates.
const (
	// MaxMessageBytes bounds an encoded message. It leaves room for a batch of the largest entries that the core builds
	// (1 MiB and one command more) and for the metadata around them. A longer one cannot be sent.
	MaxMessageBytes = 8 << 20
	// maxEntries bounds the entries of one raft message. Raft fills a message up to MaxSizePerMsg (1 MiB) and its smallest
	// entry is 4 bytes, so it can never want more. In memory they cost 32 MiB.
	maxEntries = 1 << 18
	// maxMembers bounds the members that a probe lists, and each list of a raft configuration.
	maxMembers = 1024
	// maxAddrBytes bounds an address, maxReasonBytes the sentence of a refusal.
	maxAddrBytes   = 512
	maxReasonBytes = 1024
	// maxLoginFrameBytes bounds a frame of a login, which may hold a Kerberos ticket, and maxLoginSteps its round trips.
	maxLoginFrameBytes = 65 << 10
	maxLoginSteps      = 4
	// MaxServiceBytes bounds each part of a Service.
	MaxServiceBytes = 128
)

// Bounds and times of the transport. Those that Config can change are its defaults.
const (
	// defaultMaxPendingBytes bounds what waits for one peer, with what its writer is writing. At the bound Send refuses.
	defaultMaxPendingBytes = 64 << 20
	// keepBufferBytes is the largest send buffer that is kept for reuse in any case; a larger one goes after so many writes in a
	// row that filled less than an eighth of it.
	keepBufferBytes = 256 << 10
	maxSmallWrites  = 100
	// maxWriteBytes is the most that one Write, and so one write deadline, covers.
	maxWriteBytes = 1 << 20
	// readBufferBytes is each reader's buffer: many small messages per system call.
	readBufferBytes = 64 << 10
	// ownFrameBytes: a frame at least this long, not yet wholly read, is read into memory of its own, which the message keeps.
	ownFrameBytes = 16 << 10
	// defaultMaxInbound bounds the accepted connections, greeted or not.
	defaultMaxInbound = 256
	// defaultMaxSnapshots bounds the snapshot streams that arrive, those to voters, and those to observers.
	defaultMaxSnapshots = 2
	// snapshotChunkBytes is the largest part of a snapshot that has its own checksum.
	snapshotChunkBytes = 256 << 10
	// maxDigestEntries bounds the servers of a list that a hello describes.
	maxDigestEntries = 64
	// maxClaimants bounds the instances that are remembered for one server ID.
	maxClaimants = 16
	// maxRefusalsKept bounds the refusals remembered so as not to log them again.
	maxRefusalsKept = 64

	// stalledTimeout is how long the other side may take nothing of what was sent, be it out of reach or alive and not
	// reading: the kernel counts both alike (TCP_USER_TIMEOUT). Keep-alive does not look at such a connection, and the
	// kernel sends again after pauses that double: after a minute without a network two healthy servers would not hear
	// each other for another minute.
	stalledTimeout = 3 * time.Second
	// defaultWriteTimeout is how long one write of up to maxWriteBytes may take: a connection that goes on, but more
	// slowly than that, is given up. It is also the end of a stalled one where the kernel counts nothing (not on Linux).
	defaultWriteTimeout = 10 * time.Second
	// defaultHandshakeTimeout bounds the handshake, from the first byte to the last, on both sides.
	defaultHandshakeTimeout = 5 * time.Second
	dialTimeout             = 3 * time.Second
	// slowHandshakes: a connection's stalledTimeout is longer by that many times the duration of its handshake.
	slowHandshakes = 2
	// progressEvery is how often Config.Receiving is told of one message.
	progressEvery = 100 * time.Millisecond
	// receiptEvery is the time between two receipts. The sender waits for one for about receiptPatience before
	// it asks on a new connection, and for receiptGrace after the answer, since a paused process sends both at once.
	receiptEvery    = 500 * time.Millisecond
	receiptPatience = time.Second
	receiptGrace    = 50 * time.Millisecond
	// bulkBytes is more than heartbeats and reports add up to between two receipts.
	bulkBytes = 8 << 10
	// echoBytes is more than fits a jumbo frame.
	echoBytes = 16 << 10
	// dialAgainAfter is how long a dial hangs before another one runs beside it. That grows to backoffMax while they
	// fail.
	dialAgainAfter = 100 * time.Millisecond
	// redialAfter is how long a dial hangs before a sign of life from the peer starts another one.
	redialAfter = 20 * time.Millisecond
	// reverseAfter is how long an observer waits to be dialled, and reverseLifetime how long a reverse connection waits
	// to be used. A proxy may hide that it has broken meanwhile.
	reverseAfter    = time.Second
	reverseLifetime = 10 * time.Second
	// nameHeadStart is how long a dial by name runs before the peer's known IP address is dialled too.
	nameHeadStart = 100 * time.Millisecond
	// lastIPLifetime is how long after the start Config.LastIPs are dialled. It outlasts DNS caches; later, the addresses are
	// likely to belong to somebody else.
	lastIPLifetime = 2 * time.Minute
	// backoffMin and backoffMax bound the pause between attempts to connect; the first follows a loss at once.
	backoffMin = 10 * time.Millisecond
	backoffMax = 500 * time.Millisecond
	// stableAfter is how long a connection has to live for its loss to be followed by an attempt without a pause.
	stableAfter = time.Second
	// defaultSnapshotIdle is how long a snapshot's receiver waits for the next byte, and its sender for a byte to be taken.
	defaultSnapshotIdle = 30 * time.Second
	// defaultSnapshotStore is how long a sender waits for the answer after the last byte, while the receiver makes it durable.
	defaultSnapshotStore = 5 * time.Minute
	// lingerTimeout bounds how long a receiver that answered early swallows what is still coming.
	lingerTimeout = time.Second
	// acceptPause follows an accept that failed, as with no file descriptors left.
	acceptPause = 50 * time.Millisecond
	// startTime is how long a server may be out of reach before that is worth a warning: those of an ensemble start and
	// stop one after the other.
	startTime = 3 * time.Second
	// logAgainAfter is when the same refusal is worth a line again.
	logAgainAfter = 30 * time.Second
	// keepAliveIdle, keepAliveInterval and keepAliveCount find a peer whose machine is gone.
	keepAliveIdle     = 5 * time.Second
	keepAliveInterval = time.Second
	keepAliveCount    = 5
)
