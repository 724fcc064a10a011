package bench

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"sync"

	"gopherwood/internal/platform/vfs"
)

// ErrMismatch means that a file system has returned wrong data.
var ErrMismatch = errors.New("these are not the data that were written")

// Ring returns the data that files are made of, which are random and aligned for direct I/O. After Period bytes it
// repeats its first BlockBytes, so that a block at any offset is contiguous.
var Ring = sync.OnceValue(func() []byte {
	b := vfs.AlignedBuffer(Period + BlockBytes)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b) // it never fails
	copy(b[Period:], b)
	return b
})

// Expected returns the n bytes that a file has at an offset, up to BlockBytes. Files are known by their number.
func Expected(file int, off int64, n int) []byte {
	return Ring()[(int64(file)*PageBytes+off)%Period:][:n]
}

// Verify compares up to BlockBytes that were read from a file at an offset.
func Verify(file int, off int64, got []byte) error {
	if !bytes.Equal(got, Expected(file, off, len(got))) {
		return fmt.Errorf("file %d, offset %d: %w", file, off, ErrMismatch)
	}
	return nil
}

// content is a file's data from an offset to its end. Read returns them, and Write verifies them.
type content struct {
	file    int
	at, end int64
}

func (c *content) Read(p []byte) (int, error) {
	if c.at == c.end {
		return 0, io.EOF
	}
	n := copy(p, Expected(c.file, c.at, int(min(BlockBytes, c.end-c.at))))
	c.at += int64(n)
	return n, nil
}

func (c *content) Write(p []byte) (n int, err error) {
	if int64(len(p)) > c.end-c.at {
		return 0, fmt.Errorf("file %d has more than %d bytes: %w", c.file, c.end, ErrMismatch)
	}
	for n < len(p) && err == nil {
		block := p[n:min(n+BlockBytes, len(p))]
		err = Verify(c.file, c.at, block)
		n, c.at = n+len(block), c.at+int64(len(block))
	}
	return n, err
}
