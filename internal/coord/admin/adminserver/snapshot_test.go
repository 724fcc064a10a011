package adminserver

import (
	"net/http"
	"strings"
	"testing"

	"gopherwood/internal/platform/test/poll"
)

// The first request reaches a leader that has not noticed its loss, the second a server without a leader. Neither counts
// against the rate limit.
func TestSnapshotNeedsQuorum(t *testing.T) {
	t.Parallel()
	r := newRig(t, 3, nil)
	survivor := r.leader()
	for _, m := range r.members {
		if m != survivor {
			m.Close()
		}
	}
	for range 2 {
		w := survivor.ask("GET", "/commands/snapshot", anyBody, nil)
		if body := w.Body.String(); w.Code != http.StatusServiceUnavailable ||
			!strings.Contains(body, "gopherwood cluster recover") || !strings.Contains(body, "gopherwood cluster backup --allow-stale") {
			t.Fatalf("%d %q", w.Code, body)
		}
		poll.Until(r.t, "the leader steps down", func() bool { return !survivor.srv.HasLeader() })
	}
}
