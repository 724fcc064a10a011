package timeline

import "math"

// step is a step back in a timeline, with its explanations.
type step struct {
	spans             []span
	at                int   // the first span after it
	beforeMs, afterMs int64 // the stamps on its sides; beforeMs > afterMs

	from, to      int   // spans[from:to] may have wrong stamps; from <= at <= to < len(spans)
	ahead, behind bool  // the clock may have been wrong in spans[from:at], and in spans[at:to]
	widened       bool  // beyond the stamps that overlap
	jumpMs        int64 // with one explanation only, the stamp at the wrong side of its jump
}

// placement is where a time lies in relation to a step.
type placement int

const (
	before placement = iota
	within           // its zxid is unknown
	after
)

// newStep explains the step back to spans[at]. The later spans are in order.
func newStep(spans []span, at int) *step {
	s := &step{spans: spans, at: at, beforeMs: spans[at-1].untilMs, afterMs: spans[at].fromMs, from: at - 1, to: at}
	for s.from > 0 && spans[s.from].fromMs > s.afterMs && spans[s.from-1].untilMs > s.afterMs {
		s.from--
	}
	for s.to < len(spans)-1 && spans[s.to].untilMs < s.beforeMs {
		s.to++
	}
	// A clock that was wrong for less time than its error has its jump among the stamps that overlap.
	sizeMs := s.beforeMs - s.afterMs
	leastMs := max(sizeMs-SkewMs, sizeMs/2)
	back := s.firstJump(at+1, s.to+1, leastMs)
	if back < 0 {
		leastMs = sizeMs / 2 // it may have gone ahead in stages
	}
	out := s.firstJump(s.overlap(), at, leastMs)
	if out == 0 && (sizeMs <= resolutionMs && back < 0 || sizeMs > maxIdleMs && back >= 0) || out > 0 && back >= 0 && s.isReturn(out) {
		out = -1
	}
	switch s.ahead, s.behind = out >= 0 || back < 0, back >= 0 || out < 0; {
	case !s.behind:
		s.to, s.jumpMs = at, spans[out].fromMs
	case !s.ahead:
		s.from, s.to, s.jumpMs = at, back, spans[back-1].untilMs
	case out < 0 && sizeMs > resolutionMs: // more than drift, so it was wrong for longer
		s.widen(sizeMs - SkewMs)
	}
	return s
}

// overlap returns the first span before the step that lies wholly after the step's end.
func (s *step) overlap() int {
	if s.spans[s.from].fromMs <= s.afterMs {
		return s.from + 1
	}
	return s.from
}

// isReturn reports whether the gap before spans[i] is explained already: it ends an earlier period of a clock behind.
func (s *step) isReturn(i int) bool {
	for at := i - 1; at > 0; at-- {
		if StepsBack(s.spans[at-1].untilMs, s.spans[at].fromMs) {
			earlier := newStep(s.spans[:i+1], at)
			return !earlier.ahead && earlier.to == i
		}
	}
	return false
}

// firstJump returns the first of spans[from:to] that follows a gap of at least leastMs, or -1. Any gap may precede the
// first span.
func (s *step) firstJump(from, to int, leastMs int64) int {
	for i := from; i < to; i++ {
		if i == 0 || s.gapMs(i) >= leastMs {
			return i
		}
	}
	return -1
}

func (s *step) gapMs(i int) int64 { return s.spans[i].fromMs - s.spans[i-1].untilMs }

// widen extends the doubt to the nearest gap of at least leastMs on each side, if there is one.
func (s *step) widen(leastMs int64) {
	for i := s.from; i > 0; i-- {
		if s.gapMs(i) >= leastMs {
			s.from, s.widened = i, true
			break
		}
	}
	if i := s.firstJump(s.to+1, len(s.spans), leastMs); i >= 0 {
		s.to = i
	}
}

// place says where a time lies. One that the wrong stamps cover too is within the step, in case it is those that are right.
func (s *step) place(timeMs int64) placement {
	beginMs, endMs := int64(math.MinInt64), s.spans[s.to].fromMs
	if s.from > 0 {
		beginMs = s.spans[s.from-1].untilMs
	}
	if s.ahead && s.spans[s.from].fromMs <= s.afterMs && !s.widened {
		beginMs = s.spans[s.from].fromMs
	}
	switch {
	case !s.behind && s.jumpMs <= timeMs && timeMs < s.beforeMs, !s.ahead && s.afterMs <= timeMs && timeMs < s.jumpMs:
		return within
	case timeMs < beginMs:
		return before
	case timeMs < endMs, s.behind && timeMs < s.beforeMs:
		return within
	}
	return after
}

// bounds returns the spans among which a time within the step lies.
func (s *step) bounds(timeMs int64) (from, to int) {
	from, to = s.from, s.to
	for from > 0 && s.spans[from-1].untilMs > timeMs {
		from--
	}
	if s.behind { // earlier stamps may be too low as well: keep only those that rise up to the time
		highMs, trusted := int64(0), 0
		for i := 0; i < from && s.spans[i].untilMs <= timeMs; i++ {
			if !StepsBack(highMs, s.spans[i].fromMs) {
				highMs, trusted = s.spans[i].untilMs, i+1
			}
		}
		from = trusted
	}
	for to < len(s.spans)-1 && s.spans[to].fromMs <= max(timeMs, s.afterMs-1) {
		to++
	}
	return from, to
}
