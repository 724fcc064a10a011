package transfer

import (
	"bytes"
	"os"
)

// sparseWriter fills an empty file from its start, and leaves holes in place of blocks of zeros.
type sparseWriter struct {
	file   *os.File
	offset int64
}

// Write implements io.Writer.
func (w *sparseWriter) Write(p []byte) (int, error) {
	var zeros [holeBytes]byte
	start := 0 // of the data that are still to be written
	for at := 0; at < len(p); {
		n := min(len(p)-at, holeBytes-int((w.offset+int64(at))%holeBytes))
		if bytes.Equal(p[at:at+n], zeros[:n]) {
			if _, err := w.file.WriteAt(p[start:at], w.offset+int64(start)); err != nil {
				return start, err
			}
			start = at + n
		}
		at += n
	}
	n, err := w.file.WriteAt(p[start:], w.offset+int64(start))
	w.offset += int64(start + n)
	return start + n, err
}

// finish extends the file over a hole at its end.
func (w *sparseWriter) finish() error { return w.file.Truncate(w.offset) }
