package member

import (
	"encoding/json"
	"fmt"
	"math"
	"testing"
)

func TestID(t *testing.T) {
	for _, tc := range []struct {
		server uint16
		low    uint64
		want   ID
		text   string
	}{
		{0, 0, 0, "none"},
		{0, 5, 5, "0-5"},
		{1, 0, 1 << 48, "1-0"},
		{2, 0xa2, 2<<48 | 0xa2, "2-a2"},
		{7, 1<<48 - 1, 7<<48 | (1<<48 - 1), "7-ffffffffffff"},
		{7, 1<<48 | 3, 7<<48 | 3, "7-3"}, // what is above the 48 bits must not make it another server's
		{math.MaxUint16, math.MaxUint64, math.MaxUint64, "0-ffffffffffff"},
	} {
		id := MakeID(tc.server, tc.low)
		if id != tc.want || id.Server() != tc.server || id.String() != tc.text {
			t.Errorf("MakeID(%d, %#x) = %#x of server %d, %q; want %#x, %q", tc.server, tc.low, uint64(id), id.Server(), id, uint64(tc.want), tc.text)
		}
	}
}

// IDs are numbers in files, in JSON and where they are printed as numbers.
func TestIDIsANumber(t *testing.T) {
	id := MakeID(1, 2)
	if b, err := json.Marshal(struct{ ID ID }{id}); err != nil || string(b) != `{"ID":281474976710658}` {
		t.Errorf("%s, %v", b, err)
	}
	got := fmt.Sprintf("%d %x %#x %020x %v %s %+v %5v|%-5s|", id, id, id, id, id, id, id, id, id)
	if want := "281474976710658 1000000000002 0x1000000000002 00000001000000000002 1-2 1-2 1-2   1-2|1-2  |"; got != want {
		t.Errorf("printed as %s, want %s", got, want)
	}
}
