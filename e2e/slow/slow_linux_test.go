package slow

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"gopherwood/e2e/internal/ensemble"
)

// TestTable measures the chosen cells and targets, and compares the saved results of those cells.
func TestTable(t *testing.T) {
	l := newLab(t)
	cells, targets := chosenCells(t), chosenTargets(t)
	l.measureAll(t, cells, targets)

	var rows []row
	for _, c := range allCells() {
		r := row{cell: c, required: requiredDisconnects[c.String()]}
		var err error
		r.ours, err = loadResult(l.resultDir(ensemble.Gopherwood, c), c)
		must(t, err)
		r.zk, err = loadResult(l.resultDir(ensemble.ZooKeeper, c), c)
		must(t, err)
		rows = append(rows, r)
	}
	must(t, os.WriteFile(filepath.Join(l.dir, "table.md"), []byte(markdown(rows)), 0o644))
	rows = slices.DeleteFunc(rows, func(r row) bool { return !slices.Contains(cells, r.cell) })
	fmt.Printf("\n%s\n", markdown(rows))
	if !slices.Contains(targets, ensemble.Gopherwood) {
		return
	}
	for _, r := range rows {
		if !r.complete() {
			t.Errorf("%v: a result is missing; measure this cell with both targets", r.cell)
		} else if worse := r.worse(); len(worse) > 0 {
			t.Errorf("%v: worse than ZooKeeper in %s; logs: %s", r.cell, strings.Join(worse, ", "), l.resultDir(ensemble.Gopherwood, r.cell))
		}
	}
}

// measureAll starts the longest cells first, and a cell's targets one after the other, so that they run under the same load.
func (l *lab) measureAll(t *testing.T, cells []cell, targets []ensemble.Target) {
	parallel, err := strconv.Atoi(cmp.Or(os.Getenv("GOPHERWOOD_SLOW_PARALLEL"), strconv.Itoa(defaultParallel)))
	if err != nil || parallel < 1 {
		t.Fatal("GOPHERWOOD_SLOW_PARALLEL must be a positive number")
	}
	running := make(chan struct{}, parallel)
	var all sync.WaitGroup
	for _, c := range slices.SortedStableFunc(slices.Values(cells), func(a, b cell) int { return cmp.Compare(b.window, a.window) }) {
		for _, target := range targets {
			name := fmt.Sprintf("%v/%s", c, target)
			measure := func(t *testing.T) { l.measure(t, target, c, l.resultDir(target, c)) }
			if c.fault.isHerd() { // it takes all the CPU time that it can get, so it runs alone
				all.Wait()
				t.Run(name, measure)
				continue
			}
			running <- struct{}{}
			all.Go(func() {
				defer func() { <-running }()
				t.Run(name, measure)
			})
		}
	}
	all.Wait()
}

func chosenCells(t *testing.T) []cell {
	pattern, err := regexp.Compile(os.Getenv("GOPHERWOOD_SLOW_CELLS"))
	must(t, err)
	cells := slices.DeleteFunc(allCells(), func(c cell) bool { return !pattern.MatchString(c.String()) })
	if len(cells) == 0 {
		t.Fatalf("GOPHERWOOD_SLOW_CELLS=%v matches none of %v", pattern, allCells())
	}
	return cells
}

func chosenTargets(t *testing.T) []ensemble.Target {
	both := []ensemble.Target{ensemble.ZooKeeper, ensemble.Gopherwood}
	one := ensemble.Target(os.Getenv("GOPHERWOOD_SLOW_TARGET"))
	if one == "" {
		return both
	}
	if !slices.Contains(both, one) {
		t.Fatalf("GOPHERWOOD_SLOW_TARGET=%s is none of %v", one, both)
	}
	return []ensemble.Target{one}
}
