package planted

// The bugs that only the clients of a server can see.
const (
	EventAfterReply       Bug = "event-after-reply"      // events are sent by a goroutine of their own
	EphemeralLeft         Bug = "ephemeral-left"         // the ephemeral nodes of a session that has moved stay when it ends
	LostWakeup            Bug = "lost-wakeup"            // a reader that waits for room in its queue is not woken by an answer
	QueueUnbounded        Bug = "queue-unbounded"        // a connection's requests are read however many wait
	SessionNotFollowed    Bug = "session-not-followed"   // a session's new connection does not wait for the end of the old one
	RearmByMzxid          Bug = "rearm-by-mzxid"         // a child watch that is armed again goes by when the node's data changed
	WatchStays            Bug = "watch-stays"            // a one-shot watch fires again
	ReadOvertakes         Bug = "read-overtakes"         // a read does not wait for the session's writes before it
	ReportIncomplete      Bug = "report-incomplete"      // of the sessions that were heard one is not told to the leader
	MovedSessionWrites    Bug = "moved-session-writes"   // a session may write through a server that it has left
	WatchesOutliveTheirs  Bug = "watches-outlive-theirs" // the watches of a connection that has ended go to the next one in its place
	SequenceByCount       Bug = "sequence-by-count"      // sequential nodes are numbered by how many children there are
	BarrierReadNotAwaited Bug = "barrier-read-unawaited" // a linearizable read waits for nothing
	HeldWhileCutOff       Bug = "held-while-cut-off"     // a server without a leader keeps its clients for their whole timeout
	MovedNotEnded         Bug = "moved-not-ended"        // a session's end at one server does not reach its connection at another
	LongWritesTogether    Bug = "long-writes-together"   // the writes that go in pieces do not wait for each other
)

// The bugs that show when one of a server's goroutines stalls.
const (
	AnsweredWithoutProof Bug = "answered-without-proof" // a client is answered although its session is not reported
	LeaseCoversTimeout   Bug = "lease-covers-timeout"   // a client is answered until its session may expire
)

// NoSessionLease reports whether servers answer without a session lease, which would make two other bugs harmless.
func NoSessionLease() bool {
	return AnsweredWithoutProof.On() || HeldWhileCutOff.On() || PingsProveLife.On()
}

// Stalls lists them.
func Stalls() []Bug { return []Bug{AnsweredWithoutProof, LeaseCoversTimeout} }

// The bugs of clients that hold a lock.
const (
	PingsProveLife    Bug = "pings-prove-life"    // an answered ping is taken for a proof that the session is alive
	CountedFromAnswer Bug = "counted-from-answer" // the time that is left is counted from the answer, and not from the question
)

// Lease lists them.
func Lease() []Bug { return []Bug{PingsProveLife, CountedFromAnswer} }

// Server lists them.
func Server() []Bug {
	return []Bug{
		EventAfterReply, EphemeralLeft, LostWakeup, QueueUnbounded, SessionNotFollowed, RearmByMzxid, WatchStays, ReadOvertakes, ReportIncomplete,
		MovedSessionWrites, WatchesOutliveTheirs, SequenceByCount, BarrierReadNotAwaited, HeldWhileCutOff, MovedNotEnded,
		LongWritesTogether,
	}
}
