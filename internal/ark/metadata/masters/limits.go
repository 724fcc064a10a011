package masters

import (
	"time"

	"gopherwood/internal/ark/common/wire"
)

const (
	// MaxMinCopies is the default and maximum of Config.MinCopies.
	MaxMinCopies = 2

	copies        = 3  // default replication factor, given enough servers
	chainsPerDisk = 24 // enough to spread the load of a lost disk, and to fill new ones

	ensemblePause = 20 * time.Millisecond  // between a new leader's checks whether the ensemble has formed
	retryPause    = 100 * time.Millisecond // after a failure to begin leading, and until the members are known
	membersEvery  = 2 * time.Second        // refreshes the list of metadata servers for clients

	closeTimeout = 2 * time.Second // for the last flush

	keepRemoved = 30 * time.Second // how long a removed file is kept, so that its readers can pin it

	moveTimeout = 20 * time.Second // for moving a file's inline data to its chunk
	moveClient  = 1                // the chain.Request.Client of those writes; no session has that number

	revokeLeaseAfter = wire.NameLease * 5 / 4 // from a recall; the margin is for clock drift

	compactEvery = 2 * time.Second // between checks whether a full metadata disk can regain space
	compactRest  = 4               // the pause after that, as a multiple of its duration

	maxWatchWait = 20 * time.Second // longest wait of a topology watch

)
