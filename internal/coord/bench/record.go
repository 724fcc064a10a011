package bench

import (
	"fmt"
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"gopherwood/zk"
)

// recorder collects what all connections measure in one phase. Connections come once per burst.
type recorder struct {
	mu    sync.Mutex
	hists [slots]*hdrhistogram.Histogram // ns, for each kind of request
	errs  map[zk.Code]uint64
	phase string
	since time.Time
	of    time.Duration // how long the phase will take; 0 if not known
}

// sample is one answer.
type sample struct {
	slot int
	code zk.Code
	ns   int64
}

func newHistogram() *hdrhistogram.Histogram {
	return hdrhistogram.New(1, int64(maxLatency), latencyDigits)
}

func newRecorder() *recorder {
	return &recorder{hists: [...]*hdrhistogram.Histogram{newHistogram(), newHistogram()}, errs: map[zk.Code]uint64{}}
}

// add takes a burst of answers. Errors have no latency.
func (r *recorder) add(samples ...sample) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range samples {
		if s.code != zk.OK {
			r.errs[s.code]++
			continue
		}
		_ = r.hists[s.slot].RecordValue(min(s.ns, int64(maxLatency)))
	}
}

// enter starts over, for another phase.
func (r *recorder) enter(phase string, of time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.phase, r.since, r.of = phase, time.Now(), of
	for _, h := range r.hists {
		h.Reset()
	}
	clear(r.errs)
}

// progress is how the phase is getting on.
func (r *recorder) progress() Progress {
	r.mu.Lock()
	defer r.mu.Unlock()
	p, main := Progress{Phase: r.phase, Elapsed: time.Since(r.since), Of: r.of}, r.hists[slotMain]
	p.P50, p.P99 = time.Duration(main.ValueAtQuantile(50)), time.Duration(main.ValueAtQuantile(99))
	p.Operations = uint64(main.TotalCount() + r.hists[slotWrite].TotalCount())
	for _, n := range r.errs {
		p.Errors += n
	}
	return p
}

// refusal returns one of the errors so far, unless they only say that a node was made or removed twice.
func (r *recorder) refusal() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for code := range r.errs {
		if code != zk.ErrNoNode && code != zk.ErrNodeExists {
			return fmt.Errorf("bench: %w", code)
		}
	}
	return nil
}

// result is what the phase has measured of a load.
func (r *recorder) result(cfg Config) *Result {
	names := []string{string(cfg.Op)}
	switch cfg.Op {
	case OpMixed:
		names = []string{"get", "set"}
	case OpWatch, OpNotify:
		names = []string{"event", "set"}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	res := &Result{Config: cfg, Seconds: time.Since(r.since).Seconds(), Errors: map[string]uint64{}}
	for code, n := range r.errs {
		res.Errors[code.String()] = n
	}
	for slot, name := range names {
		res.Kinds = append(res.Kinds, Kind{name, uint64(r.hists[slot].TotalCount()), latencyOf(r.hists[slot])})
	}
	return res
}
