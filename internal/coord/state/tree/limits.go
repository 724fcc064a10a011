package tree

// The bounds of the tree. All of them are part of the state machine: a server with another value would answer the same log
// differently, so changing one is a change of the log's format.
const (
	// MaxPathBytes bounds a znode's path, sequence number included. ZooKeeper has only its frame limit of 1 MiB here.
	// Beyond it: BADARGUMENTS.
	MaxPathBytes = 32 << 10
	// MaxDepth bounds the elements of a path; ZooKeeper has no bound of its own. Beyond it: BADARGUMENTS.
	MaxDepth = 2048
	// MaxDataBytes bounds a znode's data. A server's frame limit (jute.maxbuffer) is far below it. Beyond it: BADARGUMENTS.
	MaxDataBytes = 64 << 20
	// MaxOps bounds the members of a multi. Beyond it the command does not decode.
	MaxOps = 1 << 16
	// MaxACLEntries bounds an ACL list, also after its "auth" entries were expanded. Beyond it: INVALIDACL.
	MaxACLEntries = 1 << 10
	// MaxIdentities bounds the identities that a command carries. Beyond it the command does not decode.
	MaxIdentities = 1 << 10
	// MaxSessions bounds the session table. Beyond it a new session is refused with SYSTEMERROR.
	MaxSessions = 1 << 22
	// MaxEnded bounds the sessions of one expire command and the paths of one reap command. Beyond it the command does not decode.
	MaxEnded = 1 << 16

	// MaxRemoved bounds the nodes that the removeRecursive operations of one command delete, and MaxRemovedBytes the sum of
	// their paths and data, so that the history can record them. Beyond them: NOTEMPTY, as beyond the request's own limit.
	MaxRemoved      = 1 << 16
	MaxRemovedBytes = 65 << 20

	// SequenceLimit is how many sequence numbers a znode has for its children. Beyond it: NODEEXISTS.
	SequenceLimit = 1 << 31

	// MaxStagedBytes bounds a snapshot that is staged to become the state: every server has it in memory beside the state, and so has every
	// snapshot of its own. Beyond it: BADARGUMENTS.
	MaxStagedBytes = 2 << 30
	// stagedForMs is how long a staged snapshot is kept that nobody adds to, in time of the log.
	stagedForMs = 10 * 60 * 1000

	// MaxPiecesBytes bounds a write that comes in pieces: one with as much data as a znode may have, and room for what else is in it. Every server
	// has one for each member of the ensemble in memory at most. Beyond it: BADARGUMENTS.
	MaxPiecesBytes = MaxDataBytes + 1<<20

	// maxRestoredZxid bounds the zxid of a state that a client sends to be restored, so that many remain.
	maxRestoredZxid = 1 << 62
	// maxServers bounds the servers whose writes come in pieces at a time, in a snapshot.
	maxServers = 1 << 16
	// strangerTimeoutMs is the timeout of sessions of which ZooKeeper left ephemeral nodes and nothing else.
	strangerTimeoutMs = 4000
	// maxReapScan bounds the container and TTL nodes that one call of Reapable looks at.
	maxReapScan = 1 << 16
	// maxReclaim bounds the blobs given back per command once a View has been closed.
	maxReclaim = 32
	// maxQuotaNotes bounds the exceeded limits that a Result names.
	maxQuotaNotes = 8
	// maxScratch bounds the elements of a scratch slice that are kept from one command to the next.
	maxScratch = 1 << 14
	// pathChunkBytes is how much memory a Result takes at a time for the paths of deleted nodes.
	pathChunkBytes = 512 << 10
	// maxRecordedBytes bounds what a Recorder holds between two Takes. Beyond it the records are lost.
	maxRecordedBytes = 256 << 20
	// maxRecordScratch bounds the bytes of a Recorder's buffer that are kept from one Take to the next.
	maxRecordScratch = 1 << 20
	// maxIndexDepth bounds the index directory at 2^maxIndexDepth segments; beyond it a segment grows instead of splitting.
	maxIndexDepth = 21
)

// SequenceHigh is the sequence counter from which servers warn. No command's result depends on it.
const SequenceHigh = SequenceLimit / 4 * 3

// Sample sizes for estimating the size of a listing. No command's result depends on them.
const (
	widthSample    = 1024
	overflowSample = 64
)

// maxSkewMs is how far a stamp may be behind an earlier one without counting as a step back. Results depend on it.
const maxSkewMs = 2000

// Bounds of compaction. No command's result depends on them. Work is measured in bytes copied.
const (
	// A step ends with the page in which it reaches compactStep, or maxCompactStep if the pass lags behind the writes.
	compactStep    = 256 << 10
	maxCompactStep = 32 << 20
	// visitWork is the work of looking at one record.
	visitWork = 32
	// maxMovedChildren bounds the children of a znode whose record is moved, since each of them refers to it.
	maxMovedChildren = 4096
)
