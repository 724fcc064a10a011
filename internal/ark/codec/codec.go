// Package codec turns the records of the file system into bytes and back, on disks and between processes: CBOR (RFC
// 8949), where numbers stand for the names of fields. A field that is not known is skipped, and one that is missing is
// zero, so records can grow. Texts are byte strings: names need not be UTF-8. Equal records have equal bytes.
package codec

import (
	"bytes"
	"fmt"
	"io"

	"github.com/fxamacker/cbor/v2"
)

// maxElements bounds lists, above what a fleet has chains.
const maxElements = 1 << 20

var (
	encoding = must(cbor.EncOptions{Sort: cbor.SortBytewiseLexical, String: cbor.StringToByteString, NilContainers: cbor.NilContainerAsEmpty}.UserBufferEncMode())
	decoding = must(cbor.DecOptions{MaxArrayElements: maxElements, MaxMapPairs: maxElements, ByteStringToString: cbor.ByteStringToStringAllowed}.DecMode())
	strict   = must(cbor.DecOptions{
		MaxArrayElements: maxElements, MaxMapPairs: maxElements, ByteStringToString: cbor.ByteStringToStringAllowed, ExtraReturnErrors: cbor.ExtraDecErrorUnknownField,
	}.DecMode())
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err) // the options above contradict each other
	}
	return v
}

// Append appends a record's bytes.
func Append(b []byte, v any) []byte {
	w := bytes.NewBuffer(b)
	if err := encoding.MarshalToBuffer(v, w); err != nil {
		panic(fmt.Sprintf("codec: %T has no bytes: %v", v, err)) // its type has fields that can't be written
	}
	return w.Bytes()
}

// Raw is a record that is encoded already. [Append] copies it.
type Raw = cbor.RawMessage

// Decode reads a record; v is a pointer to a zero value.
func Decode(b []byte, v any) error {
	if e, ok := v.(Exact); ok {
		return strict.Unmarshal(b, e.V)
	}
	return decoding.Unmarshal(b, v)
}

// Exact wraps the argument of [Decode] for a record that changes something: a field that is not known is an error then,
// as it may alter what the others mean.
type Exact struct{ V any }

// Next reads the first of several records, and returns the others.
func Next(b []byte, v any) (rest []byte, err error) { return decoding.UnmarshalFirst(b, v) }

// Writer writes one record after the other, and counts the bytes.
type Writer struct {
	W io.Writer
	N int64

	b []byte
}

// Write writes a record.
func (w *Writer) Write(v any) error {
	w.b = Append(w.b[:0], v)
	n, err := w.W.Write(w.b)
	w.N += int64(n)
	return err
}

// Reader reads what a Writer wrote.
type Reader struct{ d *cbor.Decoder }

// NewReader returns a reader of r, which it may read beyond the last record.
func NewReader(r io.Reader) Reader { return Reader{decoding.NewDecoder(r)} }

// Read reads the next record; io.EOF says that there is none.
func (r Reader) Read(v any) error { return r.d.Decode(v) }
