package locknode

import "testing"

func TestParse(t *testing.T) {
	for name, want := range map[string]int32{
		"_c_x-lock-0000000012": 12, "_c_x-lock--2147483648": -2147483648, "x__lock__-0000000003": -3, "x-lock--0000000003": -3, "x-__READ__0000000000": 0,
	} {
		if w, ok := Parse(name); !ok || w.Seq != want {
			t.Errorf("%s has the number %d, %v", name, w.Seq, ok)
		}
	}
	for _, name := range []string{"", "0000000001", "x-lock-", "x-lock-000000001", "x-lock-+000000001", "member_0000000001", "x-lock-99999999999"} {
		if w, ok := Parse(name); ok {
			t.Errorf("%s waits as %+v", name, w)
		}
	}
	last, next := Waiter{Seq: 2147483647}, Waiter{Seq: -2147483648}
	if !last.Before(&next) || next.Before(&last) {
		t.Error("the order ends with the numbers")
	}
}
