package zoocfg

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestProperties(t *testing.T) {
	for text, want := range map[string][]Property{
		"a=b":                {{1, "a", "b", ""}},
		"a : b c \n\n#x\n!y": {{1, "a", "b c", ""}},
		"a":                  {{1, "a", "", ""}},
		"a\tb":               {{1, "a", "b", ""}},
		`a\=b=c`:             {{1, "a=b", "c", ""}},
		"a=b\\\n   c\nd=e":   {{1, "a", "bc", ""}, {3, "d", "e", ""}},
		"a=b\\\\\nc=d":       {{1, "a", `b\`, ""}, {2, "c", "d", ""}},
		`a=\u0041\tx\q\u1`:   {{1, "a", "A\txqu1", ""}},
		"a=b\r\nc=d\re=f":    {{1, "a", "b", ""}, {2, "c", "d", ""}, {3, "e", "f", ""}},
		"a=b\\":              {{1, "a", "b", ""}},
	} {
		if diff := cmp.Diff(want, properties(text)); diff != "" {
			t.Errorf("%q: %s", text, diff)
		}
	}
}
