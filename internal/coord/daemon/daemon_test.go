package daemon

import (
	"log/slog"
	"testing"
	"time"

	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/shutdown"
	"gopherwood/internal/platform/test/virtualtime"
)

func TestCleanUpGoesOnAfterStepThatHangs(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		d, disk, portClosed := &Daemon{log: slog.New(slog.DiscardHandler)}, make(chan struct{}), false
		defer close(disk)
		d.onStop(func() { portClosed = true })
		d.onStop(func() { <-disk })
		if d.cleanUp(shutdown.CloseTimeout); !portClosed {
			t.Error("the port is still open")
		}
	})
}

func TestHandoverAllowsForSlowDisks(t *testing.T) {
	for latency, want := range map[time.Duration]time.Duration{0: 2 * time.Second, time.Second: 5 * time.Second, time.Minute: 10 * time.Second} {
		var s replica.Status
		s.Members = []replica.MemberStatus{{}, {DiskLatencyMs: latency.Milliseconds()}}
		if got := handoverTimeout(s); got != want {
			t.Errorf("syncs of %v: %v, want %v", latency, got, want)
		}
	}
}
