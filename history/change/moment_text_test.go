package change

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"
)

func location(t testing.TB, name string) *time.Location {
	zone, err := time.LoadLocation(name)
	if err != nil {
		t.Fatal(err)
	}
	return zone
}

func TestPastedTimes(t *testing.T) {
	now := time.Date(2026, 1, 2, 10, 0, 0, 0, location(t, "America/New_York"))
	for want, texts := range map[string][]string{
		"2026-01-02T14:30:05Z": {
			"Fri Jan  2 09:30:05 EST 2026", "Fri Jan  2 02:30:05 PM UTC 2026", "Fri 02 Jan 2026 09:30:05 AM EST", "Fri  2 Jan 14:30:05 GMT 2026",
			"Fri, 02 Jan 2026 15:30:05 +0100", "2026-01-02T20:00:05+05:30", "2026-01-02 09:30:05-05:00", "Fri Jan  2 11:30:05 -03 2026",
			"ctime = Fri Jan 02 15:30:05 CET 2026", "Fri Jan 02 22:30:05 GMT+08:00 2026", "2026-01-02 14:30:05 UTC", "14:30:05 UTC", "9:30:05",
			"20260102T143005Z", "@1767364205", "Jan  2 09:30:05",
		},
		"2026-01-02T14:30:05.12Z": {
			"2026-01-02 09:30:05,120", "2026-01-02T14:30:05,120000000+00:00", "2026-01-02 09:30:05.120000000-05:00",
			"2026-01-02 14:30:05.120 UTC (2026-01-02 09:30:05.120 EST)",
		},
		"2026-01-02T14:00:00Z": {"2026-01-02T09-05:00", "2026-01-02T14:00+00:00", "9am", "an hour ago", "60 minutes ago"},
		"2026-01-02T05:00:00Z": {"2026-01-02", "12:00 AM"},
		"2026-01-01T17:00:00Z": {"yesterday 12pm", "17:00 UTC"},
		"2025-12-31T17:00:00Z": {"Dec 31 12:00"},
		"2025-11-02T05:30:00Z": {"2025-11-02 01:30 EDT", "2025-11-02 01:30 -0400"},
		"2025-11-02T06:30:00Z": {"2025-11-02 01:30 EST"},
	} {
		for _, text := range texts {
			if m, err := ParseMoment(text, now); err != nil || m.Time.UTC().Format(time.RFC3339Nano) != want {
				t.Errorf("%q: %v, %v; want %s", text, m, err, want)
			}
		}
	}
	for text, want := range map[string]string{
		"2025-11-02 01:30": "twice", "2025-03-09 02:30": "skipped", "0830": "colon", "01/02/2026 14:30": "day and month",
		"2.1.2026": "day and month", "14:30 CST": "several meanings", "14:30": "more recent in UTC", "Thu Jan 2 09:30:05 EST 2026": "Friday",
		"2026-02-30": "neither", "13:00 pm": "neither", "9:30 +0100 +0200": "neither",
	} {
		if m, err := ParseMoment(text, now); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, %v; want an error with %q", text, m, err, want)
		}
	}
}

func TestPrintedTimesRoundTrip(t *testing.T) {
	layouts := []string{
		time.UnixDate, time.RFC1123, time.RFC1123Z, time.RFC3339, "Mon Jan _2 03:04:05 PM MST 2006", "Mon 02 Jan 2006 03:04:05 PM MST",
		"Mon _2 Jan 15:04:05 MST 2006", "2006-01-02 15:04:05-07:00", "2006-01-02 15:04:05.000 MST", "2006-01-02 15:04:05 -0700 MST",
	}
	rng := rand.New(rand.NewPCG(1, 2))
	for _, name := range strings.Fields(`UTC America/Chicago America/Los_Angeles America/St_Johns America/Sao_Paulo Europe/London
		Europe/Dublin Europe/Berlin Asia/Kolkata Asia/Kathmandu Asia/Shanghai Australia/Lord_Howe Pacific/Chatham Pacific/Guam`) {
		now := time.Date(2027, 1, 1, 0, 0, 0, 0, location(t, name))
		for range 20 {
			at := now.Add(-time.Duration(rng.IntN(365*24*3600)) * time.Second)
			if _, change := at.ZoneBounds(); !change.IsZero() && rng.IntN(2) == 0 {
				at = change.Add(time.Duration(rng.IntN(7200)-3600) * time.Second)
			}
			for _, layout := range layouts {
				if m, err := ParseMoment(at.Format(layout), now); err != nil || !m.Time.Equal(at) {
					t.Fatalf("%q in %s: %v, %v", at.Format(layout), name, m, err)
				}
			}
		}
	}
}

func FuzzMomentText(f *testing.F) {
	for _, text := range []string{"Fri Jan  2 02:30:05 PM UTC 2026", "2026-01-02T09-05:00", "1 day, 2 hours ago", "@1.5", "0x1f", ""} {
		f.Add(text)
	}
	now := time.Date(2026, 1, 2, 10, 0, 0, 0, location(f, "America/New_York"))
	f.Fuzz(func(t *testing.T, text string) {
		m, err := ParseMoment(text, now)
		if err != nil || m.IsTime && m.Time.Year() < 1900 { // RFC 3339 drops the seconds of a local mean time's offset
			return
		}
		if again, err := ParseMoment(m.String(), now); err != nil || again.Zxid != m.Zxid || !again.Time.Equal(m.Time) {
			t.Errorf("%q is %v, which is parsed as %v, %v", text, m, again, err)
		}
	})
}
