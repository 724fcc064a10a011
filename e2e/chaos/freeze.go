package chaos

import (
	"fmt"
	"time"
)

// freezes records when the test process did not run. It forwards every packet and serves every disk access, so the
// servers make no progress then either.
type freezes struct {
	last           time.Time // of the previous tick
	total, longest time.Duration
}

// watchFreezes records freezes until stop is called.
func watchFreezes() (stop func() freezes) {
	f := freezes{last: time.Now()}
	result := make(chan freezes)
	go func() {
		ticker := time.NewTicker(freezeTick)
		defer ticker.Stop()
		for {
			select {
			case <-ticker.C:
				f.tick(time.Now())
			case result <- f:
				return
			}
		}
	}()
	return func() freezes {
		seen := <-result
		seen.tick(time.Now()) // a freeze may have just ended
		return seen
	}
}

func (f *freezes) tick(now time.Time) {
	if gap := now.Sub(f.last); gap >= minFreeze {
		f.total += gap
		f.longest = max(f.longest, gap)
	}
	f.last = now
}

// String says whether freezes can explain a timeout.
func (f freezes) String() string {
	if f.total == 0 {
		return fmt.Sprintf("the test process was never frozen for %v or more", minFreeze)
	}
	return fmt.Sprintf("the test process, and with it the servers' network and disks, was frozen for %v (longest: %v); "+
		"that can explain timeouts, but no wrong results: check the machine's memory and load",
		f.total.Round(freezeTick), f.longest.Round(freezeTick))
}
