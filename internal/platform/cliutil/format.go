package cliutil

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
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
