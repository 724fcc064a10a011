package member

import "testing"

func TestNumber(t *testing.T) {
	seen := map[uint16]bool{0: true} // nobody's
	for n := range uint64(MaxNumber + 1) {
		inside := Inside(n)
		if seen[inside] || Number(inside) != n || MakeID(inside, 1).Number() != n {
			t.Fatalf("server %d is %d inside, and then %d", n, inside, Number(inside))
		}
		seen[inside] = true
	}
	for text, ok := range map[string]bool{"0": true, "65534": true, "65535": false, "-1": false, "": false, "1x": false} {
		if _, got := ParseNumber(text); got != ok {
			t.Errorf("%q is a server's number: %v", text, got)
		}
	}
}
