package journal

import (
	"errors"
	"sort"

	"gopherwood/history/change"
	"gopherwood/internal/coord/history/changelog"
	"gopherwood/internal/coord/history/timeline"
)

// view is the holdings at one moment. It must be released.
type view struct {
	stored []*block
	memory []block // copies of the queue and the tail
	lent   []*pending
}

func (h *holdings) view() *view {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.tail == nil {
		return &view{}
	}
	v := &view{stored: h.stored, memory: make([]block, 0, len(h.queue)+1)}
	v.lent = append(append(v.lent, h.queue...), h.tail)
	for _, p := range v.lent {
		p.users.Add(1)
		v.memory = append(v.memory, p.block)
	}
	return v
}

func (v *view) release() {
	for _, p := range v.lent {
		p.users.Add(-1)
	}
}

func (v *view) len() int { return len(v.stored) + len(v.memory) }

func (v *view) at(i int) *block {
	if i < len(v.stored) {
		return v.stored[i]
	}
	return &v.memory[i-len(v.stored)]
}

// search returns the first block that ends after a zxid; len if there is none.
func (v *view) search(after int64) int {
	return sort.Search(v.len(), func(i int) bool { return v.at(i).through > after })
}

func (v *view) intervals() (all []change.Interval) {
	for i := range v.len() {
		b := v.at(i)
		if i == 0 || b.after != v.at(i-1).through {
			all = append(all, change.Interval{After: b.after, FromMs: b.fromMs})
		}
		for _, r := range b.resets {
			last := &all[len(all)-1]
			last.Through, last.UntilMs = r.zxid-1, r.timeMs
			if last.Through <= last.After {
				all = all[:len(all)-1]
			}
			all = append(all, change.Interval{After: r.zxid, FromMs: r.timeMs, Reset: true})
		}
		last := &all[len(all)-1]
		last.Through, last.FromMs, last.UntilMs = b.through, min(last.FromMs, b.untilMs), b.untilMs
	}
	return all
}

// ResolveAt returns the last zxid at or before a time, a *change.GapError, or a *change.ClockError. nowMs is the clock that
// stamps new writes. Zxids that changed no znode have no timestamp in the journal, so the result may be an earlier one with
// the same tree.
func (j *Journal) ResolveAt(timeMs, nowMs int64) (zxid int64, err error) {
	err = j.inspect(func(v *view, r *blockReader) (*block, error) {
		p, b, err := v.locate(r, timeMs, nowMs)
		if err != nil {
			return b, err
		}
		zxid, err = v.covered(p, timeMs)
		return nil, err
	})
	return zxid, err
}

// locate finds a time among the stamps. With an error, it returns the block that caused it, if any.
func (v *view) locate(r *blockReader, timeMs, nowMs int64) (timeline.Point, *block, error) {
	line := timeline.New(timeMs)
	for i := range v.len() {
		b := v.at(i)
		line.BeginBlock()
		switch {
		case b.through == b.after:
		case b.rawBytes == 0:
			line.AddRange(b.after, b.through, b.untilMs, b.untilMs)
		case !line.AddRange(b.after, b.through, b.oldestMs, b.untilMs):
			if err := addRecords(line, r, b); err != nil {
				return timeline.Point{}, b, err
			}
		}
	}
	p, err := line.Resolve(nowMs)
	return p, nil, err
}

func addRecords(line *timeline.Timeline, r *blockReader, b *block) error {
	records, err := r.records(b)
	for err == nil && len(records) > 0 {
		var record changelog.Record
		if record, records, err = changelog.Next(records); err != nil {
			return errors.Join(errDamaged, err)
		}
		line.Add(record.Zxid(), record.TimeMs())
	}
	return err
}

// covered returns the zxid of a time, unless a gap between the point's two zxids may hide it.
func (v *view) covered(p timeline.Point, timeMs int64) (int64, error) {
	next := v.len() // the block with p.Next
	if p.Next != 0 {
		next = v.search(p.Next - 1)
	}
	i := min(next, v.len()-1)
	for i >= 0 && v.at(i).fromMs > timeMs && (p.Last == 0 || v.at(i).after >= p.Last) { // fromMs may be from a clock that is ahead
		i--
	}
	if i < 0 || i < next && i < v.len()-1 && timeMs >= v.at(i).untilMs && v.at(i+1).after != v.at(i).through {
		return 0, &change.GapError{TimeMs: timeMs, Intervals: v.intervals()}
	}
	if b := v.at(i); i < next && timeMs >= b.untilMs {
		return b.through, nil
	}
	return max(p.Last, v.at(i).after), nil
}
