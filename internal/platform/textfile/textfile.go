// Package textfile reads the text files that people write: configurations, users, passwords, certificates in PEM. They
// may be in UTF-8, or in UTF-16 with a byte-order mark, and have the line ends of Unix or Windows. They come out as
// UTF-8 without a mark, each line ended by "\n".
//
// What a program wrote, and what clients store, does not belong here: those bytes are nobody's to change.
package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// lineEnd also matches the byte-order marks in the middle of files that were joined.
var lineEnd = regexp.MustCompile(`\r*\n\x{feff}?|\r+$`)

var (
	errBinary = errors.New("it is not text in UTF-8, or in UTF-16 with a byte-order mark; save it as UTF-8")
	errReturn = errors.New("its lines end in a carriage return alone; save it with LF or CRLF line ends")
	errLegacy = errors.New("non-ASCII characters in an unknown legacy encoding; save the file as UTF-8")
)

// Read returns the text of a file of at most limit bytes. The error says what is wrong, without the file's name.
func Read(name string, limit int) (string, error) {
	b, err := ReadBytes(name, limit)
	if err != nil {
		return "", err
	}
	return Clean(b)
}

// ReadBytes reads a file of at most limit bytes as it is. The error is without the path.
func ReadBytes(name string, limit int) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, cause(err)
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, int64(limit)+1))
	if err == nil && len(b) > limit {
		return nil, fmt.Errorf("it has more than %d bytes", limit)
	}
	return b, cause(err)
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
	decoded, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), b)
	replacement := []byte("\ufffd") // what the decoder makes of invalid UTF-16
	invalid := bytes.Count(decoded, replacement) > bytes.Count(b, replacement)
	if err != nil || invalid || bytes.IndexByte(decoded, 0) >= 0 {
		return "", errBinary
	}
	text := lineEnd.ReplaceAllString(string(decoded), "\n")
	first, _, _ := strings.Cut(text, "\n")
	if strings.Contains(first, "\r") {
		return "", errReturn
	}
	return text, nil
}

// Check says what is wrong with a value that is not UTF-8.
func Check(value string) error {
	if utf8.ValidString(value) {
		return nil
	}
	return errLegacy
}
