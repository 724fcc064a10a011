// Package codec encodes the file system's records for disks and for the network. The format is CBOR (RFC 8949) with
// integer field keys. Unknown fields are skipped and missing ones are zero, so records can gain fields. Strings are
// byte strings, as names need not be UTF-8. Equal records have equal encodings.
package codec

import (
	"bytes"
	"fmt"
	"io"

	"github.com/fxamacker/cbor/v2"
)

// maxElements bounds arrays and maps. It exceeds the number of chains in a cluster.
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

// Append appends the encoding of v to b.
func Append(b []byte, v any) []byte {
	w := bytes.NewBuffer(b)
	if err := encoding.MarshalToBuffer(v, w); err != nil {
		panic(fmt.Sprintf("codec: %T has no bytes: %v", v, err)) // its type has fields that can't be written
	}
	return w.Bytes()
}

// Raw is an encoded record. [Append] copies it unchanged.
type Raw = cbor.RawMessage

// Decode reads a record; v is a pointer to a zero value.
func Decode(b []byte, v any) error {
	if e, ok := v.(Exact); ok {
		return strict.Unmarshal(b, e.V)
	}
	return decoding.Unmarshal(b, v)
}

// Exact wraps the argument of [Decode] to reject unknown fields. Use it for records that change state, where an unknown
// field may alter the meaning of the others.
type Exact struct{ V any }

// Next decodes the first record in b, and returns the remaining bytes.
func Next(b []byte, v any) (rest []byte, err error) { return decoding.UnmarshalFirst(b, v) }

// Writer writes a sequence of records, and counts the bytes.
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

// Read reads the next record. It returns io.EOF at the end.
func (r Reader) Read(v any) error { return r.d.Decode(v) }
