package zab

import (
	"bytes"
	"encoding/hex"
	"reflect"
	"strings"
	"testing"
)

func TestElectionBytes(t *testing.T) {
	for want, g := range map[string]Greeting{
		"ffffffffffff0000 0000000000000002 00000003 613a31":           {SID: 2, Addrs: []string{"a:1"}},
		"ffffffffffff0001 0000000000000002 00000007 613a31 7c 623a32": {SID: 2, Addrs: []string{"a:1", "b:2"}},
	} {
		b := g.Append(nil)
		if got := hex.EncodeToString(b); got != strings.ReplaceAll(want, " ", "") {
			t.Errorf("%+v is %s, want %s", g, got, want)
		}
		if back, err := ReadGreeting(bytes.NewReader(b)); err != nil || !reflect.DeepEqual(back, g) {
			t.Errorf("%+v comes back as %+v, %v", g, back, err)
		}
	}
	v := Vote{Role: RoleLeading, Leader: 1, Zxid: 0x200000003, Round: 4, Epoch: 2, Config: []byte("x=1")}
	b := v.Append(nil)
	const want = "0000002f 00000002 0000000000000001 0000000200000003 0000000000000004 0000000000000002 00000002 00000003 783d31"
	if got := hex.EncodeToString(b); got != strings.ReplaceAll(want, " ", "") {
		t.Errorf("%+v is %s, want %s", v, got, want)
	}
	if back, err := ReadVote(bytes.NewReader(b)); err != nil || !reflect.DeepEqual(back, v) {
		t.Errorf("%+v comes back as %+v, %v", v, back, err)
	}
}

// TestElectionRefuses: malformed messages are rejected, without allocating for them.
func TestElectionRefuses(t *testing.T) {
	vote := (&Vote{Config: []byte("x")}).Append(nil)
	long := bytes.Clone(vote)
	long[len(long)-2] = 2
	for name, b := range map[string][]byte{
		"3.4's greeting": append(make([]byte, 7), bytes.Repeat([]byte{1}, 13)...),
		"no address":     (&Greeting{SID: 1}).Append(nil),
	} {
		if g, err := ReadGreeting(bytes.NewReader(b)); err == nil {
			t.Errorf("%s: %+v", name, g)
		}
	}
	for name, b := range map[string][]byte{"a short vote": {0, 0, 0, 39}, "a long one": {0x7f, 0, 0, 0}, "half a vote": vote[:20], "a long configuration": long} {
		if v, err := ReadVote(bytes.NewReader(b)); err == nil {
			t.Errorf("%s: %+v", name, v)
		}
	}
}
