package changelog

import (
	"bytes"
	"encoding/binary"
	"testing"
)

func TestVarintsAreThoseOfTheStandardLibrary(t *testing.T) {
	for shift := range 64 {
		for _, delta := range []int64{-1, 0, 1, 0x15} {
			v := int64(1)<<shift + delta
			want := binary.AppendVarint(binary.AppendVarint([]byte("x"), v), -v)
			if got := appendVarints([]byte("x"), v, -v); !bytes.Equal(got, want) {
				t.Errorf("%d and its negative: got %x, want %x", v, got, want)
			}
		}
	}
}
