package lists

import (
	"slices"
	"strconv"
	"testing"
)

func TestMap(t *testing.T) {
	if got := Map([]int{2, 1}, strconv.Itoa); !slices.Equal(got, []string{"2", "1"}) {
		t.Errorf("got %q", got)
	}
	if got := Map(nil, strconv.Itoa); got == nil || len(got) != 0 {
		t.Errorf("got %#v for no items, want an empty list", got)
	}
}

func TestJoin(t *testing.T) {
	for want, items := range map[string][]int{"": nil, "1": {1}, "1, 2": {1, 2}} {
		if got := Join(items, ", ", strconv.Itoa); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
