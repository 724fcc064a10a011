package metrics

import "time"

// Stage is a part of a write's way. Together they are the time from reading it to sending its reply.
type Stage int

const (
	// StageQueue is from the client's connection to the loop.
	StageQueue Stage = iota
	// StageForward is from the loop, over the leader, to this server's log: for the leader itself, the wait for the
	// batch before.
	StageForward
	// StageSync is in this server's log: written and synced.
	StageSync
	// StageCommit is until a majority has it and it is this server's turn to apply it.
	StageCommit
	// StageApply is to the state, with the events and the replies.
	StageApply
	// StageReply is from there into the client's socket.
	StageReply
	// StageCount is how many there are.
	StageCount
)

// String is a stage's name in logs and metrics.
func (s Stage) String() string {
	return [StageCount]string{"queue", "forward", "sync", "commit", "apply", "reply"}[s]
}

// StageTimes is what one request spent where.
type StageTimes [StageCount]time.Duration
