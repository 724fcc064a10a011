package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"

	"gopherwood/internal/platform/vfs"
)

// ring is the pool followed by its first block, so that a block at any offset is contiguous.
var ring = func() []byte {
	b := vfs.AlignedBuffer(poolPages*pageBytes + blockBytes)
	c := rand.NewChaCha8([32]byte{})
	_, _ = c.Read(b) // it never fails
	copy(b[poolPages*pageBytes:], b)
	return b
}()

// pool is what files are made of: random, as compressed data are, and aligned as the disk wants it.
var pool = ring[:poolPages*pageBytes]

var errOther = errors.New("these are not the data that were written")

// content is what a file has from an offset to its end.
type content struct{ file, at, end int64 }

// next is the next of it, up to n bytes.
func (c *content) next(n int) []byte {
	b := pool[(c.file*pageBytes+c.at)%int64(len(pool)):]
	b = b[:min(int64(len(b)), int64(n), c.end-c.at)]
	c.at += int64(len(b))
	return b
}

// expected is the n bytes that a file has at an offset, up to a block.
func expected(file int, off int64, n int) []byte {
	return ring[(int64(file)*pageBytes+off)%int64(len(pool)):][:n]
}

// page is a page of a file.
func page(file int, off int64) []byte { return expected(file, off, pageBytes) }

// verify compares all of what was read from a file at an offset.
func verify(file int, off int64, got []byte) error {
	if !bytes.Equal(got, expected(file, off, len(got))) {
		return fmt.Errorf("file %d, offset %d: %w", file, off, errOther)
	}
	return nil
}

// Read implements io.Reader.
func (c *content) Read(p []byte) (int, error) {
	if c.at == c.end {
		return 0, io.EOF
	}
	return copy(p, c.next(len(p))), nil
}

// Write implements io.Writer: it takes what was read, and looks at the beginning of each piece. To compare all would be
// a good part of what reading costs.
func (c *content) Write(p []byte) (int, error) {
	for n := len(p); n > 0; {
		want := c.next(n)
		look := min(len(want), compared)
		if look == 0 || !bytes.Equal(p[len(p)-n:][:look], want[:look]) {
			return 0, errOther
		}
		n -= len(want)
	}
	return len(p), nil
}
