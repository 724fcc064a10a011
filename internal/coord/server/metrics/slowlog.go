package metrics

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// SlowLog takes requests that took long. Whoever answered one leaves it here without waiting, also under a lock;
// somebody else writes the lines. What is beyond slowKept between two of its rounds is counted only.
type SlowLog struct {
	atLeastNs int64 // 0: off
	entries   chan SlowRequest
	lost      atomic.Int64
	total     atomic.Int64

	mu     sync.Mutex
	recent []SlowRequest // the last slowRecent, the newest first; guarded by mu
}

// SlowRequest is a request that took long. Times are zero where they are not known.
type SlowRequest struct {
	At       time.Time // of its line in the log, a moment after the answer
	Client   string
	Session  int64
	Op       string
	Xid      int32
	Path     string // longer ones are cut
	Requests int    // in it: of a multi, or of a burst of reads; fewer than 2 go without saying
	Total    time.Duration
	Stages   StageTimes
}

// NewSlowLog is for requests that take so long, or longer; 0: for none.
func NewSlowLog(atLeast time.Duration) *SlowLog {
	return &SlowLog{atLeastNs: int64(atLeast), entries: make(chan SlowRequest, slowKept)}
}

// Is says whether that long is slow.
func (l *SlowLog) Is(d time.Duration) bool { return l.atLeastNs > 0 && int64(d) >= l.atLeastNs }

// Total is how many were slow.
func (l *SlowLog) Total() int64 { return l.total.Load() }

// Add keeps a request for the log. Its path is copied: its bytes may belong to a buffer.
func (l *SlowLog) Add(r SlowRequest) {
	l.total.Add(1)
	r.Path = strings.Clone(r.Path[:min(len(r.Path), maxPathBytes)])
	select {
	case l.entries <- r:
	default:
		l.lost.Add(1)
	}
}

// Write logs what has gathered. One goroutine calls it.
func (l *SlowLog) Write(log *slog.Logger) {
	for range len(l.entries) {
		r := <-l.entries
		r.write(log)
		l.keep(r)
	}
	if n := l.lost.Swap(0); n > 0 {
		log.Warn("too many slow requests; some were not logged", "not logged", n)
	}
}

// keep remembers a request that was logged.
func (l *SlowLog) keep(r SlowRequest) {
	r.At = time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.recent = slices.Insert(l.recent[:min(len(l.recent), slowRecent-1)], 0, r)
}

// Recent are the last slow requests that were logged, the newest first.
func (l *SlowLog) Recent() []SlowRequest {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.recent)
}

func (r *SlowRequest) write(log *slog.Logger) {
	round := func(d time.Duration) time.Duration { return d.Round(10 * time.Microsecond) }
	args := []any{"took", round(r.Total), "op", r.Op, "path", r.Path, "client", r.Client, "session", fmt.Sprintf("%#x", uint64(r.Session)), "xid", r.Xid}
	if r.Requests > 1 {
		args = append(args, "requests", r.Requests)
	}
	for i, d := range r.Stages {
		if d > 0 {
			args = append(args, Stage(i).String(), round(d))
		}
	}
	log.Warn("slow request", args...)
}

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
