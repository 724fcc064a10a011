package admin

import "time"

const (
	// statusTimeout is how long a request waits for the metadata leader.
	statusTimeout = 10 * time.Second
	// pageTimeout replaces it for the status page of a server whose heartbeats are not answered either.
	pageTimeout = 1500 * time.Millisecond

	// statusAge is how long all open status pages, or all probes, share one answer of the metadata leader.
	statusAge = time.Second
	// maxPageStreams bounds the pages that update themselves. Each holds one of the admin port's connections.
	maxPageStreams = 32
	// These bound the rows of the page's lists.
	pageFindings = 12
	pageMoves    = 25
	pageDisks    = 64
	pageClients  = 50
	pageQuotas   = 25

	// silentClientMs is when a client counts as silent. A live one is heard from every 10 seconds.
	silentClientMs = 15_000
)

const (
	// slowDiskMs is from when a metadata server's disk counts as slow, or all data disks do.
	slowDiskMs = 500
	// maxCertificateBytes is how much of a file is searched for a certificate.
	maxCertificateBytes = 4 << 20
)
