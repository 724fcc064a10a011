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

	failedWrites sync.Map // by server ID, the time.Time of the last attempt that has failed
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

// NoteFailedWrite records that an attempt to write to a server has failed.
func (c *Router) NoteFailedWrite(server uint16) { c.waits.failedWrites.Store(server, time.Now()) }

// waitsFor reports whether writes to a server have just failed, or a request to it is stuck.
func (c *Router) waitsFor(server uint16, addr string) bool {
	at, failed := c.waits.failedWrites.Load(server)
	link := c.existingLink(addr)
	return (failed && time.Since(at.(time.Time)) < failedWriteMemory) || (link != nil && link.Waiting() >= waitLogAfter)
}
