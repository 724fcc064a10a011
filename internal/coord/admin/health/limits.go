package health

import "time"

const (
	// maxHealthyLag is how many transactions a ZooKeeper that follows may be behind.
	maxHealthyLag = 10_000

	// maxJavaListing is the largest reply that a Java client accepts by default, and maxListing the largest that a server
	// sends (server.DefaultMaxReplyBytes).
	maxJavaListing = 1 << 20
	maxListing     = 65 << 20

	// maxHealthyConnectionPercent is how much of its connection limit a server may use.
	maxHealthyConnectionPercent = 90

	// minHealthyHistory is how far back a full history should reach: time to notice a mistake.
	minHealthyHistory = time.Hour

	// maxHealthySilence is how long a ZooKeeper that follows may say nothing: it is asked for a sign of life twice a
	// second.
	maxHealthySilence = 5 * time.Second
)
