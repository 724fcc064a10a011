package change

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"gopherwood/internal/platform/timetext"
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
	s := timetext.Normalize(text)
	digits, base := s, 10
	if hex, ok := strings.CutPrefix(s, "0x"); ok {
		digits, base = hex, 16
	}
	if zxid, err := strconv.ParseUint(digits, base, 63); err == nil && base == 10 && len(s) > 1 && s[0] == '0' {
		return Moment{}, fmt.Errorf("%q is ambiguous: write a time of day with a colon, as in 14:30, and a zxid as %#x", text, zxid)
	} else if err == nil {
		return Moment{Zxid: int64(zxid)}, nil
	}
	switch t, err := timetext.Parse(text, now); {
	case err == nil:
		return Moment{Time: t, IsTime: true, IsNow: s == "now"}, nil
	case !errors.Is(err, timetext.ErrNoTime):
		return Moment{}, err
	}
	return Moment{}, fmt.Errorf("%q is neither a zxid nor a time: use a form such as 0x1f, 10m, 7d, 14:30, "+
		`"yesterday 14:30", "2026-01-02 14:30 UTC", 2026-01-02T14:30:00Z or now`, text)
}

// ParseDuration is time.ParseDuration for durations without a sign, which may begin with weeks ("w") and days ("d") of
// 24 hours: "2w", "1d12h".
func ParseDuration(text string) (time.Duration, error) { return timetext.ParseDuration(text) }
