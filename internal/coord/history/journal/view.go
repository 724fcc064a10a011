package journal

import (
	"sort"

	"gopherwood/history/change"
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
