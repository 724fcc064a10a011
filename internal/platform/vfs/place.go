package vfs

import (
	"crypto/rand"
	"io"
)

// PlaceOf identifies the file of a lock that FS.Lock has returned. The result is the same for the same file on the same
// machine until that reboots, and differs for any copy of the file or of its volume. Where that cannot be determined,
// every call returns a new value.
func PlaceOf(lock io.Closer) string {
	if l, ok := lock.(interface{ Place() (string, error) }); ok {
		if place, err := l.Place(); err == nil {
			return place
		}
	}
	return rand.Text()
}
