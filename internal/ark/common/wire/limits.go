package wire

import "time"

const (
	// MaxDataBytes bounds a frame's data: a whole chunk.
	MaxDataBytes = 16 << 20
	// MaxHeadBytes bounds a record. The largest is the cluster topology.
	MaxHeadBytes = 64 << 20
	// MaxOpenFileChanges bounds each list of [OpenFileChanges].
	MaxOpenFileChanges = 4096
	// SmallBytes is the most data of a request or response on a shared connection.
	SmallBytes = 64 << 10
	// MaxPath is the maximum length of a path, as on Linux.
	MaxPath = 4096
	// MaxBatch bounds the queries of a [LookupsRequest], and the pieces of a [ReadsRequest].
	MaxBatch = 1024
	// MaxBatchBytes bounds the data of those pieces.
	MaxBatchBytes = 4 << 20
	// MaxCommands bounds the commands of an [OpBatch], and MaxCommandBytes their data.
	MaxCommands     = 256
	MaxCommandBytes = 256 << 10
	// MaxItems bounds the entries of the trash in a command, and MaxCommandBytes their paths.
	MaxItems = 500
	// QuotaStep is the most that a writer under a quota extends a file by before it reports that, and asks again.
	QuotaStep = 64 << 20
	// MaxLabel bounds the bytes of each text that describes a client.
	MaxLabel = 255
	// MaxListedFiles bounds the files of a [SessionInfo].
	MaxListedFiles = 1000

	// NameLease is how long a client may use a lease on names after it has asked for it, or for its renewal.
	NameLease = time.Second
	// RenewWait is how long a [LeasesRequest] waits for a recall. A client would hedge a slower request.
	RenewWait = 250 * time.Millisecond

	copyBytes   = 16 << 10 // most data that are copied to be batched with other frames
	headBytes   = 512      // that are allocated for a frame without its data
	minLanes    = 4        // connections per link for bulk requests
	maxLanes    = 32
	maxDepth    = 8        // requests in flight on each
	maxInFlight = 512      // unanswered requests per connection
	queueBytes  = 32 << 20 // of unsent responses, above which a connection's requests are not read
	readBytes   = 64 << 10 // read buffer size
	writeBytes  = 16 << 10 // write size where the kernel does not report progress
	stepBytes   = 4 << 10  // least data that must arrive within stallTimeout

	recordBytes      = 16 << 10  // most data of a TLS record
	recordBatchBytes = 256 << 10 // of TLS records, for one system call

	largePingBytes = 9000 // the MTU of jumbo frames

	sampleEvery   = 100 * time.Millisecond  // the progress of requests in flight
	pingEvery     = 200 * time.Millisecond  // while a request has waited that long
	silenceLimit  = 2500 * time.Millisecond // without a sign of life, after which all requests of a link fail
	probeTime     = 600 * time.Millisecond  // the same for Link.Probe
	delayTrips    = 3                       // round trips in Link.Delay: connect, TLS handshake and request
	suspectTime   = 30 * time.Second        // for which a silent server is remembered
	maxQueueDelay = 15 * time.Second        // the most congestion that timeouts allow for
	reorderTime   = time.Second             // by which a healthy server may answer out of order
	pipelineTime  = 100 * time.Millisecond  // a lane with a slower request takes one at a time
	saturatedTime = 5 * time.Millisecond    // likewise, if the data of a response take longer
	blockedWrite  = 100 * time.Microsecond  // a faster write may only have filled a local buffer

	dialTimeout      = 30 * time.Second       // to a server that is alive on other connections
	dialPause        = 100 * time.Millisecond // after a failed dial, before the next attempt
	handshakeTimeout = 10 * time.Second
	stallTimeout     = 10 * time.Second // closes a connection whose peer reads nothing, or stops sending in the middle of data
)
