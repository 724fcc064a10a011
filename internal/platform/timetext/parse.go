package timetext

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Normalize returns a pasted text in lower case, without extra spaces and without what gets copied along.
func Normalize(text string) string {
	return decoration.ReplaceAllString(strings.ToLower(strings.Join(strings.Fields(text), " ")), "")
}

// Parse parses a time in the forms that change.ParseMoment documents. Its error is ErrNoTime, or says why the text is
// ambiguous.
func Parse(text string, now time.Time) (time.Time, error) {
	if err := checkUnits(text); err != nil {
		return time.Time{}, err
	}
	t, err := parseTime(Normalize(text), now)
	if err != nil && !errors.Is(err, ErrNoTime) {
		err = fmt.Errorf("%q is ambiguous: %w", text, err)
	}
	return t, err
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
