package console

import (
	"fmt"
	"html/template"
	"net/url"
	"reflect"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"gopherwood/internal/member"
	"gopherwood/zk"
)

// functions are those of the templates.
var functions = template.FuncMap{
	"ago": ago, "when": when, "bytes": byteCount, "count": count, "visible": visible, "node": nodeLink, "session": sessionLink, "asset": func(name string) string { return "static/" + name + "?v=" + assetHash()[name] },
	"rate": rate, "ms": milliseconds, "id": sessionID, "number": member.Number, "duration": func(d time.Duration) string { return milliseconds(float64(d) / float64(time.Millisecond)) },
	"base": func(path string) string { return visible(zk.Base(path)) }, "next": func(i int) int { return i + 1 }, "more": func(n int) string { return plural(int64(n-1), "other") },
}

// visible is a text of users' as one line that shows all that is in it: what would not show, or would make other
// characters show in another order, is written out.
func visible(text string) string { return spelled(text, "") }

// spelled is visible, but for the characters of but.
func spelled(text, but string) string {
	plain := func(r rune) bool {
		return r != utf8.RuneError && (r == ' ' || unicode.IsGraphic(r) && !unicode.Is(unicode.Zs, r)) || strings.ContainsRune(but, r)
	}
	if utf8.ValidString(text) && !strings.ContainsFunc(text, func(r rune) bool { return !plain(r) }) {
		return text
	}
	var b strings.Builder
	for len(text) > 0 {
		r, n := utf8.DecodeRuneInString(text)
		switch {
		case r == utf8.RuneError && n == 1:
			fmt.Fprintf(&b, `\x%02x`, text[0])
		case plain(r):
			b.WriteRune(r)
		case r < 0x80:
			fmt.Fprintf(&b, `\x%02x`, r)
		default:
			fmt.Fprintf(&b, `\u{%x}`, r)
		}
		text = text[n:]
	}
	return b.String()
}

// ago is how long a moment lies back, in steps that don't change all the time: an open page is sent again when its text
// has changed.
func ago(at time.Time) string {
	switch d := time.Since(at); {
	case at.IsZero() || at.UnixMilli() <= 0:
		return "never"
	case d < time.Minute:
		return "under a minute"
	case d < time.Hour:
		return plural(int64(d/time.Minute), "minute")
	case d < 48*time.Hour:
		return plural(int64(d/time.Hour), "hour")
	default:
		return plural(int64(d/(24*time.Hour)), "day")
	}
}

func plural(n int64, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return count(n) + " " + what + "s"
}

// when is a moment to the second.
func when(at time.Time) string { return at.UTC().Format("2006-01-02 15:04:05 UTC") }

// whole is a whole number of any type: templates don't know generic functions.
func whole(n any) int64 {
	v := reflect.ValueOf(n)
	if v.CanUint() {
		return int64(v.Uint())
	}
	return v.Int()
}

// count is a whole number with its thousands apart.
func count(n any) string {
	text := strconv.FormatInt(whole(n), 10)
	start := len(text) % 3
	if start == 0 || text[:start] == "-" {
		start += 3
	}
	var b strings.Builder
	b.WriteString(text[:min(start, len(text))])
	for i := start; i < len(text); i += 3 {
		b.WriteString("," + text[i:i+3])
	}
	return b.String()
}

// byteCount is a size for people.
func byteCount(n any) string {
	const units = "KMGT"
	v, unit := float64(whole(n)), -1
	if v < 1024 {
		return strconv.FormatInt(whole(n), 10) + " B"
	}
	for v >= 1024 && unit < len(units)-1 {
		v /= 1024
		unit++
	}
	return strconv.FormatFloat(v, 'f', digits(v), 64) + " " + units[unit:unit+1] + "iB"
}

func digits(v float64) int {
	if v < 10 {
		return 1
	}
	return 0
}

// rate is requests a second; below zero: it isn't known yet.
func rate(v float64) string {
	switch {
	case v < 0:
		return "–"
	case v > 0 && v < 0.1:
		return "<0.1"
	case v < 10:
		return strings.TrimSuffix(strconv.FormatFloat(v, 'f', 1, 64), ".0")
	}
	return count(int64(v + 0.5))
}

func milliseconds(v float64) string { return strconv.FormatFloat(v, 'f', digits(v), 64) + " ms" }

// nodeLink leads to a node in the tree.
func nodeLink(path string) string { return "tree?path=" + url.QueryEscape(path) }

// sessionLink leads to a session.
func sessionLink(id int64) string { return "clients?session=" + sessionID(id) }

// sessionID is how ZooKeeper prints one.
func sessionID(id int64) string { return "0x" + strconv.FormatUint(uint64(id), 16) }
