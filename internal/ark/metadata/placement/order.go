package placement

import (
	"math"
	"math/rand/v2"
)

// order arranges the members of each chain so that all disks head equally many chains, and a replacement disk is filled
// from many sources: in each chain the last surviving member sends its replica.
func (t Table) order(disks int, r *rand.Rand) {
	o := orders{sends: make([][]int32, disks), heads: make([]int32, disks)}
	for i := range o.sends {
		o.sends[i] = make([]int32, disks)
	}
	places := make([]int, disks)
	for _, chain := range t {
		o.count(chain, 1)
		for _, d := range chain {
			places[d]++
		}
	}
	goal := leastSquares(len(t), disks)
	for _, n := range places {
		goal += leastSquares(n, disks-1)
	}
	if len(t[0]) < 2 {
		return
	}
	steps := orderPerChain * len(t)
	for step := 0; o.cost > goal && step < steps; step++ {
		chain := t[r.IntN(len(t))]
		i, j := r.IntN(len(chain)), r.IntN(len(chain))
		if i == j {
			continue
		}
		was := o.cost
		o.swap(chain, i, j)
		temperature := 1 - float64(step)/float64(steps)
		if worse := o.cost - was; worse > 0 && r.Float64() >= math.Exp(-float64(worse)/temperature) {
			o.swap(chain, i, j)
		}
	}
}

// orders holds the counts that depend on the order of the members.
type orders struct {
	sends [][]int32 // chains, by lost disk and source disk
	heads []int32
	cost  int // sum of the squares
}

func (o *orders) swap(chain []int, i, j int) {
	o.count(chain, -1)
	chain[i], chain[j] = chain[j], chain[i]
	o.count(chain, 1)
}

func (o *orders) count(chain []int, by int32) {
	add := func(n *int32) {
		o.cost += int(2*by**n + 1)
		*n += by
	}
	add(&o.heads[chain[0]])
	last := len(chain) - 1
	for i, lost := range chain {
		switch {
		case last == 0: // there is no other replica
		case i == last:
			add(&o.sends[lost][chain[last-1]])
		default:
			add(&o.sends[lost][chain[last]])
		}
	}
}
