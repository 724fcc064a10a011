package bubble

import (
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"
)

// Trace records a run until its first failure. Any goroutine may use it.
type Trace struct {
	began time.Time

	mu      sync.Mutex
	actions []string // what the operator and the faults did
	lines   []string // the same, merged with the servers' logs
	failure string
}

// NewTrace begins a trace.
func NewTrace() *Trace { return &Trace{began: time.Now()} }

// Elapsed is the virtual time since the trace began.
func (t *Trace) Elapsed() time.Duration { return time.Since(t.began) }

// Logf adds a line to the logs only.
func (t *Trace) Logf(source, format string, args ...any) {
	t.add(source, fmt.Sprintf(format, args...), &t.lines)
}

// Printf records an action or a fault.
func (t *Trace) Printf(format string, args ...any) {
	t.add("--", fmt.Sprintf(format, args...), &t.actions, &t.lines)
}

func (t *Trace) add(source, text string, to ...*[]string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.failure != "" {
		return
	}
	for _, lines := range to {
		*lines = append(*lines, fmt.Sprintf("%8.3f %s %s", time.Since(t.began).Seconds(), source, text))
	}
}

// Failf records a broken promise. The operator stops at its next step.
func (t *Trace) Failf(format string, args ...any) {
	t.Printf("FAILED: "+format, args...)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.failure == "" {
		t.failure = fmt.Sprintf(format, args...)
	}
}

// Failure is the first failure; empty if there is none.
func (t *Trace) Failure() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.failure
}

// String is the end of the logs, and all actions.
func (t *Trace) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return "server logs:\n" + strings.Join(t.lines[max(0, len(t.lines)-maxLogLines):], "\n") +
		"\n\nactions and faults:\n" + strings.Join(t.actions, "\n")
}

// Logger returns the logger of a server.
func (t *Trace) Logger(server uint16) *slog.Logger {
	withoutTime := func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey {
			return slog.Attr{}
		}
		return a
	}
	to := serverLog{t, fmt.Sprintf("s%d", server)}
	return slog.New(slog.NewTextHandler(to, &slog.HandlerOptions{ReplaceAttr: withoutTime}))
}

type serverLog struct {
	trace  *Trace
	source string
}

// Write takes one line.
func (l serverLog) Write(b []byte) (int, error) {
	l.trace.add(l.source, strings.TrimSpace(string(b)), &l.trace.lines)
	return len(b), nil
}
