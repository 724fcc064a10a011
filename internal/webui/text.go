package webui

import (
	"fmt"
	"html/template"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/dustin/go-humanize"
)

// Visible is a text of users' as one line that shows all that is in it: what would not show, or would make other
// characters show in another order, is written out.
func Visible(text string) string { return Spelled(text, "") }

// joiners are the invisible characters that scripts and emoji need: they join or separate letters, mark the direction
// of punctuation, or form a flag. They stay after a character outside ASCII; elsewhere they are more likely a mistake.
var joiners = &unicode.RangeTable{
	R16: []unicode.Range16{{Lo: 0x61c, Hi: 0x61c, Stride: 1}, {Lo: 0x200b, Hi: 0x200f, Stride: 1}},
	R32: []unicode.Range32{{Lo: 0xe0020, Hi: 0xe007f, Stride: 1}},
}

// Spelled is [Visible], but for the characters of but.
func Spelled(text, but string) string {
	var b strings.Builder
	for joinable := false; len(text) > 0; {
		r, n := utf8.DecodeRuneInString(text)
		plain := (r != utf8.RuneError && unicode.IsGraphic(r)) || strings.ContainsRune(but, r) ||
			unicode.Is(unicode.Prepended_Concatenation_Mark, r) || (joinable && unicode.Is(joiners, r))
		switch {
		case plain:
			b.WriteRune(r)
		case n == 1:
			fmt.Fprintf(&b, `\x%02x`, text[0])
		default:
			fmt.Fprintf(&b, `\u{%x}`, r)
		}
		text, joinable = text[n:], plain && n > 1
	}
	return b.String()
}

// SpaceSign stands for a space that a reader would overlook.
const SpaceSign = "␣"

var (
	hiddenSpaces = regexp.MustCompile(`^ +| +$| */ *|  +`)
	spaceSigns   = strings.NewReplacer(" ", SpaceSign)
	otherSpaces  = regexp.MustCompile(`[^ \P{Zs}]`)
)

// Name is [Visible] for a name or a path, with [SpaceSign] for spaces that repeat, or begin or end a name.
func Name(text string) string {
	text = strings.ReplaceAll(Visible(text), SpaceSign, `\u{2423}`)
	return hiddenSpaces.ReplaceAllStringFunc(text, spaceSigns.Replace)
}

// MarkedName is [Name] as HTML, which also marks the spaces other than U+0020.
func MarkedName(text string) template.HTML {
	return template.HTML(otherSpaces.ReplaceAllStringFunc(template.HTMLEscapeString(Name(text)), func(s string) string {
		return fmt.Sprintf(`<span class="space" title="%U">%s</span>`, []rune(s)[0], s)
	}))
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
