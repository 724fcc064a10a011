package routing

import (
	"log/slog"
	"maps"
	"sync"
	"time"
)

// waitLog says for whom a process waits.
type waitLog struct {
	mu     sync.Mutex
	log    *slog.Logger // nil: nothing is logged
	logged map[string]time.Time
}

// LogWaits makes the router log for whom requests have been waiting for long.
func (c *Router) LogWaits(log *slog.Logger) {
	c.waits.mu.Lock()
	defer c.waits.mu.Unlock()
	c.waits.log, c.waits.logged = log, make(map[string]time.Time)
}

// NoteWait logs that a request has waited for somebody, unless that was short or has just been logged.
func (c *Router) NoteWait(whom string, waited time.Duration, why error) {
	if waited < waitLogAfter {
		return
	}
	w := &c.waits
	w.mu.Lock()
	defer w.mu.Unlock()
	maps.DeleteFunc(w.logged, func(_ string, at time.Time) bool { return time.Since(at) >= waitLogPause })
	if _, recent := w.logged[whom]; w.log != nil && !recent {
		w.logged[whom] = time.Now()
		w.log.Warn("requests are waiting; see gopherwood ark status", "for", whom, "since", waited.Round(time.Second),
			"reason", why)
	}
}
