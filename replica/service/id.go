package service

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
)

// ID names a command, and the lease that a command has granted. No ID is used twice, and later ones are higher, also
// after a restore. So it serves as a fencing token. Its text has the form TERM-NUMBER.
type ID struct {
	_            struct{} `cbor:",toarray"`
	Term, Number uint64
}

// Compare returns -1 if id is earlier than other, 1 if it is later, and otherwise 0.
func (id ID) Compare(other ID) int {
	return cmp.Or(cmp.Compare(id.Term, other.Term), cmp.Compare(id.Number, other.Number))
}

// String returns the text.
func (id ID) String() string {
	return strconv.FormatUint(id.Term, 10) + "-" + strconv.FormatUint(id.Number, 10)
}

// MarshalText implements encoding.TextMarshaler.
func (id ID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler. An empty text is the zero value.
func (id *ID) UnmarshalText(text []byte) error { return parsePair(text, &id.Term, &id.Number) }

// Cursor is a place in the feed. It is valid on every member, and may be stored. The zero value is the beginning.
type Cursor struct {
	_      struct{} `cbor:",toarray"`
	Number uint64   // of the events up to there
	Sum    uint64   // their checksum, which tells this history from one that a restore has undone
}

// String returns the text, which has the form NUMBER-SUM.
func (c Cursor) String() string { return ID{Term: c.Number, Number: c.Sum}.String() }

// MarshalText implements encoding.TextMarshaler.
func (c Cursor) MarshalText() ([]byte, error) { return []byte(c.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler. An empty text is the zero value.
func (c *Cursor) UnmarshalText(text []byte) error { return parsePair(text, &c.Number, &c.Sum) }

func parsePair(text []byte, first, second *uint64) (err error) {
	a, b, _ := strings.Cut(cmp.Or(string(text), "0-0"), "-")
	if *first, err = strconv.ParseUint(a, 10, 64); err == nil {
		*second, err = strconv.ParseUint(b, 10, 64)
	}
	if err != nil {
		return fmt.Errorf("%q is not two numbers with a hyphen between them", text)
	}
	return nil
}
