package replica

import (
	"testing"
	"time"

	"gopherwood/internal/platform/test/virtualtime"
)

func TestPacer(t *testing.T) {
	const tick = 20 * time.Millisecond
	for name, c := range map[string]struct {
		idle  int
		event time.Duration // at which something else wakes the loop; 0: nothing does
		woken time.Duration
		ticks int
	}{
		"busy":                  {0, 0, tick, 1},
		"busy, early event":     {0, tick / 2, tick / 2, 0},
		"busy, paused":          {0, time.Minute, time.Minute, 1},
		"idle":                  {9, 0, 10 * tick, 10},
		"idle, event meanwhile": {9, 3*tick + 1, 3*tick + 1, 3},
		"idle, paused":          {9, time.Minute, time.Minute, 10},
	} {
		t.Run(name, func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) {
				began, p := time.Now(), newPacer(tick)
				p.sleep(c.idle)
				time.Sleep(c.event)
				if c.event == 0 {
					<-p.C
				}
				if woken, ticks := time.Since(began), p.due(); woken != c.woken || ticks != c.ticks {
					t.Errorf("%d ticks after %v, want %d after %v", ticks, woken, c.ticks, c.woken)
				}
				p.sleep(0)
				<-p.C
				if ticks := p.due(); ticks != 1 || time.Since(began)%tick != 0 {
					t.Errorf("then %d ticks after %v", ticks, time.Since(began))
				}
			})
		})
	}
}
