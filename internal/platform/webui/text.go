package webui

import (
	"fmt"
	"html/template"
	"reflect"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"
	"golang.org/x/text/unicode/norm"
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

// blank matches the characters without a shape that [Visible] may keep: joiners, fillers and variation selectors.
const blank = `[\x{34f}\x{61c}\x{115f}\x{1160}\x{17b4}\x{17b5}\x{180b}-\x{180f}\x{200b}-\x{200f}\x{2800}\x{3164}` +
	`\x{fe00}-\x{fe0f}\x{ffa0}\x{e0020}-\x{e01ef}]`

var (
	hiddenSpaces = regexp.MustCompile(`^ +| +$| */ *|  +`)
	spaceSigns   = strings.NewReplacer(" ", SpaceSign)
	blanks       = regexp.MustCompile(blank)
	// strayBlanks begin a word, or follow a letter of a script that does not need them.
	strayBlanks = regexp.MustCompile(`(^|[/ \p{Latin}\p{Greek}\p{Cyrillic}\p{Han}\p{Hangul}])\pM*` + blank + `+`)
	// clusters are characters with what attaches to them, unless all is ASCII. A semicolon may end an HTML entity.
	clusters = regexp.MustCompile(`[^;]?([\pM\x{1160}-\x{11ff}]|` + blank + `)+|[^[:ascii:]]`)
	// deceptive clusters have an unusual space, or a blank that is not part of an emoji.
	deceptive = regexp.MustCompile(`[^ \P{Zs}]|\x{200b}|^[^\p{So}\p{Sk}].*` + blank)
)

// Name is [Visible] for a name or a path. It also spells out the invisible characters that the script does not need,
// and has [SpaceSign] for spaces that repeat, or begin or end a name.
func Name(text string) string {
	spell := func(s string) string { return fmt.Sprintf(`\u{%x}`, []rune(s)[0]) }
	text = strings.ReplaceAll(Visible(text), SpaceSign, spell(SpaceSign))
	text = strayBlanks.ReplaceAllStringFunc(text, func(s string) string { return blanks.ReplaceAllStringFunc(s, spell) })
	return hiddenSpaces.ReplaceAllStringFunc(text, spaceSigns.Replace)
}

// MarkedName is [Name] as HTML, which also marks what looks like other text: deceptive clusters, and those not in NFC.
func MarkedName(text string) template.HTML {
	return template.HTML(clusters.ReplaceAllStringFunc(template.HTMLEscapeString(Name(text)), func(s string) string {
		if norm.NFC.IsNormalString(s) && !deceptive.MatchString(s) {
			return s
		}
		codes := strings.Trim(fmt.Sprintf("%U", []rune(s)), "[]")
		return fmt.Sprintf(`<span class="space" title="%s">%s</span>`, codes, s)
	}))
}

// Plural is a count and a noun.
func Plural(n int64, what string) string { return english.Plural(int(n), what, "") }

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
func Bytes(n any) string { return humanize.IBytes(uint64(max(0, whole(n)))) }
