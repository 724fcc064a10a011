package doctor

import (
	"time"
)

// checkTimeAhead reports a log's time that is ahead of the clock, once.
func checkTimeAhead(e *Exam) {
	for _, m := range e.Members {
		s, service := m.Status, serviceOf(e.Services, m)
		if s == nil || s.TimeAheadSeconds == 0 || service.IgnoresLogTime {
			continue
		}
		e.Add("warning", 0, "check the clocks; the log's time moves again when they reach it",
			"the log's time is %v ahead of the clock, because a clock was or is wrong: %s",
			seconds(s.TimeAheadSeconds).Round(time.Second), service.LogTimeEffect)
		return
	}
}
