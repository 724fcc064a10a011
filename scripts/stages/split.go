package main

import (
	"cmp"
	"fmt"
	"strings"
)

// byTest splits a stage into parts that run some of its tests each. A part without tests runs all that the parts before
// it do not, so that a new test needs no entry. A part's name, run, needs and after are appended to the stage's.
func byTest(whole stage, parts ...stage) (all []stage) {
	taken := whole.skip
	for _, part := range parts {
		s := whole
		s.name += "-" + part.name
		s.minutes, s.tests = part.minutes, cmp.Or(part.tests, whole.tests)
		s.run = strings.TrimSpace(s.run + " " + part.run)
		s.needs += " " + part.needs
		s.after += " " + part.after
		s.skip = taken
		taken += " " + part.tests
		all = append(all, s)
	}
	return all
}

// times repeats a stage with consecutive ranges of seeds. {part} in the command becomes 1/n, 2/n and so on.
func times(n int, each stage) (all []stage) {
	for i := range n {
		s := each
		s.name = fmt.Sprintf("%s-%d", s.name, i+1)
		s.run = strings.ReplaceAll(s.run, "{part}", fmt.Sprintf("%d/%d", i+1, n))
		s.offset = uint64(i) * s.seeds
		all = append(all, s)
	}
	return all
}

// withCoverage is like times, and adds a stage that checks that every kind of event has occurred in some part.
func withCoverage(n int, each stage) []stage {
	each.run += ` GOPHERWOOD_SIM_COUNTS="$RESULTS/` + each.name + `"`
	sum := stage{name: each.name + "-coverage", minutes: 1, pool: each.pool, run: each.run + " SEEDS=0"}
	parts := times(n, each)
	for _, part := range parts {
		sum.after += " " + part.name
	}
	return append(parts, sum)
}
