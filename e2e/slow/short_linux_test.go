package slow

import (
	"path/filepath"
	"sync"
	"testing"
	"time"

	"gopherwood/e2e/internal/ensemble"
)

// TestShort runs three cells against Gopherwood. The disconnects allowed are those that ZooKeeper causes. The most
// writes are what the fault permits three writers: more would mean that it was not injected.
func TestShort(t *testing.T) {
	l := newLab(t)
	var all sync.WaitGroup
	for _, want := range []struct {
		cell                                 cell
		minWrites, maxWrites, maxDisconnects int
	}{
		// At most 12 writes complete before the kill.
		{cell{fault: slowSync, amount: 1500 * time.Millisecond, scope: onAll, kill: true, window: 35 * time.Second}, 15, 75, 6},
		{cell{fault: stall, amount: 13 * time.Second, scope: onAll, window: 35 * time.Second}, 100, 273, 10},
		{cell{fault: roundTrip, amount: 300 * time.Millisecond, scope: onAll, window: 30 * time.Second}, 75, 231, 0},
	} {
		all.Go(func() {
			t.Run(want.cell.String(), func(t *testing.T) {
				dir := filepath.Join(l.dir, "short", want.cell.String())
				got := l.measure(t, ensemble.Gopherwood, want.cell, dir)
				t.Logf("%d writes, %d disconnects; logs: %s", got.Writes, len(got.Disconnected), dir)
				if got.Writes < want.minWrites || got.Writes > want.maxWrites {
					t.Errorf("%d writes, want %d to %d", got.Writes, want.minWrites, want.maxWrites)
				}
				if len(got.Disconnected) > want.maxDisconnects {
					t.Errorf("disconnected: %v, want at most %d", got.Disconnected, want.maxDisconnects)
				}
				if len(got.Expired) > 0 {
					t.Errorf("expired: %v", got.Expired)
				}
				if got.NewSessions != want.cell.servers() {
					t.Errorf("%d of %d new clients got a session", got.NewSessions, want.cell.servers())
				}
				if got.Exits > 0 {
					t.Errorf("%d servers exited", got.Exits)
				}
			})
		})
	}
	all.Wait()
}
