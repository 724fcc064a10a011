package leaseclock

import (
	"testing"
	"time"
)

func TestSuspensionCountsAndClockStepsDoNot(t *testing.T) {
	const s = time.Second
	for _, kernelTells := range []bool{true, false} {
		total := time.Hour
		c := newClock(func() (time.Duration, bool) { return total, kernelTells })
		for _, step := range []struct {
			what                           string
			monotonic, wall, slept         time.Duration
			wantIfItTells, wantIfItDoesNot time.Duration
		}{
			{"running", 1 * s, 1 * s, 0, 1 * s, 1 * s},
			{"suspended", 2 * s, 32 * s, 30 * s, 32 * s, 32 * s},
			{"set back", 3 * s, -100 * s, 0, 33 * s, 33 * s},
			{"set forward", 4 * s, 1 * s, 0, 34 * s, 134 * s},
		} {
			want := step.wantIfItDoesNot
			if total += step.slept; kernelTells {
				want = step.wantIfItTells
			}
			if got := c.elapsed(step.monotonic, step.wall); got != want {
				t.Errorf("%s, kernel tells: %v: %v have elapsed, want %v", step.what, kernelTells, got, want)
			}
		}
	}
}
