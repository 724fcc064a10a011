package bubble

import (
	"flag"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"testing"
	"time"
)

// Seeds is the range of seeds that a simulator's tests run. Only tests use this file.
type Seeds struct {
	Count, Start uint64
	trace        bool
}

// SeedFlags defines the flags -NAME.seeds, -NAME.start and -NAME.trace.
func SeedFlags(name string, count, start uint64) *Seeds {
	s := &Seeds{}
	flag.Uint64Var(&s.Count, name+".seeds", count, "how many seeds to run")
	flag.Uint64Var(&s.Start, name+".start", start, "the first seed")
	flag.BoolVar(&s.trace, name+".trace", false, "print the trace of runs that pass, too")
	return s
}

// Check fails the test if the run has failed, and returns r.
func (s *Seeds) Check(t *testing.T, r Result) Result {
	if r.Failure != "" {
		t.Errorf("%s\n\nseed %d: %s", r.Trace, r.Seed, r.Failure)
	} else if s.trace {
		t.Log(r.Trace)
	}
	return r
}

// Run checks each seed in a subtest. It logs and returns the sum of the counts.
func (s *Seeds) Run(t *testing.T, run func(t *testing.T, seed uint64) Result) map[string]int {
	counts, elapsed := map[string]int{}, time.Duration(0)
	for seed := s.Start; seed < s.Start+s.Count; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := s.Check(t, run(t, seed))
			elapsed += r.Elapsed
			for kind, n := range r.Counts {
				counts[kind] += n
			}
		})
	}
	t.Logf("%d seeds from %d, %v of virtual time", s.Count, s.Start, elapsed.Round(time.Second))
	for _, kind := range slices.Sorted(maps.Keys(counts)) {
		t.Logf("%8d %s", counts[kind], kind)
	}
	return counts
}

// FindFailure fails the test unless a seed from 1 to last ends with a failure that matches the regular expression.
func FindFailure(t *testing.T, pattern string, last uint64, run func(t *testing.T, seed uint64) Result) {
	symptom := regexp.MustCompile(pattern)
	for seed := uint64(1); seed <= last; seed++ {
		if r := run(t, seed); symptom.MatchString(r.Failure) {
			t.Logf("found by seed %d: %s", seed, r.Failure)
			return
		}
	}
	t.Errorf("not found in %d seeds", last)
}
