package client

import "time"

// The bounds of a Client. Those that an application may want to change are fields of Options, with these as defaults.
const (
	defaultSessionTimeout = 10 * time.Second // what ZooKeeper's own shell asks for, rounded
	minSessionTimeout     = 10 * time.Millisecond
	maxSessionTimeout     = 24 * time.Hour

	// defaultMaxPendingBytes bounds the requests that were submitted and not yet answered. Callers wait at the bound.
	defaultMaxPendingBytes = 16 << 20
	// callOverheadBytes is what a pending request weighs beyond its frame, so that small ones are bounded in number
	// too.
	callOverheadBytes = 512

	// defaultWatchBuffer is how many events of one persistent watch may wait to be received before the watch ends.
	defaultWatchBuffer = 1024

	// defaultMaxReplyBytes bounds one reply. ZooKeeper's servers have no bound of their own on replies.
	defaultMaxReplyBytes = 65 << 20
	// replyStepBytes is how much of a long reply is allocated before its bytes have arrived.
	replyStepBytes = 1 << 20

	// maxSends is how many times one read is sent before it fails with zk.ErrConnectionLoss: it may be what makes
	// servers hang up (an answer beyond Options.MaxReplyBytes does).
	maxSends = 5

	// connectResponseBytes bounds a server's first frame; ZooKeeper's has 37 bytes.
	connectResponseBytes = 1024

	// setWatchesBytes is how many bytes of paths go into one setWatches request (ClientCnxn.SET_WATCHES_MAX_LENGTH).
	setWatchesBytes = 128 << 10

	// sendBatchBytes is where the writer stops adding requests to one system call.
	sendBatchBytes = 64 << 10
	// readBufferBytes is the connection's read buffer.
	readBufferBytes = 8 << 10

	// stateBuffer is how many state changes wait for one subscriber; older ones give way to newer ones.
	stateBuffer = 16

	// retryBase and retryMax bound the pause after a round over all servers that gave no session; it doubles between
	// them and is drawn at random from zero to the bound.
	retryBase = 50 * time.Millisecond
	retryMax  = time.Second

	// closeGrace is how long Close waits for the server to end the session.
	closeGrace = 2 * time.Second

	// minConnectTimeout is the least time that a server gets to accept a connection and grant a session.
	minConnectTimeout = time.Second
	// maxConnectTimeout bounds its doubling.
	maxConnectTimeout = 30 * time.Second

	// fourLetterReplyBytes bounds the answer to a four-letter word.
	fourLetterReplyBytes = 16 << 20
)

// The bounds of listings, walks and recursive deletes.
const (
	// atomicListingBytes is the size of the first page of Children, up to which its result is that of one moment.
	atomicListingBytes = 1 << 20
	// pageBytes is the size of other pages. It fits the buffers that a server reuses.
	pageBytes = 48 << 10
	// statsAtOnce bounds the exists requests in flight for one listing from a server without paging.
	statsAtOnce = 500

	// walkersAtOnce is how many directories a walk reads at a time. They share pageBytes, but each gets minPageBytes;
	// crowdedPageBytes once crowdedWalk directories are waiting.
	walkersAtOnce    = 64
	minPageBytes     = 8 << 10
	crowdedPageBytes = 1 << 10
	crowdedWalk      = 16 << 10

	// deleteBatchNodes and deleteBatchBytes bound one transaction of DeleteAll, in which a node takes deleteOpBytes
	// besides its path. Another client's write waits behind at most deletesInFlight of them.
	deleteBatchNodes = 250
	deleteBatchBytes = 64 << 10
	deleteOpBytes    = 17
	deletesInFlight  = 4
	// deleteBatchDataBytes bounds the data of the nodes in one transaction, which a server copies into its history.
	deleteBatchDataBytes = 4 << 20
	// deleteBatchShrink divides the nodes of a transaction after a server may have hung up because of its size.
	deleteBatchShrink = 16
	// deletePageBytes replaces pageBytes in DeleteAll, where each page waits for the transactions in flight.
	deletePageBytes = 512 << 10
	// maxDeletePasses is how often DeleteAll goes through a subtree to which others add nodes.
	maxDeletePasses = 5
)
