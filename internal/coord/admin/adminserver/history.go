package adminserver

import (
	"time"

	"gopherwood/internal/coord/history/journal"
)

// history is the figures of the server's journal.
func (o *Operator) history() []sample {
	j := o.srv.History().Journal()
	if j == nil {
		return historySamples(journal.Stats{}, 0, 0)
	}
	stats := j.Stats()
	var window time.Duration
	if stats.OldestMs != 0 {
		window = max(time.Since(time.UnixMilli(stats.OldestMs)), 0)
	}
	return historySamples(stats, window, o.cfg.HistoryWaiting())
}

func historySamples(s journal.Stats, window time.Duration, waiting int) []sample {
	failing := boolean(s.Problem != "")
	return []sample{
		{"history_bytes", s.Bytes, gauge, "Size of the history on disk."},
		{"history_max_bytes", s.MaxBytes, gauge, "--history-bytes; 0 if history is disabled."},
		{"history_window_seconds", int64(window.Seconds()), gauge, "How far back this server's history reaches without a gap."},
		{"history_max_age_seconds", int64(s.MaxAge.Seconds()), gauge, "--history; 0 if history is disabled."},
		{"history_failing", failing, gauge, "1 while changes cannot be recorded, for example because the disk is low on space."},
		{"history_gaps", int64(s.Gaps), counter, "Gaps that arose in this server's history, for example by catching up from a snapshot."},
		{"history_errors", int64(s.Errors), counter, "Failed file operations and damaged blocks in the history."},
		{"history_waiting_readers", int64(waiting), gauge, "Requests to /history with a wait parameter that are in progress."},
	}
}
