package migration

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"

	"gopherwood/internal/platform/test/testenv"
)

// TestMove runs fixed seeds, or as many fresh ones as GOPHERWOOD_MOVE_SEEDS says, from GOPHERWOOD_MOVE_FIRST on.
func TestMove(t *testing.T) {
	first, n := uint64(1), testenv.Size(10, 60)
	if text := os.Getenv("GOPHERWOOD_MOVE_SEEDS"); text != "" {
		var err error
		if n, err = strconv.Atoi(text); err != nil {
			t.Fatal(err)
		}
		first = 1_000_000
		if text := os.Getenv("GOPHERWOOD_MOVE_FIRST"); text != "" {
			if first, err = strconv.ParseUint(text, 10, 64); err != nil {
				t.Fatal(err)
			}
		}
	}
	var sum Report
	for seed := first; seed < first+uint64(n); seed++ {
		wrong, r := Run(seed, nil)
		if wrong != "" {
			t.Fatalf("seed %d: %s", seed, wrong)
		}
		sum.Followed += r.Followed
		sum.Theirs += r.Theirs
		sum.Ours += r.Ours
		sum.Links += r.Links
		sum.Tries += r.Tries
		sum.Handovers += r.Handovers
		sum.Doubts += r.Doubts
	}
	t.Logf("%d seeds: %+v", n, sum)
	if sum.Ours < 100*n || sum.Links < 2*int64(n) || sum.Handovers < n/10 {
		t.Error("too little happens")
	}
}

// TestOneMove traces the seed that GOPHERWOOD_MOVE_SEED names.
func TestOneMove(t *testing.T) {
	seed, err := strconv.ParseUint(os.Getenv("GOPHERWOOD_MOVE_SEED"), 10, 64)
	if err != nil {
		t.Skip("no seed is named in GOPHERWOOD_MOVE_SEED")
	}
	wrong, r := Run(seed, t.Logf)
	t.Logf("%q %+v", wrong, r)
}

// TestSameSeed: a seed that has found something finds it again.
func TestSameSeed(t *testing.T) {
	trace := func(seed uint64) string {
		var b strings.Builder
		_, r := Run(seed, func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) })
		return fmt.Sprint(b.String(), r)
	}
	for seed := range uint64(4) {
		if a, b := trace(seed), trace(seed); a != b {
			t.Errorf("seed %d does not do the same twice:\n%s\n\nand\n%s", seed, a, b)
		}
	}
}
