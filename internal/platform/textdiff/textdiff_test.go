package textdiff

import (
	"fmt"
	"strings"
	"testing"
)

func TestUnified(t *testing.T) {
	for _, c := range []struct{ before, after, want string }{
		{"same", "same", "[]"},
		{"a=1", "a=2", "[@@ -1 +1 @@ -a=1 +a=2]"},
		{"", "new", "[@@ -0,0 +1 @@ +new]"},
		{"a\n\nb\n", "a\n\nc\n", "[@@ -1,3 +1,3 @@  a   -b +c]"},
		{"a\n", "a", `[@@ -1 +1 @@ -a +a \ No newline at end of file]`},
		{"\x00", "text", `[\ The binary values differ (1 and 4 bytes)]`},
		{"", strings.Repeat("x", MaxValueBytes+1), `[\ The values are too large to compare (0 and 1048577 bytes)]`},
	} {
		if got := fmt.Sprint(Unified([]byte(c.before), []byte(c.after))); got != c.want {
			t.Errorf("%.20q to %.20q: got %s, want %s", c.before, c.after, got, c.want)
		}
	}
	if lines := Unified(nil, []byte(strings.Repeat("x\n", 2*MaxLines))); len(lines) != MaxLines+1 || lines[MaxLines].Kind != Note {
		t.Errorf("a long diff has %d lines", len(lines))
	}
}
