package ops

import (
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"
)

// trace records a run until its first failure. Any goroutine may use it.
type trace struct {
	began time.Time

	mu      sync.Mutex
	actions []string // what the operator and the faults did
	lines   []string // the same, merged with the servers' logs
	failure string
}

func (t *trace) printf(format string, args ...any) {
	t.add("--", fmt.Sprintf(format, args...), &t.actions, &t.lines)
}

func (t *trace) add(source, text string, to ...*[]string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.failure != "" {
		return
	}
	for _, lines := range to {
		*lines = append(*lines, fmt.Sprintf("%8.3f %s %s", time.Since(t.began).Seconds(), source, text))
	}
}

// failf records a broken promise. The operator stops at its next step.
func (t *trace) failf(format string, args ...any) {
	t.printf("FAILED: "+format, args...)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.failure == "" {
		t.failure = fmt.Sprintf(format, args...)
	}
}

func (t *trace) failed() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.failure != ""
}

// String is the end of the logs, and all actions.
func (t *trace) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return "server logs:\n" + strings.Join(t.lines[max(0, len(t.lines)-maxLogLines):], "\n") +
		"\n\nactions and faults:\n" + strings.Join(t.actions, "\n")
}

func (t *trace) logger(server uint16) *slog.Logger {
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
	trace  *trace
	source string
}

// Write takes one line.
func (l serverLog) Write(b []byte) (int, error) {
	l.trace.add(l.source, strings.TrimSpace(string(b)), &l.trace.lines)
	return len(b), nil
}
