package ark

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
)

// kind is what a call is about.
type kind int

const (
	reads kind = iota
	writes
	kinds
)

// call is one that a client was asked for.
type call struct {
	what  string
	bytes int64
	parts int // that it reads or writes at a time
	at    moment
	took  time.Duration
}

func (c call) String() string {
	text := fmt.Sprintf("%.2f s for %s, %s", c.took.Seconds(), c.what, size(c.bytes))
	if c.parts > 1 {
		text += fmt.Sprintf(" in %d parts", c.parts)
	}
	return text
}

// tally counts calls, and keeps those that took longest: of the small ones, which wait for nothing but servers, and of
// all others.
type tally struct {
	mu      sync.Mutex
	calls   [kinds]int
	bytes   [kinds]int64
	longest [kinds]struct{ small, large, still call }
	still   bool                   // a server stands still, or has just done so; such calls are counted apart
	latency [kinds][]time.Duration // of ReadAt and WriteAt, since takeLatency
}

func (t *tally) note(k kind, c call) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.calls[k]++
	t.bytes[k] += c.bytes
	if strings.HasPrefix(c.what, "ReadAt ") || strings.HasPrefix(c.what, "WriteAt ") {
		t.latency[k] = append(t.latency[k], c.took)
	}
	most := &t.longest[k].small
	switch {
	case t.still:
		most = &t.longest[k].still
	case c.bytes > pieceBytes || c.parts > 1:
		most = &t.longest[k].large
	}
	if c.took > most.took {
		*most = c
	}
}

// takeLatency describes the calls of ReadAt and WriteAt since it was last called.
func (t *tally) takeLatency() string {
	t.mu.Lock()
	taken := t.latency
	t.latency = [kinds][]time.Duration{}
	t.mu.Unlock()
	var parts []string
	for k, what := range []string{"reads", "writes"} {
		all := taken[k]
		slices.Sort(all)
		text := fmt.Sprintf("%d %s", len(all), what)
		if len(all) > 0 {
			ms := func(percent int) float64 { return all[(len(all)-1)*percent/100].Seconds() * 1000 }
			text += fmt.Sprintf(" (p50 %.1f ms, p99 %.1f ms, max %.0f ms)", ms(50), ms(99), ms(100))
		}
		parts = append(parts, text)
	}
	return strings.Join(parts, ", ")
}

// standsStill says whether what is noted from now on has to do with a server that stands still.
func (t *tally) standsStill(still bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.still = still
}

// size is a number of bytes for people.
func size(n int64) string {
	switch {
	case n < 1<<10:
		return fmt.Sprintf("%d bytes", n)
	case n < 1<<20:
		return fmt.Sprintf("%.1f KiB", float64(n)/(1<<10))
	case n < 1<<30:
		return fmt.Sprintf("%.1f MiB", float64(n)/(1<<20))
	}
	return fmt.Sprintf("%.1f GiB", float64(n)/(1<<30))
}

// space is what all files take, with those that were removed lately.
type space struct {
	mu   sync.Mutex
	used int64
	gone []removed
}

type removed struct {
	at    moment
	bytes int64
}

// room says whether there is some for so many bytes.
func (s *space) room(n int64, now moment) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.gone) > 0 && s.gone[0].at < now-givenBack {
		s.used -= s.gone[0].bytes
		s.gone = s.gone[1:]
	}
	return s.used+n <= maxBytes
}

func (s *space) take(n int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.used += n
}

func (s *space) give(n int64, now moment) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.gone = append(s.gone, removed{now, n})
}
