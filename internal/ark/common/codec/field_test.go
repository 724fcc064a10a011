package codec

import (
	"math"
	"strings"
	"testing"
)

func TestDecodeField(t *testing.T) {
	skipped := []any{
		0, 23, 24, 256, 1 << 16, uint64(math.MaxUint64), -1, -1 << 40, 1.5, true, nil, "", strings.Repeat("s", 70_000),
		[]uint32{1, 1 << 31}, map[int]any{3: map[int]int{300: 9}},
	}
	for _, before := range skipped {
		record := Append(nil, map[int]any{1: before, 3: map[int]any{2: before, 300: 7}, 4: before})
		got, absent := 0, 5
		if err := DecodeField(record, &got, 3, 300); err != nil || got != 7 {
			t.Errorf("after %.20v: got %d, %v", before, got, err)
		}
		for _, path := range [][]uint64{{2}, {5, 1}, {3, 4}} {
			if err := DecodeField(record, &absent, path...); err != nil || absent != 5 {
				t.Errorf("after %.20v: the absent field %v is %d, %v", before, path, absent, err)
			}
		}
		if DecodeField(record, &got, 3, 300, 1) == nil {
			t.Errorf("after %.20v: a number was taken for a record", before)
		}
		for n := range min(len(record), 100) {
			if DecodeField(record[:n], &got, 5) == nil {
				t.Errorf("after %.20v: %d of %d bytes were taken for the whole record", before, n, len(record))
			}
		}
	}
}
