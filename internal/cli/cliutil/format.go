package cliutil

import (
	"fmt"
	"io"
	"strings"
)

// Hex formats a zxid or session ID as ZooKeeper does.
func Hex(v int64) string { return fmt.Sprintf("%#x", uint64(v)) }

// ShellWord is s as one word of a command that somebody copies into a shell. Control characters are spelled out, in the
// $'...' form.
func ShellWord(s string) string {
	if strings.ContainsFunc(s, isControl) {
		var b strings.Builder
		for _, c := range []byte(s) {
			if c < ' ' || c > '~' || c == '\\' || c == '\'' {
				fmt.Fprintf(&b, `\%03o`, c)
			} else {
				b.WriteByte(c)
			}
		}
		return "$'" + b.String() + "'"
	}
	plain := func(r rune) bool {
		return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("/._-+:@%,=", r)
	}
	if s != "" && strings.IndexFunc(s, func(r rune) bool { return !plain(r) }) < 0 {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}

// Printable is a path for a terminal: others have chosen it.
func Printable(path string) string {
	q := fmt.Sprintf("%q", path)
	return q[1 : len(q)-1]
}

// Emit prints v as one line of JSON if asJSON is set, or else calls text, whose control characters it spells out.
func Emit(w io.Writer, asJSON bool, v any, text func(w io.Writer) error) error {
	return EmitData(w, asJSON, v, func(w io.Writer) error { return text(escaping{w}) })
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
func OrDash(s string) string {
	if s == "" {
		return "-"
	}
	return s
}
