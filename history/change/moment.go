package change

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Moment is a point in history: a zxid, or a time, which stands for the last zxid stamped at or before it.
type Moment struct {
	Zxid   int64
	Time   time.Time
	IsTime bool
	// IsNow says that it stands for every write acknowledged so far. Time is then only this machine's idea of that:
	// the leader, whose clock stamps the writes, may be ahead.
	IsNow bool
}

// String is "now", the time in RFC 3339 format, or the zxid in hexadecimal. ParseMoment accepts them all.
func (m Moment) String() string {
	switch {
	case m.IsNow:
		return "now"
	case m.IsTime:
		return m.Time.Format(time.RFC3339Nano)
	}
	return fmt.Sprintf("%#x", m.Zxid)
}

// ParseMoment parses a zxid or a time:
//
//	0x1f, 31                      a zxid
//	now                           see Moment.IsNow
//	10m, 10m ago, 1h30m, 7d       that long before now (see ParseDuration)
//	14:30, 14:30:05               the most recent such time of day
//	today 14:30, yesterday 14:30
//	2026-01-02, 2026-01-02 14:30  a date alone is its first instant
//	2026-01-02 14:30:00 UTC       or with the abbreviation of now's location
//	2026-01-02T14:30:00Z          RFC 3339
//
// A time without a zone is in now's location. Case does not matter, except that the unit M is rejected.
func ParseMoment(text string, now time.Time) (Moment, error) {
	if err := checkUnits(text); err != nil {
		return Moment{}, err
	}
	s := strings.ToLower(strings.Join(strings.Fields(text), " "))
	digits, base := s, 10
	if hex, ok := strings.CutPrefix(s, "0x"); ok {
		digits, base = hex, 16
	}
	if zxid, err := strconv.ParseUint(digits, base, 63); err == nil {
		return Moment{Zxid: int64(zxid)}, nil
	}
	if t, ok := parseTime(s, now); ok {
		return Moment{Time: t, IsTime: true, IsNow: s == "now"}, nil
	}
	return Moment{}, fmt.Errorf("%q is neither a zxid nor a time: use a form such as 0x1f, 10m, 7d, 14:30, "+
		`"yesterday 14:30", "2026-01-02 14:30", 2026-01-02T14:30:00Z or now`, text)
}

// parseTime parses s, which is in lower case.
func parseTime(s string, now time.Time) (time.Time, bool) {
	if s == "now" {
		return now, true
	}
	if d, err := ParseDuration(strings.TrimSuffix(s, " ago")); err == nil {
		return now.Add(-d), true
	}
	if clock, ok := strings.CutPrefix(s, "today "); ok {
		return timeOfDay(clock, now, 0)
	}
	if clock, ok := strings.CutPrefix(s, "yesterday "); ok {
		return timeOfDay(clock, now, -1)
	}
	if t, ok := timeOfDay(s, now, 0); ok {
		if t.After(now) {
			return timeOfDay(s, now, -1)
		}
		return t, true
	}
	s = strings.ToUpper(strings.Replace(s, " ", "T", 1))
	// Package time would take an unknown abbreviation for UTC.
	if t, err := time.ParseInLocation("2006-01-02T15:04:05 MST", s, now.Location()); err == nil {
		return t, t.Location() == now.Location() || t.Location() == time.UTC
	}
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04Z07:00", "2006-01-02T15:04:05", "2006-01-02T15:04", time.DateOnly} {
		if t, err := time.ParseInLocation(layout, s, now.Location()); err == nil {
			return t, true
		}
	}
	return time.Time{}, false
}

// timeOfDay returns the time of day s on the date that is the given number of days after now's.
func timeOfDay(s string, now time.Time, days int) (time.Time, bool) {
	for _, layout := range []string{time.TimeOnly, "15:04"} {
		if t, err := time.Parse(layout, s); err == nil {
			year, month, day := now.Date()
			return time.Date(year, month, day+days, t.Hour(), t.Minute(), t.Second(), t.Nanosecond(), now.Location()), true
		}
	}
	return time.Time{}, false
}

var monthsOrMinutes = regexp.MustCompile(`[0-9.]M($|[^Ss])`)

// checkUnits rejects the unit M. Where it is meant as months, taking it for minutes would purge nearly everything.
func checkUnits(text string) error {
	if monthsOrMinutes.MatchString(text) {
		return fmt.Errorf("%q is ambiguous: write m for minutes (6m), and months as days (180d)", text)
	}
	return nil
}

var longUnit = regexp.MustCompile(`^([0-9]+(?:\.[0-9]+)?)([dw])`)

// ParseDuration is time.ParseDuration for durations without a sign, which may begin with weeks ("w") and days ("d") of
// 24 hours: "2w", "1d12h".
func ParseDuration(text string) (time.Duration, error) {
	if err := checkUnits(text); err != nil {
		return 0, err
	}
	invalid := fmt.Errorf("%q is not a duration: use a form such as 90s, 10m, 1h30m, 7d or 2w", text)
	var total time.Duration
	for rest := text; ; {
		part, scale := rest, time.Duration(1)
		if m := longUnit.FindStringSubmatch(rest); m != nil {
			part, scale, rest = m[1]+"h", 24, rest[len(m[0]):]
			if m[2] == "w" {
				scale *= 7
			}
		} else {
			rest = ""
		}
		d, err := time.ParseDuration(part)
		if err != nil || part[0] == '-' || part[0] == '+' || d > (math.MaxInt64-total)/scale {
			return 0, invalid
		}
		if total += d * scale; rest == "" {
			return total, nil
		}
	}
}
