package health

import (
	"strings"
	"testing"
	"time"

	"gopherwood/history/change"
	"gopherwood/internal/cluster/doctor"
)

func TestHistory(t *testing.T) {
	now := time.UnixMilli(1 << 40)
	status := func(held, maxAge time.Duration, bytes int64) change.Status {
		return change.Status{
			Enabled: true, Bytes: bytes, MaxBytes: 1 << 30, MaxAgeMs: maxAge.Milliseconds(), Intervals: []change.Interval{{FromMs: now.Add(-held).UnixMilli()}},
		}
	}
	const week = 7 * 24 * time.Hour
	for name, c := range map[string]struct {
		status change.Status
		want   string
	}{
		"disabled":               {},
		"young":                  {status: status(time.Minute, week, 1<<20)},
		"full, half a day":       {status: status(12*time.Hour, week, 1<<30)},
		"full, short on purpose": {status: status(7*time.Minute, 10*time.Minute, 1<<30)},
		"full, minutes":          {status(7*time.Minute, week, 1<<30), "only 7m0s, because it is limited to 1024 MiB"},
		"failing":                {change.Status{Enabled: true, Problem: "disk full"}, "cannot record history: disk full"},
	} {
		r := &doctor.Report{Healthy: true}
		checkHistory(r, c.status, 1, now)
		if found := len(r.Findings) > 0; !r.Healthy || found != (c.want != "") || found && !strings.Contains(r.Findings[0].What, c.want) {
			t.Errorf("%s: %+v, want %q", name, r, c.want)
		}
	}
}
