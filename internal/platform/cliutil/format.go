package cliutil

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"unicode"
	"unicode/utf8"
)

// Hex formats a zxid or session ID as ZooKeeper does.
func Hex(v int64) string { return fmt.Sprintf("%#x", uint64(v)) }

// Printable is a path for a terminal: others have chosen it.
func Printable(path string) string {
	q := fmt.Sprintf("%q", path)
	return q[1 : len(q)-1]
}

// Emit prints v as one line of JSON if asJSON is set, or else calls text, whose control characters it spells out.
func Emit(w io.Writer, asJSON bool, v any, text func(w io.Writer) error) error {
	return EmitData(w, asJSON, v, func(w io.Writer) error { return text(escaping{w}) })
}

// EmitText is Emit for a text that fits in memory. It is written at once, so text has no errors to check.
func EmitText(w io.Writer, asJSON bool, v any, text func(w io.Writer)) error {
	return Emit(w, asJSON, v, func(w io.Writer) error {
		var b bytes.Buffer
		text(&b)
		_, err := b.WriteTo(w)
		return err
	})
}

// EmitData is Emit for a node's data, which are printed as they are, like cat does.
func EmitData(w io.Writer, asJSON bool, v any, text func(w io.Writer) error) error {
	if asJSON {
		b, err := JSON(v)
		if err == nil {
			_, err = w.Write(append(b, '\n'))
		}
		return err
	}
	return text(w)
}

// OrDash returns s, or "-" if it is empty.
func OrDash(s string) string { return cmp.Or(s, "-") }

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

// NewTable returns a writer that aligns columns, and has their headings. Tabs separate the cells of a row.
func NewTable(w io.Writer, headings string) *tabwriter.Writer {
	t := tabwriter.NewWriter(w, 0, 4, 2, ' ', 0)
	fmt.Fprintln(t, headings)
	return t
}
