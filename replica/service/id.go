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
func (id ID) String() string { return fmt.Sprintf("%d-%d", id.Term, id.Number) }

// MarshalText implements encoding.TextMarshaler.
func (id ID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler. An empty text is the zero value.
func (id *ID) UnmarshalText(text []byte) (err error) {
	*id, err = parseID(string(text))
	return err
}

func parseID(text string) (id ID, err error) {
	term, number, _ := strings.Cut(cmp.Or(text, "0-0"), "-")
	if id.Term, err = strconv.ParseUint(term, 10, 64); err == nil {
		id.Number, err = strconv.ParseUint(number, 10, 64)
	}
	if err != nil {
		return ID{}, invalid("%q is not two numbers with a hyphen between them", text)
	}
	return id, nil
}
