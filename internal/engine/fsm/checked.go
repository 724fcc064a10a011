package fsm

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"sync"
)

// A state machine's word that it has written or read a whole state is not taken where the stream says otherwise. A snapshot
// that is cut short gets a valid checksum like any other, and then replaces the log.

var (
	ErrUsedAfterReturn = errors.New("it used the stream after it had returned; finish all writes and reads, also of other goroutines, before returning")
	errNothingWritten  = errors.New("it reports bytes as written, but none arrived; flush or close its buffers before it returns")
)

// maxTrailerBytes is how much of a snapshot a Restore may leave unread, besides padding: decoders don't read all trailers.
const maxTrailerBytes = 16

// checkedWriter remembers its first error, and fails after the call that it was made for.
type checkedWriter struct {
	mu       sync.Mutex
	w        io.Writer
	written  int64
	err      error
	returned bool
	late     func() // told of a write after a successful call; nil: nobody is
}

// WriteChecked calls write, and fails if w has, whatever write returns.
func WriteChecked(w io.Writer, late func(), write func(io.Writer) (int64, error)) (n int64, err error) {
	c := &checkedWriter{w: w}
	defer func() { // also after a panic
		c.mu.Lock()
		defer c.mu.Unlock()
		if err = cmp.Or(err, c.err); err == nil && n > 0 && c.written == 0 {
			err = errNothingWritten
		}
		c.returned = true
		if err == nil {
			c.late = late
		}
	}()
	return write(c)
}

// WriteStateChecked is WriteChecked for a function that counts no bytes.
func WriteStateChecked(w io.Writer, write func(io.Writer) error) error {
	_, err := WriteChecked(w, nil, func(w io.Writer) (int64, error) { return 0, write(w) })
	return err
}

func (c *checkedWriter) Write(b []byte) (n int, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.returned {
		if late := c.late; late != nil && len(b) > 0 {
			c.late = nil
			late()
		}
		return 0, ErrUsedAfterReturn
	}
	if c.err == nil {
		n, c.err = c.w.Write(b)
		c.written += int64(n)
	}
	return n, c.err
}

// CheckedReader remembers its first error, and fails after the call that it was made for. It fills the buffer unless the
// stream ends, so that one Read in place of io.ReadFull does no harm.
type CheckedReader struct {
	mu  sync.Mutex
	R   io.Reader
	err error
}

// Read implements io.Reader.
func (c *CheckedReader) Read(b []byte) (n int, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for n < len(b) && c.err == nil {
		var more int
		more, c.err = c.R.Read(b[n:])
		n += more
	}
	if n > 0 {
		return n, nil
	}
	return 0, c.err
}

// end makes later reads fail, and returns what ended the stream: nil if nothing has, or io.EOF.
func (c *CheckedReader) end() (err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	err, c.err = c.err, ErrUsedAfterReturn
	return err
}

// ReadChecked calls read, and fails if r has, whatever read returns. It also fails if read has stopped early.
func ReadChecked(r io.Reader, read func(io.Reader) error) error {
	c := &CheckedReader{R: r}
	defer c.end() // after a panic
	err := read(c)
	ended := c.end()
	if ended == io.EOF {
		return err
	}
	if err = cmp.Or(err, ended); err != nil {
		return err
	}
	var rest remainder
	if _, err := io.Copy(&rest, r); err != nil {
		return err
	}
	if rest.data > maxTrailerBytes {
		return fmt.Errorf("it returned no error with %d bytes of the snapshot unread, so the state would be incomplete; look for an ignored error, "+
			"such as bufio.Scanner's Err, or skip the rest on purpose with io.Copy(io.Discard, r)", rest.bytes)
	}
	return nil
}

// remainder counts what a Restore has left. Zeros and white space are taken for padding.
type remainder struct{ bytes, data int64 }

func (r *remainder) Write(b []byte) (int, error) {
	for _, c := range b {
		if c != 0 && c != ' ' && c != '\n' && c != '\r' && c != '\t' {
			r.data++
		}
	}
	r.bytes += int64(len(b))
	return len(b), nil
}
