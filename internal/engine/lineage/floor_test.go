package lineage

import (
	"math/rand/v2"
	"testing"
	"time"
)

// Each rebuild starts from any earlier state, whose time may be unknown or wrong.
func TestTermsRiseWithEveryRebuild(t *testing.T) {
	type state struct {
		term uint64
		at   time.Time
	}
	for seed := range uint64(100) {
		r, now := rand.New(rand.NewPCG(seed, 0)), time.UnixMilli(stampEpochMs)
		floor := r.Uint64() >> (2 + r.IntN(62))
		highest, states := floor, []state{}
		for step := range 30 {
			term := TermFloor(1, floor, time.Time{}, now)
			if step > 0 && r.IntN(5) > 0 {
				source := states[r.IntN(len(states))]
				term = TermFloor(source.term, floor*r.Uint64N(2), source.at, now)
			}
			if term <= highest {
				t.Fatalf("seed %d, step %d, floor %d: the term %d follows %d", seed, step, floor, term, highest)
			}
			elections := r.Uint64N(1000)
			highest, now = term+elections, now.Add(time.Duration(1+elections+r.Uint64N(1e8))*time.Millisecond)
			at := []time.Time{now, {}, now.AddDate(1, 0, 0), now.AddDate(-1, 0, 0)}[r.IntN(4)]
			states = append(states, state{term + r.Uint64N(elections+1), at})
		}
	}
}

func TestTermsRiseAlthoughTheClockIsBehind(t *testing.T) {
	then := time.UnixMilli(stampEpochMs)
	last := TermFloor(1, 0, time.Time{}, then)
	if got := TermFloor(last, 0, then, then.AddDate(-1, 0, 0)); got < last+1e9 {
		t.Errorf("the term %d follows %d", got, last)
	}
}
