// Package fields encodes the fields that the Raft log, its commands and the history's records are made of: varints,
// and strings and data with their lengths in front.
package fields

import (
	"encoding/binary"
	"unsafe"
)

// AppendString adds the length of s, and s.
func AppendString(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

// AppendData keeps nil (0) apart from empty (1).
func AppendData(b, data []byte) []byte {
	if data == nil {
		return append(b, 0)
	}
	return append(binary.AppendUvarint(b, uint64(len(data))+1), data...)
}

// Flag returns flag if set is true, and otherwise 0.
func Flag[T byte | uint64](set bool, flag T) T {
	if set {
		return flag
	}
	return 0
}

// Decoder reads fields. What it returns aliases its input, and is zero after the first failure.
type Decoder struct {
	Rest    []byte // what remains
	Problem string // the first failure; "" if there is none
	Left    int    // the bytes that remained then
}

// Fail ends the decoding.
func (d *Decoder) Fail(problem string) {
	if d.Problem == "" {
		d.Problem, d.Left = problem, len(d.Rest)
	}
	d.Rest = nil
}

// Failed reports whether a field was malformed.
func (d *Decoder) Failed() bool { return d.Problem != "" }

// Byte reads one byte.
func (d *Decoder) Byte() byte {
	if len(d.Rest) == 0 {
		d.Fail("truncated")
		return 0
	}
	v := d.Rest[0]
	d.Rest = d.Rest[1:]
	return v
}

// Take reads n bytes.
func (d *Decoder) Take(n uint64) []byte {
	if n > uint64(len(d.Rest)) {
		d.Fail("truncated")
		return nil
	}
	v := d.Rest[:n:n]
	d.Rest = d.Rest[n:]
	return v
}

// TakeRest reads all that remains.
func (d *Decoder) TakeRest() []byte { return d.Take(uint64(len(d.Rest))) }

// Uint64 reads eight bytes in little-endian order.
func (d *Decoder) Uint64() uint64 {
	if v := d.Take(8); v != nil {
		return binary.LittleEndian.Uint64(v)
	}
	return 0
}

// Int64 is Uint64 for a signed number.
func (d *Decoder) Int64() int64 { return int64(d.Uint64()) }

// Uvarint reads what binary.AppendUvarint writes.
func (d *Decoder) Uvarint() uint64 {
	if b := d.Rest; len(b) > 0 && b[0] < 0x80 {
		d.Rest = b[1:]
		return uint64(b[0])
	}
	v, n := binary.Uvarint(d.Rest)
	if n <= 0 {
		d.Fail("bad number")
		return 0
	}
	d.Rest = d.Rest[n:]
	return v
}

// Varint reads what binary.AppendVarint writes.
func (d *Decoder) Varint() int64 {
	u := d.Uvarint()
	return int64(u>>1) ^ -int64(u&1)
}

// Varint32 is Varint for a number that must fit 32 bits.
func (d *Decoder) Varint32() int32 {
	v := d.Varint()
	if int64(int32(v)) != v {
		d.Fail("number out of range")
		return 0
	}
	return int32(v)
}

// Count reads how many things of at least size bytes follow.
func (d *Decoder) Count(limit, size int) int {
	n := d.Uvarint()
	if n > uint64(limit) || n > uint64(len(d.Rest)/size) {
		d.Fail("bad count")
		return 0
	}
	return int(n)
}

// Text reads what AppendString writes.
func (d *Decoder) Text() string {
	v := d.Take(d.Uvarint())
	return unsafe.String(unsafe.SliceData(v), len(v))
}

// Data reads what AppendData writes.
func (d *Decoder) Data() []byte {
	if n := d.Uvarint(); n > 0 {
		return d.Take(n - 1)
	}
	return nil
}
