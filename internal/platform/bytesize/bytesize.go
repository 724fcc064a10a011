// Package bytesize parses sizes, in the same way for all flags and settings.
package bytesize

import (
	"errors"
	"math"
	"regexp"
	"strconv"
	"strings"
)

var syntax = regexp.MustCompile(`^([0-9]+(?:\.[0-9]+)?) ?(?:([kmgtp])(i?))?(b?)$`)

// limit leaves room for sums of sizes.
const limit = math.MaxInt64 / 2

// Parse returns the bytes of a number with an optional unit, whose case does not matter. G, Gi and GiB are powers of
// 1,024, GB is a power of 1,000, and a number without a unit is in bytes.
func Parse(text string) (int64, error) {
	m := syntax.FindStringSubmatch(strings.ToLower(text))
	if m == nil {
		return 0, errors.New("use a number and a unit, such as 100MiB, 1.5GiB or 200MB")
	}
	size, _ := strconv.ParseFloat(m[1], 64) // too many digits give infinity
	base := 1024.0
	if m[3] == "" && m[4] != "" {
		base = 1000
	}
	if m[2] != "" {
		size *= math.Pow(base, float64(1+strings.Index("kmgtp", m[2])))
	}
	switch {
	case size >= limit:
		return 0, errors.New("it is out of range; use less than 4096PiB")
	case m[2]+m[4] == "" && size != math.Trunc(size):
		return 0, errors.New("a fraction needs a unit, as in 1.5GiB")
	case size > 0 && size < 1: // 0 turns many things off
		return 0, errors.New("it is out of range, being less than a byte")
	}
	return int64(size), nil
}

var bitUnit = regexp.MustCompile(`[KMGTP]b$`)

// ParseRate returns bytes per second. It needs a unit, which "/s" may follow, and refuses those that networks use for
// bits.
func ParseRate(text string) (int64, error) {
	text = strings.TrimSuffix(text, "/s")
	if bitUnit.MatchString(text) || strings.TrimRight(text, "0123456789") != text {
		return 0, errors.New("use a number and a unit of bytes, such as 100MiB, 1.5GiB or 200MB")
	}
	return Parse(text)
}
