package client

import "time"

// StreamWindow is how many bytes of one sequential stream may be in flight. A larger window reaches more servers, but
// takes memory and makes the data cold, so it doubles only while that raises the throughput, and probes again from time
// to time. The zero value is ready. It is not safe for concurrent use.
type StreamWindow struct {
	doublings int
	probing   bool    // the last doubling is on trial
	before    float64 // bytes per second in the round before it
	rest      int     // rounds until the next probe
	failures  int     // probes in a row that have not helped

	began  time.Time // of this round; zero: none has
	bytes  int64     // delivered in it
	waited time.Duration
}

// Size returns the window, which is at most limit.
func (w *StreamWindow) Size(limit int64) int64 { return min(MinStreamWindow<<w.doublings, limit) }

// Waited records that the stream has been held up by its window.
func (w *StreamWindow) Waited(d time.Duration) { w.waited += d }

// Advance records that n bytes have passed through the window. limit is the stream's share of the memory.
func (w *StreamWindow) Advance(now time.Time, n, limit int64) {
	if w.began.IsZero() {
		w.began, w.waited = now, 0
		return
	}
	took := now.Sub(w.began)
	if w.bytes += n; w.bytes < w.Size(limit) || took < minStreamRound {
		return
	}
	rate, limited := float64(w.bytes)/took.Seconds(), w.waited > took/streamWaitShare && took < maxStreamRound
	w.began, w.bytes, w.waited = now, 0, 0
	switch {
	case w.probing && rate < w.before*streamGain:
		w.doublings, w.probing = w.doublings-1, false
		w.rest, w.failures = 1<<w.failures-1, min(w.failures+1, maxStreamFailures)
	case w.rest > 0:
		w.rest--
	default:
		if w.probing {
			w.failures = 0
		}
		if w.probing, w.before = limited && w.Size(limit) < limit, rate; w.probing {
			w.doublings++
		}
	}
}

// Parallelism returns how many requests one call should have in flight for memory of its caller's.
func (c *Client) Parallelism() int {
	f := c.Cluster()
	return min(max(minParallel, parallelPerDisk*f.DiskCount()), maxParallel)
}
