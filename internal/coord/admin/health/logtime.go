package health

import (
	"time"

	"gopherwood/internal/cluster/doctor"
)

// checkLogTime reports that writes get a time in the future.
func checkLogTime(r *doctor.Report, ahead time.Duration) {
	if ahead <= 0 {
		return
	}
	r.Add("error", 0, "check the clocks, then start and upgrade all servers, or remove those that are gone: the leader then corrects "+
		"the time by itself. Until then, give history and restore a zxid instead of a time",
		"the log's time is %v ahead of the clock, because a clock was or is wrong: all writes get that one time as their mtime, "+
			"and TTL nodes do not expire", ahead.Round(time.Second))
}
