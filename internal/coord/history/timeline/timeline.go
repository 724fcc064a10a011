// Package timeline turns a time into a zxid, for the journal and the archive. It refuses where the stamps show that a
// clock was wrong. docs/decisions/time.md gives the rule and its limits.
//
// The evidence is a step back, from a stamp B to a stamp C. Either the clock was ahead before it, and then an earlier gap
// is the jump that put it ahead; or it was behind after it, and then a later gap is its return:
//
//	ahead:   … A ──jump──▶ … B, C …     the stamps between A and C are wrong
//	behind:  … B, C … ──jump──▶ D …     the stamps between B and D are wrong
//
// The present clock counts as the last stamp, and is trusted. So the steps are judged from the last to the first.
package timeline

import (
	"math"
	"slices"

	"gopherwood/history/change"
)

// End is the time that follows all stamps, whatever the clocks say.
const End = math.MaxInt64

// StepsBack reports whether a stamp is clearly earlier than the one before it.
func StepsBack(previousMs, stampMs int64) bool { return stampMs < previousMs-SkewMs }

// Timeline collects stamps in zxid order, to resolve one time.
type Timeline struct {
	timeMs  int64
	spans   []span
	counted bool // the current block counts towards the last span's blocks
}

// span is consecutive zxids whose stamps are close together, and all on one side of the time.
type span struct {
	first, last     int64 // zxids
	fromMs, untilMs int64
	blocks          int // that have a stamp of fromMs
}

// New returns an empty timeline for a time.
func New(timeMs int64) *Timeline { return &Timeline{timeMs: timeMs} }

// BeginBlock precedes the stamps of each stored block.
func (l *Timeline) BeginBlock() { l.counted = false }

// Add adds a stamp.
func (l *Timeline) Add(zxid, stampMs int64) {
	l.add(span{first: zxid, last: zxid, fromMs: stampMs, untilMs: stampMs})
}

// AddRange adds the zxids (after, through] by the bounds of their stamps. If it reports false, they must be added one by
// one.
func (l *Timeline) AddRange(after, through, fromMs, untilMs int64) bool {
	if untilMs-fromMs > resolutionMs || fromMs <= l.timeMs && l.timeMs < untilMs {
		return false
	}
	l.add(span{first: after + 1, last: through, fromMs: fromMs, untilMs: untilMs})
	return true
}

func (l *Timeline) add(s span) {
	if n := len(l.spans); n == 0 || !l.continues(&l.spans[n-1], &s) {
		l.spans, l.counted = append(l.spans, s), false
	}
	last := &l.spans[len(l.spans)-1]
	last.last, last.untilMs = s.last, max(last.untilMs, s.untilMs)
	if s.fromMs == last.fromMs && !l.counted {
		last.blocks, l.counted = last.blocks+1, true
	}
}

func (l *Timeline) continues(last, s *span) bool {
	return s.fromMs >= last.untilMs && s.fromMs-last.untilMs <= SkewMs && s.untilMs-last.fromMs <= resolutionMs &&
		(last.untilMs <= l.timeMs) == (s.untilMs <= l.timeMs)
}

// Point is where a time lies among the zxids that were added. A field is 0 if there is no such zxid.
type Point struct {
	Last int64 // the last one at or before the time
	Next int64 // the first one after it
}

// Resolve returns the point of the time, or a *change.ClockError. nowMs is a time that follows all zxids that were added.
// The timeline must not be used afterwards.
func (l *Timeline) Resolve(nowMs int64) (Point, error) {
	if len(l.spans) == 0 {
		return Point{}, nil
	}
	end := l.spans[len(l.spans)-1].last
	if l.timeMs == End {
		return Point{Last: end}, nil
	}
	l.spans = append(l.spans, span{first: end + 1, last: end, fromMs: nowMs, untilMs: nowMs})
	for i := len(l.spans) - 1; i > 0; i-- {
		if !StepsBack(l.spans[i-1].untilMs, l.spans[i].fromMs) {
			continue
		}
		s := newStep(l.spans, i)
		if StepsBack(l.timeMs, nowMs) && StepsBack(s.beforeMs, nowMs) { // it is the present clock that is wrong
			return Point{}, l.refuse(s.from, len(l.spans)-1)
		}
		switch s.place(l.timeMs) {
		case within:
			return Point{}, l.refuse(s.bounds(l.timeMs))
		case after:
			return l.find()
		}
		if first := &l.spans[s.from]; s.ahead && first.fromMs <= s.afterMs && !s.widened { // its beginning is right
			first.untilMs, s.from = first.fromMs, s.from+1
		}
		l.spans, i = slices.Delete(l.spans, s.from, s.to), s.from+1
	}
	return l.find()
}

// find looks the time up in spans that are in order around it.
func (l *Timeline) find() (p Point, err error) {
	spans := l.spans[:len(l.spans)-1]
	next := len(spans)
	for next > 0 && spans[next-1].untilMs > l.timeMs {
		next--
	}
	if next > 0 {
		p.Last = spans[next-1].last
	}
	if next == len(spans) {
		return p, nil
	}
	if s := &spans[next]; s.blocks >= frozenBlocks && StepsBack(s.fromMs, l.timeMs) { // the clock has caught up since
		return Point{}, l.refuse(next, next+1)
	}
	p.Next = spans[next].first
	return p, nil
}

// refuse says that the time lies somewhere among spans[from:to].
func (l *Timeline) refuse(from, to int) error {
	return &change.ClockError{TimeMs: l.timeMs, After: l.spans[from].first - 1, Through: l.spans[to].first - 1}
}
