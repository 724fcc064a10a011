package benchcmd

import (
	"testing"
	"time"

	"gopherwood/internal/coord/bench"
)

func TestProgressLine(t *testing.T) {
	for want, p := range map[string]bench.Progress{
		"prepare 3 s": {Phase: "prepare", Elapsed: 3 * time.Second},
		"measure 2 of 10 s   500 op/s   p50 1.235ms   p99 2ms":    {Phase: "measure", Elapsed: 2 * time.Second, Of: 10 * time.Second, Operations: 1000, P50: 1234567, P99: 2e6},
		"measure 1 of 10 s   0 op/s   p50 0s   p99 0s   7 errors": {Phase: "measure", Elapsed: time.Second, Of: 10 * time.Second, Errors: 7},
	} {
		if got := progressLine(p); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
