package client

import (
	"testing"
	"time"
)

func TestStreamWindow(t *testing.T) {
	const mib, limit = 1 << 20, 200 << 20
	// run returns the mean window of a stream whose rate, in MiB/s, depends on its window.
	run := func(w *StreamWindow, waits bool, rate func(window int64) int64) (mean int64) {
		const blocks = 20_000
		now := time.Now()
		if !w.began.IsZero() {
			now = w.began
		}
		for range blocks {
			size := w.Size(limit)
			took := time.Second / time.Duration(rate(size/mib))
			if now, mean = now.Add(took), mean+size; waits {
				w.Waited(took)
			}
			w.Advance(now, mib, limit)
		}
		return mean / blocks / mib
	}
	upTo := func(most int64) func(int64) int64 { return func(window int64) int64 { return min(window, most) } }
	for _, tt := range []struct {
		name        string
		waits       bool
		rate        func(int64) int64
		least, most int64
	}{
		{"its own link is the limit", true, upTo(10), 16, 18},
		{"its user is the limit", false, upTo(1000), 16, 16},
		{"the servers are the limit", true, upTo(64), 60, 72},
		{"the memory is the limit", true, upTo(1000), 190, 200},
	} {
		if got := run(&StreamWindow{}, tt.waits, tt.rate); got < tt.least || got > tt.most {
			t.Errorf("%s: the mean window is %d MiB", tt.name, got)
		}
	}
	w := &StreamWindow{}
	if run(w, true, upTo(10)); run(w, true, upTo(1000)) < 180 {
		t.Error("it does not grow when other traffic has ended")
	}
}
