package localapi

import "time"

const (
	version  = 1
	revision = 3 // counts additions that older callers can ignore

	maxItems      = 1024 // paths or ranges of a request, and entries of a listing
	maxHeadBytes  = 256 << 10
	maxNamesBytes = 1 << 20

	maxBufferBytes  = 64 << 20
	maxConnections  = 4096
	userBufferBytes = 4 << 30
	userConnections = 1024
	userHandles     = 4096
	userRequests    = 32 // in progress; further ones wait

	dirtyShare = 8 // write-back gets this fraction of Config.Memory
	aheadShare = 6 // and read-ahead this

	writeStep     = 1 << 20  // bytes that enter the write-back cache at a time
	holeStep      = 64 << 10 // zeros that a sparse file leaves out at a time
	appendStep    = 16 << 20 // bytes that are appended without those of other writers between them
	changesAtOnce = 32       // of one request
	maxLinks      = 40       // that a write follows, as on Linux
	nameTries     = 8        // while other clients create and remove the same name

	ioTimeout   = time.Minute            // for the rest of a request, and for a response
	watchEvery  = 250 * time.Millisecond // between checks whether the caller of a slow request has gone
	acceptPause = 100 * time.Millisecond // after a failure

	drainTimeout    = 5 * time.Second // for the requests in progress at a stop
	farewellTimeout = time.Second

	maxSocketPath = 107 // of sockaddr_un
	maxLabelBytes = 32  // of a default socket's name
)
