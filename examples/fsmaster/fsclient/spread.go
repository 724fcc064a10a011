package fsclient

import (
	"context"
	"maps"
	"net/http"
	"net/url"
	"sync"
	"time"
)

const (
	// settle is how long reads stay with the master that took a write. A healthy member's staleness is below it, so
	// afterwards any master answers without a message.
	settle = 250 * time.Millisecond
	// spreadTimeout is how long a read waits for the master whose turn it is, which may be cut off from the others.
	spreadTimeout = time.Second
	// skipFor is how long a master gets no turn after it has failed to serve one.
	skipFor = 5 * time.Second
)

// spreader gives the masters turns at reads. Any goroutine may use it.
type spreader struct {
	mu      sync.Mutex
	turn    int
	written time.Time            // when the last operation ended
	failed  map[string]time.Time // by master
}

// GetStale is Get for a read that needs to see only what was acknowledged longer ago than staleness, and this client's
// own operations. Such reads go to all masters in turn, so one may show an older state than the one before it.
//
// The standbys of --ha=zookeeper refuse their turns, which leaves the reads to the active master.
func (c *Client) GetStale(ctx context.Context, path string, query url.Values, staleness time.Duration, v any) error {
	bounded := make(url.Values, len(query)+1)
	maps.Copy(bounded, query)
	master, sinceWrite := c.spread.next(c.Masters)
	if sinceWrite >= settle {
		staleness = min(staleness, sinceWrite) // so the master has this client's last operation
	}
	bounded.Set("staleness", staleness.String())
	if master == "" {
		return c.Get(ctx, path, bounded, v)
	}
	turn, cancel := context.WithTimeout(ctx, spreadTimeout)
	defer cancel()
	err := c.once(turn, http.MethodGet, master, path+"?"+bounded.Encode(), nil, v)
	if final(err) || ctx.Err() != nil {
		return err
	}
	c.spread.skip(master)
	return c.Get(ctx, path, bounded, v)
}

// next returns the master whose turn it is, or "" if the read must go where the operations go.
func (s *spreader) next(masters []string) (master string, sinceWrite time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	sinceWrite = time.Since(s.written)
	if sinceWrite < settle {
		return "", sinceWrite
	}
	for range masters {
		s.turn = (s.turn + 1) % len(masters)
		if time.Since(s.failed[masters[s.turn]]) >= skipFor {
			return masters[s.turn], sinceWrite
		}
	}
	return "", sinceWrite
}

// wrote notes the end of an operation.
func (s *spreader) wrote() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.written = time.Now()
}

// skip leaves a master out for a while.
func (s *spreader) skip(master string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failed == nil {
		s.failed = make(map[string]time.Time)
	}
	s.failed[master] = time.Now()
}
