package shell

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

func TestSorter(t *testing.T) {
	dir := t.TempDir()
	for _, c := range []struct {
		limit int
		dir   string
		spill bool
	}{{0, dir, false}, {1, dir, true}, {5000, dir, true}, {5000, filepath.Join(dir, "missing"), false}} {
		t.Setenv("TMPDIR", c.dir)
		random := rand.New(rand.NewPCG(1, 2))
		want := []string{"", strings.Repeat("long", runBufferBytes)}
		for range 500 {
			want = append(want, strconv.Itoa(random.IntN(400)))
		}
		s := Sorter{limit: c.limit}
		for _, text := range want {
			if err := s.Add(text); err != nil {
				t.Fatal(err)
			}
		}
		var got []string
		err := s.Each(func(text string) error { got = append(got, text); return nil })
		if slices.Sort(want); err != nil || !slices.Equal(got, want) || (len(s.ends) > 1) != c.spill {
			t.Errorf("%+v: %v, %d of %d strings from %d runs", c, err, len(got), len(want), len(s.ends))
		}
		s.Close()
		if left, _ := os.ReadDir(dir); len(left) > 0 {
			t.Errorf("%+v: left %v", c, left)
		}
	}
}
