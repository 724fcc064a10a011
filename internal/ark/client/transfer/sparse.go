package transfer

import (
	"bytes"
	"errors"
	"io"
	"os"

	"golang.org/x/sys/unix"

	"gopherwood/ark"
)

var errShortened = errors.New("the file was shortened during the copy")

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

// fill writes all of a source to the file.
func (w *sparseWriter) fill(from *sourceFile, m meter) error {
	if from.sparse == nil {
		if _, err := io.Copy(io.MultiWriter(m, w), from.ReadSeekCloser); err != nil {
			return err
		}
		return w.file.Truncate(w.offset) // it may end with a hole
	}
	data, buffer := from.data(m), make([]byte, streamBytes)
	for _, x := range from.sparse.Extents {
		w.offset = x.Start
		if _, err := io.CopyBuffer(w, io.LimitReader(data, x.End-x.Start), buffer); err != nil {
			return err
		}
	}
	return w.file.Truncate(from.sparse.Size)
}

// findHoles returns where a local file has data, or nil if it has no holes or its file system does not show them.
func findHoles(f *os.File, size int64) (*ark.Sparse, error) {
	if hole, err := f.Seek(0, unix.SEEK_HOLE); err != nil {
		return nil, nil //nolint:nilerr // the file is empty, or is read in full
	} else if hole >= size {
		_, err = f.Seek(0, io.SeekStart)
		return nil, err
	}
	s := &ark.Sparse{Size: size}
	for end := int64(0); end < size; {
		start, err := f.Seek(end, unix.SEEK_DATA)
		if errors.Is(err, unix.ENXIO) || start >= size {
			break
		}
		if err == nil {
			end, err = f.Seek(start, unix.SEEK_HOLE)
		}
		if err != nil {
			return nil, err
		}
		if n := len(s.Extents); n > 0 && start-s.Extents[n-1].End < minGapBytes {
			start, s.Extents = s.Extents[n-1].Start, s.Extents[:n-1]
		}
		s.Extents = append(s.Extents, ark.Extent{Start: start, End: min(end, size)})
	}
	return s, nil
}

// extentReader reads the extents of a file one after the other.
type extentReader struct {
	file    io.ReadSeeker
	extents []ark.Extent
	left    int64 // of the extent that is being read
}

// Read implements io.Reader.
func (r *extentReader) Read(p []byte) (int, error) {
	if r.left == 0 {
		if len(r.extents) == 0 {
			return 0, io.EOF
		}
		if _, err := r.file.Seek(r.extents[0].Start, io.SeekStart); err != nil {
			return 0, err
		}
		r.left, r.extents = r.extents[0].End-r.extents[0].Start, r.extents[1:]
	}
	n, err := r.file.Read(p[:min(int64(len(p)), r.left)])
	if r.left -= int64(n); errors.Is(err, io.EOF) {
		err = errShortened
	}
	return n, err
}
