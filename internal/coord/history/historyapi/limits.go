package historyapi

import "time"

// MaxWaiting bounds the requests with a wait parameter. The limit on open files may lower it.
const MaxWaiting = 1024

const (
	// minOthers is the lowest bound on the requests that do not wait.
	minOthers = 8
	// maxScans bounds the reads of the journal at a time, and maxRevives the batches of undo. Others queue for queueTimeout.
	maxScans     = 2
	maxRevives   = 2
	queueTimeout = 20 * time.Second
	// uploadTimeout is how long a batch may take to arrive once its turn has come.
	uploadTimeout = 30 * time.Second

	// barrierTimeout is how long a request waits for a quorum: enough for a failover.
	barrierTimeout = 5 * time.Second
	// maxOutOfTouch is how long a server may have no contact with a quorum before waiting readers are sent elsewhere, and
	// liveCheck how often that is checked.
	maxOutOfTouch = 5 * time.Second
	liveCheck     = 250 * time.Millisecond

	// roundPause plus roundPausePerWaiter for each waiting reader is the time between two passes over new records.
	roundPause          = 10 * time.Millisecond
	roundPausePerWaiter = 500 * time.Microsecond
	// maxRoundAge is how long after the last pass the next one continues from there, rather than from the journal's end.
	maxRoundAge = time.Second

	// outboxBytes bounds the pages being sent, not counting those of at most smallPageBytes, which are always admitted.
	outboxBytes    = 32 << 20
	smallPageBytes = 32 << 10
	// crowdedSpan is how many zxids are read at first while the outbox is nearly full.
	crowdedSpan = 256
	// pageBytes bounds the estimated size of a page. It binds for JSON, which is larger than the journal's records.
	pageBytes = 8 << 20
	// sendChunk is what a client must accept within stallPatience to keep its share of a full outbox, and within
	// sendTimeout to keep its connection.
	sendChunk     = 64 << 10
	stallPatience = 2 * time.Second
	sendTimeout   = 30 * time.Second
)
