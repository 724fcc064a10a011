package foreground

import (
	"io"
	"sync/atomic"
	"testing"
	"time"

	"gopherwood/internal/platform/test/virtualtime"
)

func TestScanRestsOnlyWhileThereAreClients(t *testing.T) {
	const steps = 1000
	for _, tc := range []struct {
		name        string
		requests    int // steps with one
		work        time.Duration
		least, most time.Duration
	}{
		{"idle", 0, time.Millisecond, 0, 0},
		{"busy", steps, time.Millisecond, (steps - 2) * time.Millisecond, steps * time.Millisecond},
		{"one request", 1, time.Millisecond, time.Millisecond, idleAfter / 2},
		{"slow disk", steps, time.Second, steps * maxRest, steps * maxRest},
	} {
		virtualtime.Test(t, func(t *testing.T) {
			var rested atomic.Int64
			a, began := New(), time.Now()
			w := a.Writer(io.Discard, &rested)
			for i := range steps {
				if time.Sleep(tc.work); i < tc.requests {
					a.Note()
				}
				if _, err := w.Write(make([]byte, stepCheck)); err != nil {
					t.Fatal(err)
				}
			}
			got := time.Since(began) - steps*tc.work
			if got < tc.least || got > tc.most || got != time.Duration(rested.Load()) {
				t.Errorf("%s: rested %v, counted %v, want %v to %v", tc.name, got, rested.Load(), tc.least, tc.most)
			}
		})
	}
}
