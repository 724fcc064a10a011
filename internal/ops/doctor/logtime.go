package doctor

import (
	"time"

	"gopherwood/internal/ops/recovery"
)

// checkTimeAhead is for services other than the coordination service, which knows whether it has corrected its stamps.
func checkTimeAhead(e *exam) {
	for _, m := range e.Members {
		s := m.Status
		if s == nil || s.TimeAheadSeconds == 0 || recovery.IsCoordinator(s.Machine) {
			continue
		}
		effect := "Command.TimeMs stands still for that long, and timeouts that are measured with it do not expire"
		if recovery.IsArk(s.Machine) {
			effect = "it stands still for that long, which does not affect sessions or the removal of files"
		}
		e.Add("warning", 0, "check the clocks; the log's time moves again when they reach it",
			"the log's time is %v ahead of the clock, because a clock was or is wrong: %s",
			seconds(s.TimeAheadSeconds).Round(time.Second), effect)
		return
	}
}

// logTime reports that writes get a time in the future.
func (r *Report) logTime(ahead time.Duration) {
	if ahead <= 0 {
		return
	}
	r.Add("error", 0, "check the clocks, then start and upgrade all servers, or remove those that are gone: the leader then corrects "+
		"the time by itself. Until then, give history and restore a zxid instead of a time",
		"the log's time is %v ahead of the clock, because a clock was or is wrong: all writes get that one time as their mtime, "+
			"and TTL nodes do not expire", ahead.Round(time.Second))
}
