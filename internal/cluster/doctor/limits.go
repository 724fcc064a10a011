package doctor

import "time"

const (
	// fetchTimeout bounds one request.
	fetchTimeout = 5 * time.Second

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
)
