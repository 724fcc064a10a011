package health

import (
	"time"

	"gopherwood/history/change"
	"gopherwood/internal/cluster/doctor"
)

// checkHistory warns if a server records no changes although it should, or if its size limit leaves little time for an undo.
func checkHistory(r *doctor.Report, s change.Status, server uint16, now time.Time) {
	if s.Problem != "" {
		r.Add("warning", server, "check the free space and the disk of its data directory; writes are not affected", "it cannot record history: %s", s.Problem)
		return
	}
	if !s.Enabled || len(s.Intervals) == 0 || s.Intervals[0].FromMs == 0 || s.Bytes < s.MaxBytes/4*3 {
		return
	}
	held, wanted := now.Sub(time.UnixMilli(s.Intervals[0].FromMs)), time.Duration(s.MaxAgeMs)*time.Millisecond
	if held < min(minHealthyHistory, wanted/10) {
		r.Add("warning", server, "raise --history-bytes, exclude subtrees with large values (--history-exclude), or lower --history if this is enough",
			"its history reaches back only %v, because it is limited to %d MiB", max(held, 0).Round(time.Second), s.MaxBytes>>20)
	}
}
