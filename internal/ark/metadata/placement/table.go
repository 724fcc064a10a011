// Package placement assigns replicas to disks.
//
// Data is stored on chains: lists of disks with the same chunks, the head first. Writes flow from head to tail, and
// every replica serves reads. A disk is in many chains:
//
//	chain 0:  0 1 2
//	chain 1:  3 0 4      disk 0 shares chains with 1, 2, 3 and 4: when it is lost,
//	chain 2:  4 2 0      they serve its reads, and they fill the disk that replaces it
//
// The more evenly pairs of disks share chains, the less extra load each gets when one is lost. A table is provably
// optimal if the sum of the squares of those counts reaches its lower bound.
//
// Disks are numbered from 0. A table must not contain two disks of one machine. Capacities are ignored.
package placement

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
)

// Table has the disks of each chain, the head first. All chains have the same length, and no disk is in one twice.
type Table [][]int

// New spreads chains with the given replication factor over disks. The same random source gives the same table. best
// reports that no other table spreads the load of a lost disk more evenly.
func New(disks, chains, copies int, r *rand.Rand) (t Table, best bool, err error) {
	switch {
	case copies < 1:
		return nil, false, fmt.Errorf("a chain needs at least one replica, not %d", copies)
	case disks < copies:
		return nil, false, fmt.Errorf("%d replicas need as many disks, on different machines; there are %d", copies, disks)
	case disks > MaxDisks:
		return nil, false, fmt.Errorf("a table has at most %d disks, not %d; use several tables", MaxDisks, disks)
	case chains < 1 || chains > MaxChains:
		return nil, false, fmt.Errorf("a table has 1 to %d chains, not %d", MaxChains, chains)
	}
	t = make(Table, chains)
	p := newPairs(disks)
	for c := range t { // round-robin
		for i := range copies {
			d := (c*copies + i) % disks
			p.join(d, t[c])
			t[c] = append(t[c], d)
		}
	}
	best = t.anneal(p, r)
	t.order(disks, r)
	return t, best, nil
}

// anneal swaps disks between chains until the table is optimal or the step limit is reached. Each disk keeps its number
// of replicas. This is simulated annealing: slightly worse swaps are sometimes accepted, more often early in each
// round.
func (t Table) anneal(p *pairs, r *rand.Rand) (best bool) {
	goal := p.lowerBound()
	swap := func(c, d []int, i, j int) {
		x, y := c[i], d[j]
		p.leave(x, c)
		p.leave(y, d)
		c[i], d[j] = y, x
		p.join(y, c)
		p.join(x, d)
	}
	temperatures := [...]float64{0.6, 0.45, 0.35, 0.3}
	for step := 0; p.cost > goal && step < min(maxSwaps, swapsPerChain*len(t)); step++ {
		c, d := t[r.IntN(len(t))], t[r.IntN(len(t))]
		i, j := r.IntN(len(c)), r.IntN(len(d))
		if slices.Contains(d, c[i]) || slices.Contains(c, d[j]) { // also if c is d
			continue
		}
		was := p.cost
		swap(c, d, i, j)
		if worse := p.cost - was; worse > 0 && r.Float64() >= math.Exp(-float64(worse)/temperatures[step/1_000_000%len(temperatures)]) {
			swap(c, d, i, j)
		}
	}
	return p.cost == goal
}

// pairs counts the chains that each pair of disks shares.
type pairs struct {
	shared [][]int32
	cost   int // sum of the squares, each pair once
}

func newPairs(disks int) *pairs {
	p := &pairs{shared: make([][]int32, disks)}
	for i := range p.shared {
		p.shared[i] = make([]int32, disks)
	}
	return p
}

// join counts disk d as a member of a chain.
func (p *pairs) join(d int, chain []int) { p.add(d, chain, 1) }

// leave undoes join.
func (p *pairs) leave(d int, chain []int) { p.add(d, chain, -1) }

func (p *pairs) add(d int, chain []int, by int32) {
	for _, o := range chain {
		if o != d {
			p.cost += int(2*by*p.shared[d][o] + 1)
			p.shared[d][o] += by
			p.shared[o][d] += by
		}
	}
}

// lowerBound returns the cost if every disk shared its chains evenly with all others. No table with these replica
// counts costs less.
func (p *pairs) lowerBound() int {
	twice := 0
	for _, row := range p.shared {
		sum := 0
		for _, n := range row {
			sum += int(n)
		}
		twice += leastSquares(sum, len(row)-1)
	}
	return (twice + 1) / 2
}

// leastSquares returns the minimum sum of squares of n integers with the given sum.
func leastSquares(sum, n int) int {
	if n == 0 {
		return 0
	}
	q, rest := sum/n, sum%n
	return (n-rest)*q*q + rest*(q+1)*(q+1)
}
