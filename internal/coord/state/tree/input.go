package tree

import (
	"encoding/binary"
	"fmt"
	"io"
	"slices"
)

// inputSize is the buffer of an input; a blob in a slot and everything else that is read at once fits.
const inputSize = 128 << 10

// input reads a stream through a buffer.
type input struct {
	r    io.Reader
	buf  []byte // read and not used: buf[pos:]
	pos  int
	done int64 // bytes used before buf
	err  error // the first failure of field, or of a method that uses it
}

// next is the next n bytes, n <= inputSize. They last until the next call.
func (in *input) next(n int) ([]byte, error) {
	if len(in.buf)-in.pos < n {
		if err := in.fill(n); err != nil {
			return nil, err
		}
	}
	b := in.buf[in.pos : in.pos+n]
	in.pos += n
	return b, nil
}

func (in *input) fill(n int) error {
	in.done += int64(in.pos)
	left := copy(in.buf[:cap(in.buf)], in.buf[in.pos:])
	in.pos = 0
	got, err := io.ReadAtLeast(in.r, in.buf[left:cap(in.buf)], n-left)
	in.buf = in.buf[:left+got]
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		return in.corrupt("truncated")
	}
	if err != nil {
		return fmt.Errorf("tree: read snapshot at byte %d: %w", in.done+int64(len(in.buf)), err)
	}
	return nil
}

// field is next for a caller that looks at err later: from the first failure on, it returns zeros.
func (in *input) field(n int) (b []byte) {
	if in.err == nil {
		b, in.err = in.next(n)
	}
	if in.err != nil {
		return make([]byte, n)
	}
	return b
}

// large appends n bytes to b, not believing n further than bytes come.
func (in *input) large(b []byte, n int) []byte {
	for ; n > 0 && in.err == nil; n -= inputSize {
		b = append(b, in.field(min(n, inputSize))...)
	}
	return b
}

func (in *input) byte() byte     { return in.field(1)[0] }
func (in *input) uint32() uint32 { return binary.LittleEndian.Uint32(in.field(4)) }
func (in *input) uint64() uint64 { return binary.LittleEndian.Uint64(in.field(8)) }
func (in *input) int64() int64   { return int64(in.uint64()) }

func (in *input) string() string { return string(in.sized("string", inputSize)) }

// sized reads a length, and that many bytes.
func (in *input) sized(what string, limit uint32) []byte {
	n := in.uint32()
	if n > limit {
		in.err = in.corrupt("%s of %d bytes", what, n)
	}
	return slices.Clip(in.large(nil, int(n)))
}

// corrupt is the error for a wrong value: err, if that is why the value is zero.
func (in *input) corrupt(format string, args ...any) error {
	if in.err != nil {
		return in.err
	}
	return &CorruptError{Offset: in.done + int64(in.pos), Reason: fmt.Sprintf(format, args...)}
}
