package zkdata

import (
	"encoding/binary"
	"fmt"
	"hash"
	"io"
	"slices"
)

// input reads a stream record by record. The bytes requested by need are contiguous from window[at] on, and valid until
// the next need.
//
// Invariant: 0 <= summed <= at <= len(window).
type input struct {
	r      io.Reader
	exact  bool   // no more is read than is needed, so that the caller may continue to read r
	name   string // of the file, for errors; may be empty
	window []byte // what has been read from r
	at     int    // start of what has not been taken yet
	base   int64  // offset of window[0] in the stream

	sum    hash.Hash32 // Adler-32 of all that was taken, up to window[summed]; nil: not wanted
	summed int

	err error // the first failure of field
}

// offset returns the offset of the next byte.
func (in *input) offset() int64 { return in.base + int64(in.at) }

// need makes n bytes available. If the stream ends before them, the error matches isShort.
func (in *input) need(n int) error {
	if n <= len(in.window)-in.at {
		return nil
	}
	return in.fill(n)
}

// fill is need for bytes that are not in the window.
func (in *input) fill(n int) error {
	in.addSum()
	in.base += int64(in.at)
	in.window, in.at, in.summed = append(in.window[:0], in.window[in.at:]...), 0, 0
	for have := len(in.window); have < n; have = len(in.window) {
		step := max(have, bufferBytes) // at most double, so that a bad length can't exhaust memory
		if in.exact {
			step = min(step, n-have)
		}
		in.window = slices.Grow(in.window, step)
		got, err := in.r.Read(in.window[have : have+step])
		in.window = in.window[:have+got]
		if err != nil && have+got < n {
			return err
		}
	}
	return nil
}

// addSum brings the checksum up to the next byte.
func (in *input) addSum() {
	if in.sum != nil {
		_, _ = in.sum.Write(in.window[in.summed:in.at])
	}
	in.summed = in.at
}

// take returns the next n bytes, which need has made available.
func (in *input) take(n int) []byte {
	b := in.window[in.at : in.at+n : in.at+n]
	in.at += n
	return b
}

// peekInt32 returns the int that is skip bytes ahead.
func (in *input) peekInt32(skip int) int {
	return int(int32(binary.BigEndian.Uint32(in.window[in.at+skip:])))
}

// field takes n bytes for a caller that looks at err later: from the first failure on, it returns zeros.
func (in *input) field(n int) []byte {
	if in.err == nil {
		in.err = in.need(n)
	}
	if in.err != nil {
		return make([]byte, min(n, 8)) // n may be a bad length
	}
	return in.take(n)
}

func (in *input) int32() int32 { return int32(binary.BigEndian.Uint32(in.field(4))) }
func (in *input) int64() int64 { return int64(binary.BigEndian.Uint64(in.field(8))) }

// corrupt returns a CorruptError at the next byte.
func (in *input) corrupt(format string, args ...any) error {
	return &CorruptError{File: in.name, Offset: in.offset(), Reason: fmt.Sprintf(format, args...)}
}

// failed returns the error for a failure to read what: a truncated stream, corruption, or an I/O error.
func (in *input) failed(err error, what string) error {
	if isShort(err) {
		return in.corrupt("it ends in the middle of %s", what)
	}
	if isUndecodable(err) {
		return in.corrupt("it cannot be decompressed: %v", err)
	}
	if in.name == "" {
		return fmt.Errorf("zkdata: reading %s: %w", what, err)
	}
	return fmt.Errorf("zkdata: reading %s at byte %d, %s: %w", in.name, in.offset(), what, err)
}
