package cliutil

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Escaped spells out the control characters of a text that somebody else has chosen, as Go does, so that it can't
// command a terminal or forge a line. All other characters stay as they are.
func Escaped(text string) string { return escapedBut(text, "") }

func isControl(r rune) bool { return unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) }

// EscapedLines is Escaped for a text of several lines: newlines and tabs stay. Bytes that are not UTF-8 are replaced.
func EscapedLines(text string) string { return escapedBut(strings.ToValidUTF8(text, "\uFFFD"), "\n\t") }

// JSON is json.Marshal, which also escapes the control characters that JSON allows in strings.
func JSON(v any) ([]byte, error) {
	b, err := json.Marshal(v)
	mayBeControl := func(c byte) bool { return c > '~' }
	if err != nil || !slices.ContainsFunc(b, mayBeControl) {
		return b, err
	}
	escaped := make([]byte, 0, len(b))
	for _, r := range string(b) {
		if isControl(r) {
			escaped = fmt.Appendf(escaped, `\u%04x`, r)
		} else {
			escaped = utf8.AppendRune(escaped, r)
		}
	}
	return escaped, nil
}

func escapedBut(text, keep string) string {
	escapes := func(r rune) bool { return isControl(r) && !strings.ContainsRune(keep, r) }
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
