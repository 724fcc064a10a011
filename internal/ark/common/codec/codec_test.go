package codec

import (
	"bytes"
	"errors"
	"io"
	"testing"

	"github.com/google/go-cmp/cmp"
)

type record struct {
	Name  string   `cbor:"1,keyasint,omitempty"`
	Count uint64   `cbor:"2,keyasint,omitempty"`
	More  *record  `cbor:"3,keyasint,omitempty"`
	List  []uint32 `cbor:"4,keyasint,omitempty"`
}

func TestRoundTrip(t *testing.T) {
	want := record{Name: "no UTF-8: \xff\x00", Count: 1 << 63, More: &record{List: []uint32{1, 2, 1 << 31}}}
	var got record
	if err := Decode(Append(nil, &want), &got); err != nil || !cmp.Equal(got, want) {
		t.Errorf("%+v, %v", got, err)
	}
}

// TestSchemaEvolution: unknown fields of a later version are skipped, and fields that an earlier one lacks are zero.
func TestSchemaEvolution(t *testing.T) {
	var old struct {
		Count uint64 `cbor:"2,keyasint"`
	}
	if err := Decode(Append(nil, record{Name: "a", Count: 7}), &old); err != nil || old.Count != 7 {
		t.Errorf("%+v, %v", old, err)
	}
	var later record
	if err := Decode(Append(nil, old), &later); err != nil || later.Count != 7 || later.Name != "" {
		t.Errorf("%+v, %v", later, err)
	}
}

func TestStream(t *testing.T) {
	var b bytes.Buffer
	w := Writer{W: &b}
	for i := range uint64(3) {
		if err := w.Write(record{Count: i + 1}); err != nil {
			t.Fatal(err)
		}
	}
	if w.N != int64(b.Len()) {
		t.Errorf("%d bytes counted, %d written", w.N, b.Len())
	}
	r := NewReader(&b)
	for i := range uint64(3) {
		var got record
		if err := r.Read(&got); err != nil || got.Count != i+1 {
			t.Errorf("record %d: %+v, %v", i, got, err)
		}
	}
	if err := r.Read(&record{}); !errors.Is(err, io.EOF) {
		t.Errorf("after the last: %v", err)
	}
}
