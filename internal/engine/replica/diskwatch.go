package replica

import (
	"fmt"
	"time"
)

// diskWatch stops a member whose disk hangs for good, so that its service manager notices. The node says whether the
// others can serve without it; if they can't, stopping would only prolong the outage. It belongs to the loop goroutine.
type diskWatch struct {
	sinceFull time.Duration // for which the disk has not been full: a full one is waited for without a limit
}

// tick returns an error once the write in flight has been outpaced for too long.
func (w *diskWatch) tick(cfg *Config, outpaced time.Duration, full bool) error {
	w.sinceFull += cfg.Tick
	if full {
		w.sinceFull = 0
	}
	if min(outpaced, w.sinceFull) < diskStallSyncLimits*cfg.SyncLimit {
		return nil
	}
	return fmt.Errorf("replica: a log write has been stalled for %v, and the other servers are serving without this one; check the disk under %s",
		outpaced.Round(time.Second), cfg.Dir)
}
