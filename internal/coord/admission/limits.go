package admission

import "time"

// rateBurst is how much of an unused rate a subtree may save up.
const rateBurst = time.Second

// maxSelectorBytes bounds the name of a user in a Selector.
const maxSelectorBytes = 1 << 10

// Bounds under a memory limit.
const (
	// memoryHighPercent is the share of the data's or the heap's limit at which warnings begin, and memoryWarnEvery
	// how often the log repeats them.
	memoryHighPercent = 80
	memoryWarnEvery   = time.Hour

	// MemoryReportEvery is how often a server tells the others its limit, and MemoryReportLasts how long they go by
	// it, so that it also holds during a restart.
	MemoryReportEvery = time.Second
	MemoryReportLasts = 30 * time.Second

	// MemoryPatience is how long writes wait for a shortage to pass, and memoryRetry how often they look.
	MemoryPatience = 3 * time.Second
	memoryRetry    = 10 * time.Millisecond

	// viewPatience is how long the server waits for a snapshot that it has abandoned to end.
	viewPatience = time.Minute

	// bufferRetry is how often the first of the long requests that wait for a buffer looks.
	bufferRetry = time.Millisecond
	// A request passes those if promptBytes more of it arrive within promptSending.
	promptBytes   = 32 << 10
	promptSending = 100 * time.Millisecond

	// Long replies get a memoryBufferShare-th of the heap that the data leaves, and at least minMemoryBuffers.
	memoryBufferShare = 6
	minMemoryBuffers  = 4 << 20
	// Long requests, and long writes that are under way, get a fraction of that, because they are copied: into a command, and
	// into the log, the peers' connections and the history.
	RequestCopies = 2
	writeCopies   = 4

	// maxSubtreeSteps bounds the nodes that are visited to estimate what a recursive removal frees.
	maxSubtreeSteps = 8 << 10

	// SmallValueBytes is the size up to which a value can be rewritten in a shortage.
	SmallValueBytes = 4 << 10

	// The tree is compacted when it wastes half of its size plus idleSlack. Under a limit, that is lowered to a
	// roomSlackShare-th of the room for more data, but not below minSlack plus a dataSlackShare-th of its size.
	idleSlack      = 64 << 20
	minSlack       = 2 << 20
	roomSlackShare = 8
	dataSlackShare = 64
	// compactStepsPerTick is the number of compaction steps in a tick, besides the one after each batch.
	compactStepsPerTick = 8

	// Each pool of the lockReserve has a reservePoolShare-th of the data's limit, and at least minReservePool. One
	// address and one session may use the given fractions of it.
	reservePoolShare    = 512
	minReservePool      = 1 << 20
	reserveAddressShare = 2
	reserveSessionShare = 16
	// reserveEntryBytes is the memory in which the lockReserve records a charge.
	reserveEntryBytes = 256
	// maxCounterDigits and maxLockNoteBytes bound the persistent values that may use the lockReserve.
	maxCounterDigits = 20
	maxLockNoteBytes = 256

	// WaitPollEvery is how often a goroutine that waits for a gate, a write or a full socket attends to its client.
	WaitPollEvery = 500 * time.Millisecond
)
