package zkdata

import (
	"errors"
	"fmt"
	"io"
)

// CorruptError reports data that is not in ZooKeeper's format.
type CorruptError struct {
	File   string // its path; empty if the record is not from a file
	Offset int64  // in bytes, after decompression
	Reason string // what was found there, or what is missing
}

// Error names the place and the reason.
func (e *CorruptError) Error() string {
	if e.File == "" {
		return fmt.Sprintf("zkdata: byte %d: %s", e.Offset, e.Reason)
	}
	return fmt.Sprintf("zkdata: %s is corrupt at byte %d: %s", e.File, e.Offset, e.Reason)
}

// isShort reports whether err means that a stream ended early, as opposed to an I/O error.
func isShort(err error) bool { return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) }
