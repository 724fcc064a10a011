package planted

// The bugs that only slow disks, slow links and wrong clocks show.
const (
	LateAnswerDropped     Bug = "late-answer-dropped"      // only the answer to the latest ReadIndex counts
	LateAnswerConfirmsAll Bug = "late-answer-confirms-all" // an answer also confirms barriers that came after its request
	ElectionNotAwaited    Bug = "election-not-awaited"     // elections time out however slow the disks are
	AnyDiskIsBetter       Bug = "any-disk-is-better"       // a server gives way for its disk although the others' are as slow
	OwnDiskAwaited        Bug = "own-disk-awaited"         // a committed entry is applied only once it is on the server's own disk
	SlowLinkIsSilence     Bug = "slow-link-is-silence"     // a leader counts as silent while its long message arrives
	LeaderClockTrusted    Bug = "leader-clock-trusted"     // a leader stamps its own clock, whatever the others say
	ResumeAwaitsDisk      Bug = "resume-awaits-disk"       // a client gets its session back only after a write
	ExpiringRevalidated   Bug = "expiring-revalidated"     // a leader revalidates a session whose expiry it has proposed
)

// Slowness lists them.
func Slowness() []Bug {
	return []Bug{
		LateAnswerDropped, LateAnswerConfirmsAll, ElectionNotAwaited, AnyDiskIsBetter, OwnDiskAwaited, SlowLinkIsSilence,
		LeaderClockTrusted, ResumeAwaitsDisk, ExpiringRevalidated,
	}
}
