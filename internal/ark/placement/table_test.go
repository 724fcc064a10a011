package placement

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

const (
	largest = 180 // disks
	spreads = 100
)

func seeded(seed uint64) *rand.Rand { return rand.New(rand.NewPCG(seed, 1)) }

// figures are what a table means when any one disk is lost.
type figures struct {
	least, most int // chains that two disks share
	extra       float64
	sends       int // chains that one disk has to send to the replacement, at most
	heads       int // most minus least heads of a disk
	places      int // most minus least places of a disk
}

// measure counts anew, by the definitions.
func measure(t *testing.T, table Table, disks []int) (f figures) {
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

// TestBest: these tables of three copies are as good as any can be.
func TestBest(t *testing.T) {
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

// TestGrow: a new disk gets its part, with the fewest moves, and any lost disk's load is still spread.
func TestGrow(t *testing.T) {
	table, _, err := New(6, 60, 3, seeded(1))
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []int{25, 22, 20, 18, 16, 15, 13} {
		disks := upTo(7 + i)
		moves, err := table.Spread(disks)
		if err != nil || len(moves) != want {
			t.Errorf("%d disks: %d moves, %v; want %d", len(disks), len(moves), err, want)
		}
		if f := measure(t, table, disks); f.places > 1 || f.most-f.least > 2 || f.extra > 18.5 {
			t.Errorf("%d disks: %+v", len(disks), f)
		}
	}
	if moves, err := table.Spread(upTo(12)); err != nil || len(moves) > 14 {
		t.Errorf("to drain one of 13 takes %d moves, %v; want 14 at most", len(moves), err)
	}
}

// TestSpread: whatever disks come and go, places are even, moves are the fewest, and each can be made when it is its
// turn.
func TestSpread(t *testing.T) {
	for seed := range uint64(spreads) {
		r := seeded(seed)
		copies := 1 + r.IntN(4)
		n := copies + r.IntN(12)
		table, _, err := New(n, 1+r.IntN(80), copies, r)
		if err != nil {
			t.Fatal(err)
		}
		disks := upTo(n)
		for range 5 {
			before := map[int]int{}
			old := make(Table, len(table))
			for c, chain := range table {
				old[c] = slices.Clone(chain)
				for _, d := range chain {
					before[d]++
				}
			}
			came, went := r.IntN(3), 0
			for range came {
				disks = append(disks, n)
				n++
			}
			for range r.IntN(3) {
				if len(disks) > copies {
					i := r.IntN(len(disks))
					disks = slices.Delete(disks, i, i+1)
					went++
				}
			}
			moves, err := table.Spread(disks)
			if err != nil {
				t.Fatal(err)
			}
			for _, m := range moves {
				i := slices.Index(old[m.Chain], m.From)
				if i < 0 || slices.Contains(old[m.Chain], m.To) {
					t.Fatalf("seed %d: %+v in chain %v", seed, m, old[m.Chain])
				}
				old[m.Chain][i] = m.To
			}
			if !slices.EqualFunc(old, table, slices.Equal[[]int]) {
				t.Fatalf("seed %d: the moves lead to %v, not %v", seed, old, table)
			}
			f := measure(t, table, disks)
			fewest, more := fewestMoves(before, disks, len(table)*copies), 0
			if went > 0 {
				more = 2
			}
			if f.places > 1 || len(moves) > fewest+more {
				t.Errorf("seed %d: %d chains of %d, %d disks: %+v, %d moves, want %d", seed, len(table), copies, len(disks), f, len(moves), fewest)
			}
		}
	}
}

// fewestMoves is what has to leave each disk when the fullest may keep one more.
func fewestMoves(places map[int]int, disks []int, total int) (moves int) {
	var have []int
	for d, n := range places { // in any order
		if slices.Contains(disks, d) {
			have = append(have, n)
		} else {
			moves += n
		}
	}
	for len(have) < len(disks) {
		have = append(have, 0)
	}
	slices.Sort(have)
	slices.Reverse(have)
	for i, n := range have {
		may := total / len(disks)
		if i < total%len(disks) {
			may++
		}
		moves += max(0, n-may)
	}
	return moves
}

// TestDouble: twice as many disks get their part without time that grows faster than the table.
func TestDouble(t *testing.T) {
	table := make(Table, 8*largest)
	for c := range table {
		for i := range 3 {
			table[c] = append(table[c], (c*7+i*(1+c%11))%(2*largest)+0)
		}
	}
	moves, err := table.Spread(upTo(4 * largest))
	if f := measure(t, table, upTo(4*largest)); err != nil || f.places > 1 || len(moves) != 12*largest {
		t.Errorf("%d moves, %v, %+v", len(moves), err, f)
	}
}

func TestWrong(t *testing.T) {
	for _, tt := range [][3]int{{2, 4, 3}, {3, 0, 3}, {3, 4, 0}, {MaxDisks + 1, 4, 3}, {3, MaxChains + 1, 3}} {
		if _, _, err := New(tt[0], tt[1], tt[2], seeded(1)); err == nil {
			t.Errorf("New takes %v", tt)
		}
	}
	table, _, _ := New(4, 4, 3, seeded(1))
	for _, disks := range [][]int{{0, 1}, {0, 1, 1}, {0, 1, -1}, {0, 1, MaxDisks}, nil} {
		if _, err := table.Spread(disks); err == nil {
			t.Errorf("Spread takes %v", disks)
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
