package placement

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

func seeded(seed uint64) *rand.Rand { return rand.New(rand.NewPCG(seed, 1)) }

// tableStats describes the load on the other disks when any one is lost.
type tableStats struct {
	least, most int // chains that two disks share
	extra       float64
	sends       int // chains that one disk has to send to the replacement, at most
	heads       int // most minus least heads of a disk
	places      int // most minus least places of a disk
}

// measure counts anew, by the definitions.
func measure(t *testing.T, table Table, disks []int) (f tableStats) {
	t.Helper()
	shared, sends, heads, places := map[[2]int]int{}, map[[2]int]int{}, map[int]int{}, map[int]int{}
	for _, chain := range table {
		heads[chain[0]]++
		for i, d := range chain {
			if !slices.Contains(disks, d) || slices.Contains(chain[:i], d) {
				t.Fatalf("chain %v has a disk that is not there, or one twice", chain)
			}
			places[d]++
			others := slices.Delete(slices.Clone(chain), i, i+1)
			for _, o := range others {
				shared[[2]int{d, o}]++
			}
			if len(others) > 0 {
				sends[[2]int{d, others[len(others)-1]}]++
			}
		}
	}
	span := func(m map[int]int) int {
		least, most := 1<<30, 0
		for _, d := range disks {
			least, most = min(least, m[d]), max(most, m[d])
		}
		return most - least
	}
	f.heads, f.places, f.least = span(heads), span(places), 1<<30
	for _, a := range disks {
		for _, b := range disks {
			if a != b {
				n := shared[[2]int{a, b}]
				f.least, f.most = min(f.least, n), max(f.most, n)
				f.extra = max(f.extra, 100*float64(n)/float64(places[b]*(len(table[0])-1)))
				f.sends = max(f.sends, sends[[2]int{a, b}])
			}
		}
	}
	return f
}

func upTo(n int) (disks []int) {
	for d := range n {
		disks = append(disks, d)
	}
	return disks
}

// TestOptimal: these tables with three replicas are optimal.
func TestOptimal(t *testing.T) {
	for _, tt := range []struct {
		disks, places int
		extra         float64 // % that the worst other disk reads more when one is lost
		sends         int
	}{
		{5, 6, 25, 2},
		{6, 10, 20, 2},
		{9, 8, 12.5, 2},
		{12, 6, 16.7, 1},
		{12, 11, 9.1, 2},
		{20, 12, 8.3, 1},
		{20, 57, 5.3, 4},
		{31, 15, 3.3, 1},
		{180, 12, 4.2, 1},
	} {
		t.Run(fmt.Sprintf("%dx%d", tt.disks, tt.places), func(t *testing.T) {
			table, best, err := New(tt.disks, tt.disks*tt.places/3, 3, seeded(1))
			if err != nil || !best {
				t.Fatalf("best %v, %v", best, err)
			}
			f := measure(t, table, upTo(tt.disks))
			if f.extra > tt.extra+0.05 || f.sends > tt.sends || f.heads > 1 || f.places != 0 || f.most-f.least > 1 {
				t.Errorf("%+v, want extra %v and sends %d", f, tt.extra, tt.sends)
			}
		})
	}
}

func TestInvalidArguments(t *testing.T) {
	for _, tt := range [][3]int{{2, 4, 3}, {3, 0, 3}, {3, 4, 0}, {MaxDisks + 1, 4, 3}, {3, MaxChains + 1, 3}} {
		if _, _, err := New(tt[0], tt[1], tt[2], seeded(1)); err == nil {
			t.Errorf("New takes %v", tt)
		}
	}
}

func BenchmarkNew(b *testing.B) {
	for b.Loop() {
		if _, best, err := New(20, 380, 3, seeded(1)); err != nil || !best {
			b.Fatal(best, err)
		}
	}
}
