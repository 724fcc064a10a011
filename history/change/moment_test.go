package change_test

import (
	"strings"
	"testing"
	"time"

	"gopherwood/history/change"
)

func TestParseMoment(t *testing.T) {
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.FixedZone("EET", 2*60*60))
	for text, want := range map[string]string{
		"0x1f": "0x1f", "0X1F": "0x1f", "31": "0x1f", "0": "0x0",
		"Now":                       "now",
		"10m":                       "2026-03-01T11:50:00+02:00",
		" 10m  AGO ":                "2026-03-01T11:50:00+02:00",
		"1h30m":                     "2026-03-01T10:30:00+02:00",
		"7d":                        "2026-02-22T12:00:00+02:00",
		"1w1.5d1h":                  "2026-02-20T23:00:00+02:00",
		"9:05":                      "2026-03-01T09:05:00+02:00",
		"12:00":                     "2026-03-01T12:00:00+02:00",
		"14:30:05":                  "2026-02-28T14:30:05+02:00",
		"today 14:30":               "2026-03-01T14:30:00+02:00",
		"yesterday 09:30":           "2026-02-28T09:30:00+02:00",
		"2026-01-02":                "2026-01-02T00:00:00+02:00",
		"2026-01-02 14:30":          "2026-01-02T14:30:00+02:00",
		"2026-01-02 14:30:05.250":   "2026-01-02T14:30:05.25+02:00",
		"2026-01-02 14:30:05 UTC":   "2026-01-02T14:30:05Z",
		"2026-01-02 14:30:05 EET":   "2026-01-02T14:30:05+02:00",
		"2026-01-02T14:30:05Z":      "2026-01-02T14:30:05Z",
		"2026-01-02T14:30:05-05:00": "2026-01-02T14:30:05-05:00",
	} {
		if m, err := change.ParseMoment(text, now); err != nil || m.String() != want {
			t.Errorf("%q: got %v, %v; want %s", text, m, err, want)
		}
	}
	for _, text := range []string{"", "0x", "-1", "-10m", "1d-1h", "1_000", "0x8000000000000000", "d", "1y", "99999w", "25:00", "2026-01-02 14:30:05 PST", "yesterday", "2026-02-30"} {
		if m, err := change.ParseMoment(text, now); err == nil || !strings.Contains(err.Error(), "14:30") {
			t.Errorf("%q: got %v, %v", text, m, err)
		}
	}
}

func TestMonthsAreNotMinutes(t *testing.T) {
	for _, text := range []string{"6M", "6M ago", "1.5M", "1M2d", "1h30M"} {
		m, err := change.ParseMoment(text, time.Now())
		_, durationErr := change.ParseDuration(text)
		for _, err := range []error{err, durationErr} {
			if err == nil || !strings.Contains(err.Error(), "180d") {
				t.Errorf("%q: got %v, %v", text, m, err)
			}
		}
	}
}
