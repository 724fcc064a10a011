package state

import (
	"testing"
	"time"

	"gopherwood/internal/platform/test/virtualtime"
)

func TestQuarantineOutlastsAJumpOfTheClock(t *testing.T) {
	const year, quarantine = 365 * 24 * time.Hour, 7 * 24 * time.Hour
	virtualtime.Test(t, func(t *testing.T) {
		s, since := newState(t), time.Now()
		after := func(d, off time.Duration, want bool) {
			t.Helper()
			time.Sleep(d)
			s.Tick(time.Now().Add(off).UnixMilli())
			if got := s.clock.HasPassed(since, quarantine); got != want || s.clock.Now().Sub(time.Now().Add(off)).Abs() > time.Second {
				t.Errorf("passed: %v, want %v; the time is %v", got, want, s.clock.Now())
			}
		}
		after(0, year, false) // a start with a wrong clock
		after(time.Minute, 0, false)
		after(2*clockProbation, year, false)
		after(time.Minute, 0, false)
		after(quarantine, 0, true)
	})
}
