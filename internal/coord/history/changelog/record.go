package changelog

import (
	"encoding/binary"
	"errors"
	"iter"
	"math"
	"strings"

	"gopherwood/history/change"
	"gopherwood/internal/platform/fields"
)

// ErrMalformed is the error for bytes that are not records.
var ErrMalformed = errors.New("malformed history record")

// Offsets of a record's fixed fields.
const (
	zxidAt    = lengthBytes
	timeAt    = zxidAt + 8
	causeAt   = timeAt + 8
	flagsAt   = causeAt + 1
	sessionAt = flagsAt + 1
	addressAt = sessionAt + 8
)

// Record is one encoded transaction, with its length.
type Record []byte

// Next splits the first record off b.
func Next(b []byte) (r Record, rest []byte, err error) {
	if len(b) < addressAt {
		return nil, nil, ErrMalformed
	}
	end := int64(binary.LittleEndian.Uint32(b)) + lengthBytes
	if end < addressAt || end > int64(len(b)) {
		return nil, nil, ErrMalformed
	}
	return Record(b[:end:end]), b[end:], nil
}

// All yields the records of b, up to the first that is malformed.
func All(b []byte) iter.Seq[Record] {
	return func(yield func(Record) bool) {
		for r, rest, err := Next(b); err == nil && yield(r); {
			r, rest, err = Next(rest)
		}
	}
}

// Zxid is the transaction's.
func (r Record) Zxid() int64 { return int64(binary.LittleEndian.Uint64(r[zxidAt:])) }

// TimeMs is the transaction's.
func (r Record) TimeMs() int64 { return int64(binary.LittleEndian.Uint64(r[timeAt:])) }

// Cause is the transaction's.
func (r Record) Cause() change.Cause { return change.Cause(r[causeAt]) }

// Paths calls yield for each change until it returns false, without decoding or allocating. The paths alias r.
func (r Record) Paths(yield func(op change.Op, path string) bool) error {
	d := newDecoder(r[addressAt:])
	d.Text()
	for n := d.Count(math.MaxInt, 1); n > 0; n-- {
		d.Text()
	}
	for len(d.Rest) > 0 {
		op, path, _ := d.change()
		if d.Failed() || !yield(op, path) {
			break
		}
	}
	return d.err()
}

// Decode returns the transaction, with those changes for which keep returns true; nil keeps all. The result does not alias
// r, but the path that keep gets does.
func (r Record) Decode(keep func(op change.Op, path string) bool) (change.Transaction, error) {
	return r.DecodeWith(keep, nil)
}

// Values returns the data of a record's Value with that number.
type Values func(number uint64) (data []byte, found bool)

// DecodeWith is Decode for a record of a journal. It asks only for the values of the changes that it keeps.
func (r Record) DecodeWith(keep func(op change.Op, path string) bool, values Values) (change.Transaction, error) {
	t := change.Transaction{Zxid: r.Zxid(), TimeMs: r.TimeMs(), Cause: r.Cause()}
	t.Author = change.Author{Session: int64(binary.LittleEndian.Uint64(r[sessionAt:])), Withheld: r[flagsAt]&flagWithheld != 0}
	d := newDecoder(r[addressAt:])
	t.Author.Address = d.string()
	for n := d.Count(math.MaxInt, 1); n > 0; n-- {
		t.Author.Users = append(t.Author.Users, d.string())
	}
	for len(d.Rest) > 0 {
		op, path, body := d.change()
		if d.Failed() || keep != nil && !keep(op, path) {
			continue
		}
		in := decoder{fields.Decoder{Rest: body}, t.Zxid, t.TimeMs, values}
		t.Changes = append(t.Changes, in.body(op, strings.Clone(path)))
		if in.Failed() || len(in.Rest) > 0 {
			d.Fail("bad change")
		}
	}
	if d.Failed() {
		return change.Transaction{}, ErrMalformed
	}
	return t, nil
}
