package rebalance

import (
	"math"
	"math/rand/v2"

	"gopherwood/internal/ark/common/topology"
)

// Sequence orders new chains so that any run of them, such as the chunks that a stream has in flight, uses the servers
// and the disks evenly.
func Sequence(chains [][]topology.Slot) [][]topology.Slot {
	type share struct{ used, total float64 }
	type candidate struct {
		disks  []topology.Slot
		shares []*share // of those, and of their servers
	}
	type key struct {
		server uint16
		disk   int // -1: all
	}
	shares, left := make(map[key]*share), make([]candidate, len(chains))
	for i, c := range chains {
		left[i].disks = c
		for _, d := range c {
			for _, k := range []key{{d.Server(), -1}, {d.Server(), int(d.Disk())}} {
				if shares[k] == nil {
					shares[k] = &share{}
				}
				shares[k].total++
				left[i].shares = append(left[i].shares, shares[k])
			}
		}
	}
	// A sample must have chains of all disks, wherever they are in the input.
	r := rand.New(rand.NewPCG(1, 1))
	r.Shuffle(len(left), func(i, j int) { left[i], left[j] = left[j], left[i] })
	ordered := make([][]topology.Slot, 0, len(chains))
	for ; len(left) > 0; left = left[1:] {
		best, least := 0, math.Inf(1)
		for i, c := range left[:min(len(left), sequenceSample)] {
			var progress float64
			for _, s := range c.shares {
				progress += (s.used + 0.5) / s.total
			}
			if progress < least {
				best, least = i, progress
			}
		}
		left[0], left[best] = left[best], left[0]
		for _, s := range left[0].shares {
			s.used++
		}
		ordered = append(ordered, left[0].disks)
	}
	return ordered
}
