package doctor

import "time"

const (
	// fetchTimeout bounds one request. Ark's health takes longer, because its server asks the metadata leader.
	fetchTimeout    = 5 * time.Second
	arkFetchTimeout = 30 * time.Second

	// maxReasonBytes bounds the response of /readyz.
	maxReasonBytes = 2048

	// maxHealthyLag is how many entries a member may be behind: some seconds of heavy load.
	maxHealthyLag = 10_000

	// maxHealthyApplyLag is how long committed commands may wait for a state machine.
	maxHealthyApplyLag = 2 * time.Second

	// maxClockSkew is how far a server's clock may be from this machine's.
	maxClockSkew = 2 * time.Second

	// maxClockOffset is how far a server's clock may be from the ensemble's time.
	maxClockOffset = time.Second

	// maxHealthySync and maxHealthyRoundTrip lie well above a busy hard disk, and the distance across a continent.
	maxHealthySync      = 400 * time.Millisecond
	maxHealthyRoundTrip = 200 * time.Millisecond

	// maxCommitWait is how long writes may wait before they count as failing: clients give up by then.
	maxCommitWait = 10 * time.Second

	// maxHealthyLog is how much log there may be since a snapshot: much more than what makes one.
	maxHealthyLog = 4 << 30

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
