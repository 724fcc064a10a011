// Package textfile reads the text files that people write: configurations, users, passwords, certificates in PEM. Editors
// and shells save the same text in different ways, with or without a byte-order mark, in UTF-8 or UTF-16, with line ends
// of Unix, Windows or an old Mac. Here it comes out as one: UTF-8 without a mark, each line ended by "\n".
//
// What a program wrote, and what clients store, does not belong here: those bytes are nobody's to change.
package textfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// mark is the byte-order mark, which some editors put in front of a text.
const mark = "\ufeff"

var (
	errBinary = errors.New("it is not UTF-8 or UTF-16 text; save it as UTF-8")
	errLegacy = errors.New("non-ASCII characters in an unknown legacy encoding; save the file as UTF-8")
)

// Read returns the text of a file of at most limit bytes. The error says what is wrong, without the file's name.
func Read(name string, limit int) (string, error) {
	f, err := os.Open(name)
	if err != nil {
		return "", cause(err)
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, int64(limit)+1))
	switch {
	case err != nil:
		return "", cause(err)
	case len(b) > limit:
		return "", fmt.Errorf("it is longer than %d bytes", limit)
	}
	return Clean(b)
}

// cause is an error without the path, which the caller names.
func cause(err error) error {
	if pe, ok := errors.AsType[*os.PathError](err); ok {
		return pe.Err
	}
	return err
}

// Clean returns the text that b holds. Letters of a legacy code page stay as they are, since they do no harm in a
// comment; Check finds them in a value.
func Clean(b []byte) (string, error) {
	text, err := decode(b)
	if err != nil {
		return "", err
	}
	if strings.Contains(text, "\r") {
		if !strings.Contains(text, "\n") {
			text = strings.ReplaceAll(text, "\r", "\n")
		}
		lines := strings.Split(text, "\n")
		for i, line := range lines {
			lines[i] = strings.TrimRight(line, "\r") // two if a Windows file was converted twice
		}
		text = strings.Join(lines, "\n")
	}
	// Files that were joined have marks in the middle.
	return strings.ReplaceAll(strings.TrimPrefix(text, mark), "\n"+mark, "\n"), nil
}

// Check says what is wrong with a value that is not UTF-8.
func Check(value string) error {
	if utf8.ValidString(value) {
		return nil
	}
	return errLegacy
}

// decode turns UTF-16 into UTF-8. Without a byte-order mark, it is known by the zero byte of its first character.
func decode(b []byte) (string, error) {
	var order binary.ByteOrder
	switch {
	case bytes.HasPrefix(b, []byte{0xff, 0xfe}), len(b) > 1 && b[0] != 0 && b[1] == 0:
		order = binary.LittleEndian
	case bytes.HasPrefix(b, []byte{0xfe, 0xff}), len(b) > 1 && b[0] == 0 && b[1] != 0:
		order = binary.BigEndian
	case bytes.IndexByte(b, 0) >= 0:
		return "", errBinary
	default:
		return string(b), nil
	}
	if len(b)%2 != 0 {
		return "", errBinary
	}
	units := make([]uint16, len(b)/2)
	for i := range units {
		units[i] = order.Uint16(b[2*i:])
	}
	text := string(utf16.Decode(units))
	if strings.ContainsAny(text, "\x00"+string(utf8.RuneError)) {
		return "", errBinary
	}
	return text, nil
}
