package zkdata

import (
	"errors"
	"fmt"
	"io"
)

// CorruptError says that bytes are not what ZooKeeper writes.
type CorruptError struct {
	File   string // its path; empty: a record of no file
	Offset int64  // in bytes; of a packed file in what it unpacks to
	Reason string // what was found there, or what is missing
}

// Error names the place and the reason.
func (e *CorruptError) Error() string {
	if e.File == "" {
		return fmt.Sprintf("zkdata: byte %d: %s", e.Offset, e.Reason)
	}
	return fmt.Sprintf("zkdata: %s is corrupt at byte %d: %s", e.File, e.Offset, e.Reason)
}

// isShort says whether a stream ended early, and did not fail.
func isShort(err error) bool { return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) }
