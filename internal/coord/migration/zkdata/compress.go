package zkdata

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/klauspost/compress/flate"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/s2"
)

// The first bytes of compressed snapshots. The second is snappy-java's framing, which is not the official one.
const (
	gzipMagic   = "\x1f\x8b"
	snappyMagic = "\x82SNAPPY\x00"
)

// decompressError reports corrupt compressed data, as opposed to an I/O error.
type decompressError struct{ err error }

func (e *decompressError) Error() string { return e.err.Error() }

// decompressed returns r, or a reader that decompresses it. It goes by the first bytes, because a copy may be renamed.
func decompressed(r *bufio.Reader) (io.Reader, error) {
	head, err := r.Peek(len(snappyMagic))
	if err != nil && !isShort(err) {
		return nil, err
	}
	switch {
	case bytes.HasPrefix(head, []byte(gzipMagic)):
		return gzip.NewReader(r)
	case string(head) == snappyMagic:
		var header [len(snappyMagic) + 8]byte
		if _, err := io.ReadFull(r, header[:]); err != nil {
			return nil, err
		}
		if v := binary.BigEndian.Uint32(header[len(snappyMagic)+4:]); v != 1 {
			return nil, &decompressError{fmt.Errorf("snappy framing of version %d, only version 1 is supported", v)}
		}
		return &snappyReader{r: r}, nil
	}
	return r, nil
}

// snappyReader decompresses snappy-java's framing:
//
//	82 'SNAPPY' 00 │ int version │ int oldest version that reads it │ blocks, each: int length, a raw snappy block
type snappyReader struct {
	r          *bufio.Reader
	compressed []byte
	block      []byte
	rest       []byte // of block, not read yet
}

func (s *snappyReader) Read(p []byte) (int, error) {
	for len(s.rest) == 0 {
		if err := s.next(); err != nil {
			return 0, err
		}
	}
	n := copy(p, s.rest)
	s.rest = s.rest[n:]
	return n, nil
}

// next decompresses the next block; io.EOF if there is none.
func (s *snappyReader) next() error {
	var head [4]byte
	if _, err := io.ReadFull(s.r, head[:]); err != nil {
		return err
	}
	n := binary.BigEndian.Uint32(head[:])
	if n == 0 || n > maxSnappyBlock {
		return &decompressError{fmt.Errorf("a snappy block of %d bytes", n)}
	}
	s.compressed = slices.Grow(s.compressed[:0], int(n))[:n]
	if _, err := io.ReadFull(s.r, s.compressed); err != nil {
		if err == io.EOF {
			return io.ErrUnexpectedEOF
		}
		return err
	}
	if size, err := s2.DecodedLen(s.compressed); err != nil || size > maxSnappyBlock {
		return &decompressError{fmt.Errorf("a snappy block that decompresses to %d bytes", size)}
	}
	var err error
	if s.block, err = s2.Decode(s.block[:cap(s.block)], s.compressed); err != nil {
		return &decompressError{err}
	}
	s.rest = s.block
	return nil
}

// isUndecodable reports whether an error comes from compressed data that is invalid.
func isUndecodable(err error) bool {
	_, snappy := errors.AsType[*decompressError](err)
	_, deflate := errors.AsType[flate.CorruptInputError](err)
	return snappy || deflate || errors.Is(err, gzip.ErrHeader) || errors.Is(err, gzip.ErrChecksum)
}
