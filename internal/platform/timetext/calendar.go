package timetext

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// ErrNoTime says that a text has none of the forms of a time.
var ErrNoTime = errors.New("not a time")

// calendar is the parts of a time as it was written. Those that were left out are 0.
type calendar struct {
	year, month, day int
	weekday          string
	relative         string // "today" or "yesterday"

	hasClock                bool
	hour, minute, sec, nano int

	offset *int   // of the zone, in seconds
	zone   string // its abbreviation, in upper case
}

var (
	compactTime = regexp.MustCompile(`^(\d{4})(\d\d)(\d\d)t(\d\d)(\d\d)(\d\d)`)
	isoDate     = regexp.MustCompile(`^(\d{4})[-/](\d\d?)[-/](\d\d?)(?:t(\d\d(?:[-+z].*)?$)|t|$| )`)
	localDate   = regexp.MustCompile(`^\d\d?[-/.]\d\d?[-/.]\d\d`)
	clockTime   = regexp.MustCompile(`(?:^| )(\d\d?)(?::(\d\d)(?::(\d\d)(?:[.,](\d{1,9}))?)?(?: ?([ap])m\b)?| ?([ap])m\b)`)
	zoneOffset  = regexp.MustCompile(`^(?:utc|gmt)?([-+])(\d\d?)(?::?(\d\d))?$`)
	weekdays    = strings.Fields("sunday monday tuesday wednesday thursday friday saturday")
	months      = strings.Fields("january february march april may june july august september october november december")
)

// zoneMinutes are the abbreviations that mean one offset. CST, IST, BST and others mean several, and count only where they are local.
var zoneMinutes = map[string]int{
	"Z": 0, "UT": 0, "UTC": 0, "GMT": 0, "WET": 0, "WEST": 60, "CET": 60, "CEST": 120, "EET": 120, "EEST": 180, "MSK": 180, "SAST": 120,
	"EST": -300, "EDT": -240, "MST": -420, "MDT": -360, "PDT": -420, "AKST": -540, "AKDT": -480, "HST": -600,
	"JST": 540, "KST": 540, "HKT": 480, "SGT": 480, "AWST": 480, "ACST": 570, "ACDT": 630, "AEST": 600, "AEDT": 660, "NZST": 720, "NZDT": 780,
	// Java prints these where the time zone database has only numbers.
	"BRT": -180, "ART": -180, "UYT": -180, "CLT": -240, "CLST": -180, "VET": -240, "BOT": -240, "COT": -300, "PET": -300, "TRT": 180, "IRST": 210,
	"AFT": 270, "UZT": 300, "PKT": 300, "NPT": 345, "MMT": 390, "ICT": 420, "WIB": 420, "MYT": 480, "PHT": 480,
}

func number(digits string) int {
	n, _ := strconv.Atoi(digits) // a pattern has matched them; none is 0
	return n
}

// parseCalendar takes s, which is in lower case, apart. The parts may come in any order.
func parseCalendar(s string) (c calendar, err error) {
	s = compactTime.ReplaceAllString(s, "$1-$2-$3 $4:$5:$6")
	if localDate.MatchString(s) {
		return c, errors.New("the order of day and month is not clear; write the year first, as in 2026-01-02 14:30")
	}
	if m := isoDate.FindStringSubmatch(s); m != nil {
		c.year, c.month, c.day, s = number(m[1]), number(m[2]), number(m[3]), s[len(m[0]):]
		if m[4] != "" { // only the hour
			s = m[4][:2] + ":00" + m[4][2:]
		}
	}
	if m := clockTime.FindStringSubmatch(s); m != nil {
		if !c.setClock(m) {
			return c, ErrNoTime
		}
		s = strings.Replace(s, m[0], " ", 1)
	}
	for _, word := range strings.Fields(strings.ReplaceAll(s, ",", " ")) {
		if !c.setWord(word) {
			return c, ErrNoTime
		}
	}
	return c, nil
}

func (c *calendar) setClock(m []string) (valid bool) {
	c.hasClock, c.hour, c.minute, c.sec, c.nano = true, number(m[1]), number(m[2]), number(m[3]), number((m[4] + "000000000")[:9])
	if half := m[5] + m[6]; half != "" {
		if c.hour < 1 || c.hour > 12 {
			return false
		}
		if c.hour %= 12; half == "p" {
			c.hour += 12
		}
	}
	return c.hour < 24 && c.minute < 60 && c.sec < 60
}

func (c *calendar) setWord(word string) (valid bool) {
	abbreviates := func(name string) bool { return len(word) >= 3 && strings.HasPrefix(name, word) }
	digits := strings.Trim(word, "0123456789") == ""
	switch offset := zoneOffset.FindStringSubmatch(word); {
	case word == "at":
	case (word == "today" || word == "yesterday") && c.relative == "":
		c.relative = word
	case slices.ContainsFunc(weekdays, abbreviates) && c.weekday == "":
		c.weekday = word
	case slices.ContainsFunc(months, abbreviates) && c.month == 0:
		c.month = slices.IndexFunc(months, abbreviates) + 1
	case digits && len(word) == 4 && c.year == 0:
		c.year = number(word)
	case digits && len(word) <= 2 && c.day == 0:
		c.day = number(word)
	case offset != nil && number(offset[2]) < 24 && number(offset[3]) < 60:
		seconds := number(offset[2])*3600 + number(offset[3])*60
		if offset[1] == "-" {
			seconds = -seconds
		}
		valid, c.offset = c.offset == nil || *c.offset == seconds, &seconds
		return valid
	case len(word) <= 5 && strings.Trim(word, "abcdefghijklmnopqrstuvwxyz") == "" && c.zone == "" && c.hasClock:
		c.zone = strings.ToUpper(word)
	default:
		return false
	}
	return true
}

// instant is the time that c stands for.
func (c calendar) instant(now time.Time) (t time.Time, err error) {
	switch hasDate := c.month != 0 || c.day != 0 || c.year != 0; {
	case hasDate && (c.month == 0 || c.day == 0 || c.relative != ""), !hasDate && (!c.hasClock || c.weekday != ""):
		return t, ErrNoTime
	case hasDate && c.year != 0:
		t, err = c.on(c.year, c.month, c.day, now.Location())
	case hasDate:
		if t, err = c.on(now.Year(), c.month, c.day, now.Location()); err == nil && t.After(now.AddDate(0, 0, 1)) {
			t, err = c.on(now.Year()-1, c.month, c.day, now.Location())
		}
	default:
		return c.timeOfDay(now)
	}
	if day := t.Weekday().String(); err == nil && !strings.HasPrefix(strings.ToLower(day), c.weekday) {
		err = fmt.Errorf("%s is a %s", t.Format(time.DateOnly), day)
	}
	return t, err
}

// timeOfDay is today's or yesterday's, whichever was written or is the most recent.
func (c calendar) timeOfDay(now time.Time) (time.Time, error) {
	today := now
	if zone, known := c.fixedZone(); known {
		today = now.In(zone)
	}
	daysAgo := func(days int) (time.Time, error) {
		year, month, day := time.Date(today.Year(), today.Month(), today.Day()-days, 12, 0, 0, 0, time.UTC).Date()
		return c.on(year, int(month), day, now.Location())
	}
	if c.relative == "yesterday" {
		return daysAgo(1)
	}
	t, err := daysAgo(0)
	if err != nil || c.relative != "" || !t.After(now) {
		return t, err
	}
	if t, err = daysAgo(1); err != nil || c.offset != nil || c.zone != "" {
		return t, err
	}
	c.zone = "UTC" // as the console shows it
	if utc, _ := c.timeOfDay(now); utc.After(t) && now.Sub(utc) < 12*time.Hour {
		return t, fmt.Errorf(`it is yesterday's in the local zone, but more recent in UTC; write "yesterday %s" or "%[1]s UTC"`, t.Format(time.TimeOnly))
	}
	return t, nil
}

func (c calendar) fixedZone() (zone *time.Location, known bool) {
	minutes, known := zoneMinutes[c.zone]
	switch {
	case c.offset != nil && *c.offset != 0:
		return time.FixedZone("", *c.offset), true
	case c.offset != nil, known && minutes == 0:
		return time.UTC, true
	}
	return time.FixedZone(c.zone, minutes*60), known
}

// on is c's time of day on a date. Its zone's abbreviation has its local meaning if it has one.
func (c calendar) on(year, month, day int, local *time.Location) (time.Time, error) {
	wall := time.Date(year, time.Month(month), day, c.hour, c.minute, c.sec, c.nano, time.UTC)
	if wall.Day() != day || int(wall.Month()) != month {
		return wall, ErrNoTime
	}
	var readings []time.Time
	for _, near := range []time.Duration{-24 * time.Hour, 24 * time.Hour} { // the offset may change in between
		_, offset := wall.Add(near).In(local).Zone()
		t := wall.Add(-time.Duration(offset) * time.Second).In(local)
		name, actual := t.Zone()
		if actual == offset && (c.zone == "" || strings.EqualFold(c.zone, name)) && !slices.ContainsFunc(readings, t.Equal) {
			readings = append(readings, t)
		}
	}
	switch zone, known := c.fixedZone(); {
	case c.offset == nil && len(readings) == 1:
		return readings[0], nil
	case known:
		return time.Date(year, time.Month(month), day, c.hour, c.minute, c.sec, c.nano, zone), nil
	case len(readings) > 1:
		return wall, fmt.Errorf("the local clock showed it twice; add the offset, %s or %s", readings[0].Format("-0700"), readings[1].Format("-0700"))
	case c.zone == "":
		return wall, errors.New("the local clock skipped it; add the offset, as in 14:30 +0100")
	}
	return wall, fmt.Errorf("the zone %s is not the local one, and is unknown or has several meanings; write its offset, as in 14:30 -0800", c.zone)
}

var (
	spelledUnit = regexp.MustCompile(`(?:^| )(\d+(?:\.\d+)?|an?) ?(seconds?|secs?|minutes?|mins?|hours?|hrs?|days?|weeks?)\b(?:,| and)?`)
	shortUnit   = regexp.MustCompile(`(\d) ([smhdw])\b`)
)

// parseAgo parses a duration before now, whose units may be spelled out.
func parseAgo(s string) (time.Duration, error) {
	s = spelledUnit.ReplaceAllStringFunc(strings.TrimSuffix(s, " ago"), func(part string) string {
		m := spelledUnit.FindStringSubmatch(part)
		if m[1][0] == 'a' {
			m[1] = "1"
		}
		return m[1] + m[2][:1]
	})
	s = shortUnit.ReplaceAllString(s, "$1$2")
	for _, unit := range "wdhm" {
		s = strings.ReplaceAll(s, string(unit)+" ", string(unit))
	}
	return ParseDuration(s)
}
