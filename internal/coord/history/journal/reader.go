package journal

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"

	"gopherwood/internal/platform/vfs"
)

// blockReader reads stored blocks. It keeps one file open, and its buffers between blocks.
type blockReader struct {
	fs  vfs.FS
	dir string

	name         segmentName
	file         vfs.File // nil: none is open
	payload, raw []byte
}

// records returns those of b, valid until the next call. If they are lost, the error matches errDamaged.
func (r *blockReader) records(b *block) ([]byte, error) {
	if b.records != nil || b.rawBytes == 0 {
		return b.records, nil
	}
	if err := r.open(b.segment.name); err != nil {
		return nil, err
	}
	if err := r.readPayload(r.file, b); err != nil {
		return nil, err
	}
	raw, err := decompress(r.raw, r.payload, b.rawBytes)
	if len(raw) > len(r.payload) {
		r.raw = raw
	}
	return raw, err
}

// open tries a segment's names in the order in which it has them, so that it cannot miss one that is being renamed.
func (r *blockReader) open(name segmentName) error {
	if r.file != nil && r.name == name {
		return nil
	}
	r.close()
	file := path.Join(r.dir, name.String())
	f, err := r.fs.Open(file)
	if errors.Is(err, fs.ErrNotExist) {
		f, err = r.fs.Open(file + valuesSuffix)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w: %s is missing", errDamaged, file)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errUnread, err)
	}
	r.name, r.file = name, f
	return nil
}

func (r *blockReader) readPayload(f io.ReaderAt, b *block) error {
	r.payload = slices.Grow(r.payload[:0], b.payloadBytes)[:b.payloadBytes]
	return readChecked(f, r.payload, b.end()-int64(b.payloadBytes), b.payloadSum)
}

// verify reads all that a block has behind its header.
func (r *blockReader) verify(f io.ReaderAt, name segmentName, b *block) error {
	for _, v := range b.values {
		if v.file != name || v.offset < b.offset {
			continue
		}
		if err := readChecked(f, make([]byte, v.storedBytes), v.offset, v.sum); err != nil {
			return err
		}
	}
	return r.readPayload(f, b)
}

func (r *blockReader) close() {
	if r.file != nil {
		r.file.Close()
	}
	r.file = nil
}

// readChecked is readFull for bytes with a checksum.
func readChecked(f io.ReaderAt, b []byte, offset int64, sum uint32) error {
	if err := readFull(f, b, offset); err != nil {
		return err
	}
	if checksum(b) != sum {
		return fmt.Errorf("checksum: %w", errDamaged)
	}
	return nil
}

// readFull fills b. Its error matches errDamaged if the file is too short, and otherwise errUnread.
func readFull(f io.ReaderAt, b []byte, offset int64) error {
	switch n, err := f.ReadAt(b, offset); {
	case n == len(b):
		return nil
	case errors.Is(err, io.EOF):
		return fmt.Errorf("%w: %w", errDamaged, err)
	default:
		return fmt.Errorf("%w: %w", errUnread, err)
	}
}
