package webui

import (
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/dustin/go-humanize"
)

// Visible is a text of users' as one line that shows all that is in it: what would not show, or would make other
// characters show in another order, is written out.
func Visible(text string) string { return Spelled(text, "") }

// Spelled is [Visible], but for the characters of but.
func Spelled(text, but string) string {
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

// Plural is a count and a noun.
func Plural(n int64, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return Count(n) + " " + what + "s"
}

// whole is a whole number of any type: templates don't know generic functions.
func whole(n any) int64 {
	v := reflect.ValueOf(n)
	if v.CanUint() {
		return int64(v.Uint())
	}
	return v.Int()
}

// Count is a whole number with its thousands apart.
func Count(n any) string { return humanize.Comma(whole(n)) }

// Bytes is a size for people.
func Bytes(n any) string {
	const units = "KMGTP"
	v, unit := float64(whole(n)), -1
	if v < 1024 {
		return strconv.FormatInt(whole(n), 10) + " B"
	}
	for v >= 1024 && unit < len(units)-1 {
		v /= 1024
		unit++
	}
	return strconv.FormatFloat(v, 'f', Digits(v), 64) + " " + units[unit:unit+1] + "iB"
}

// Digits is how many decimal places a number is shown with.
func Digits(v float64) int {
	if v < 10 {
		return 1
	}
	return 0
}
