package cliutil

import (
	"io"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Escaped spells out the control characters of a text that somebody else has chosen, as Go does, so that it can't
// command a terminal or forge a line. All other characters stay as they are.
func Escaped(text string) string { return escapedBut(text, "") }

func escapedBut(text, keep string) string {
	escapes := func(r rune) bool {
		return (unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r)) && !strings.ContainsRune(keep, r)
	}
	if !strings.ContainsFunc(text, escapes) {
		return text
	}
	var b strings.Builder
	for len(text) > 0 {
		r, n := utf8.DecodeRuneInString(text)
		if escapes(r) {
			b.WriteString(strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
		} else {
			b.WriteString(text[:n])
		}
		text = text[n:]
	}
	return b.String()
}

// escaping is a writer for tables and reports: of control characters it passes on only newlines and tabs.
type escaping struct{ w io.Writer }

// Write implements io.Writer.
func (e escaping) Write(b []byte) (int, error) {
	if _, err := io.WriteString(e.w, escapedBut(string(b), "\n\t")); err != nil {
		return 0, err
	}
	return len(b), nil
}
