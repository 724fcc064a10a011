package change

import (
	"errors"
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
//	10m, 1h30m, 10 minutes ago    that long before now (see ParseDuration)
//	14:30, 14:30:05 UTC, 2:30pm   the most recent such time of day
//	today 14:30, yesterday 14:30
//	2026-01-02, 2026-01-02 14:30  a date alone is its first instant
//	2026-01-02T14:30:00Z          RFC 3339
//	Fri Jan 2 14:30:00 UTC 2026   and the other English forms of Java and date(1)
//	@1767364200                   seconds since 1970
//
// A time without a zone is in now's location. A zone is an offset or an abbreviation. Case does not matter. What could mean
// two things is an error: the unit M, a number with a leading zero, a local time that occurred twice, and so on.
func ParseMoment(text string, now time.Time) (Moment, error) {
	if err := checkUnits(text); err != nil {
		return Moment{}, err
	}
	s := decoration.ReplaceAllString(strings.ToLower(strings.Join(strings.Fields(text), " ")), "")
	digits, base := s, 10
	if hex, ok := strings.CutPrefix(s, "0x"); ok {
		digits, base = hex, 16
	}
	if zxid, err := strconv.ParseUint(digits, base, 63); err == nil && base == 10 && len(s) > 1 && s[0] == '0' {
		return Moment{}, fmt.Errorf("%q is ambiguous: write a time of day with a colon, as in 14:30, and a zxid as %#x", text, zxid)
	} else if err == nil {
		return Moment{Zxid: int64(zxid)}, nil
	}
	switch t, err := parseTime(s, now); {
	case err == nil:
		return Moment{Time: t, IsTime: true, IsNow: s == "now"}, nil
	case !errors.Is(err, errNoTime):
		return Moment{}, fmt.Errorf("%q is ambiguous: %w", text, err)
	}
	return Moment{}, fmt.Errorf("%q is neither a zxid nor a time: use a form such as 0x1f, 10m, 7d, 14:30, "+
		`"yesterday 14:30", "2026-01-02 14:30 UTC", 2026-01-02T14:30:00Z or now`, text)
}

var (
	// decoration is what gets copied along: the label of a Stat's field, or the same time in another zone.
	decoration = regexp.MustCompile(`^(?:[cmp]?(?:zxid|time) ?[=:]? )| \(.*\)$`)
	unixTime   = regexp.MustCompile(`^@(\d{1,11})(?:\.(\d{1,9}))?$`)
)

// parseTime parses s, which is in lower case.
func parseTime(s string, now time.Time) (time.Time, error) {
	if s == "now" {
		return now, nil
	}
	if m := unixTime.FindStringSubmatch(s); m != nil {
		seconds, _ := strconv.ParseInt(m[1], 10, 64) // the pattern has checked them
		return time.Unix(seconds, int64(number((m[2] + "000000000")[:9]))).In(now.Location()), nil
	}
	if d, err := parseAgo(s); err == nil {
		return now.Add(-d), nil
	}
	c, err := parseCalendar(s)
	if err != nil {
		return time.Time{}, err
	}
	return c.instant(now)
}

var monthsOrMinutes = regexp.MustCompile(`[0-9.]M($|[^SsIi])`)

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
