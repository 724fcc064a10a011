package benchcmd

import (
	"bytes"
	"testing"
	"time"

	"gopherwood/internal/bench"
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
	var b bytes.Buffer
	line := &progress{w: &b}
	line.show(bench.Progress{Phase: "prepare", Elapsed: 10 * time.Second})
	line.show(bench.Progress{Phase: "x", Elapsed: time.Second})
	line.clear()
	if got := b.String(); got != "\rprepare 10 s\rx 1 s       \r     \r" {
		t.Errorf("%q", got)
	}
	if newProgress(&b) != nil {
		t.Error("progress where nobody looks")
	}
}
