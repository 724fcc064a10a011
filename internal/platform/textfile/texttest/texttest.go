// Package texttest saves a text as editors and shells do, for tests of what reads files that people write.
package texttest

import (
	"encoding/binary"
	"strings"
	"unicode/utf16"
)

// Saved returns text, whose lines end in "\n", in the forms that have to be read like it, by what was done to it.
func Saved(text string) map[string]string {
	windows := "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n")
	return map[string]string{
		"byte-order mark":         "\ufeff" + text,
		"Windows":                 windows,
		"UTF-16":                  wide(binary.LittleEndian, windows),
		"UTF-16, big-endian":      wide(binary.BigEndian, windows),
		"converted twice":         strings.ReplaceAll(text, "\n", "\r\r\n"),
		"no end of the last line": strings.TrimSuffix(text, "\n"),
		"empty lines at the end":  text + "\n\n",
	}
}

// wide is text in UTF-16.
func wide(order binary.AppendByteOrder, text string) string {
	var b []byte
	for _, u := range utf16.Encode([]rune(text)) {
		b = order.AppendUint16(b, u)
	}
	return string(b)
}
