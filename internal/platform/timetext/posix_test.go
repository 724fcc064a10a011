package timetext

import (
	"testing"
	"time"
)

func TestPOSIXZones(t *testing.T) {
	summer := time.Date(2026, 7, 1, 12, 0, 0, 0, time.UTC)
	for rule, want := range map[string]string{
		"JST-9": "21:00 JST", "EST5": "07:00 EST", "CET-1CEST,M3.5.0,M10.5.0/3": "14:00 CEST", "<+0545>-5:45": "17:45 +0545", "Europe/Berlin": "", "": "",
	} {
		got := ""
		if zone := posixLocation(rule); zone != nil {
			got = summer.In(zone).Format("15:04 MST")
		}
		if got != want {
			t.Errorf("TZ=%s: %q, want %q", rule, got, want)
		}
	}
}
