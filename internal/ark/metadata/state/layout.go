package state

import (
	"math/bits"
	"slices"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/metadata/namespace"
)

// layouts caches the choices for new files while some chains are unwritable, full or avoided. It depends only on the
// topology.
type layouts struct {
	rev     uint64             // of the topology that the choices are for
	choices []namespace.Layout // empty: every chain is usable, or none
}

// layout chooses the chains of the next file.
func (s *State) layout() namespace.Layout {
	if choices := s.layoutChoices(); len(choices) > 0 {
		l := choices[s.pick(uint64(len(choices)))]
		l.ChunkBytes = s.cfg.ChunkBytes
		return l
	}
	if n := uint64(len(s.cluster.Chains)); isStriped(&s.cluster) {
		return namespace.Layout{
			Table: uint32(len(s.cluster.Tables) - 1), ChunkBytes: s.cfg.ChunkBytes,
			First: uint32(s.pick(n)), Stripe: uint32(min(n, namespace.MaxStripe)),
		}
	}
	first, table := int(s.files%uint64(len(s.cluster.Chains))), 0 // each chain gets an equal share, whatever its table
	for ; first >= len(s.cluster.Tables[table].Chains); table++ {
		first -= len(s.cluster.Tables[table].Chains)
	}
	stripe := min(len(s.cluster.Tables[table].Chains), namespace.MaxStripe)
	return namespace.Layout{
		Table: uint32(table), ChunkBytes: s.cfg.ChunkBytes, First: uint32(first), Stripe: uint32(stripe),
	}
}

func (s *State) layoutChoices() []namespace.Layout {
	if s.layouts.rev != s.cluster.Rev {
		s.layouts = layouts{s.cluster.Rev, writableLayouts(&s.cluster)}
	}
	return s.layouts.choices
}

// pick chooses one of n starting points for the next file. Consecutive ones would send the files of a job to the same
// chains. Multiples of the golden ratio are far apart, and cover the range evenly for any number of files.
func (s *State) pick(n uint64) uint64 {
	if !isStriped(&s.cluster) {
		return s.files % n
	}
	const goldenRatio = 0x9E3779B97F4A7C15 // its fractional part, in units of 2^-64
	scaled, _ := bits.Mul64(s.files*goldenRatio, n)
	return scaled
}

func allWritable(f *topology.Cluster) bool {
	return !slices.ContainsFunc(f.Chains, func(c topology.Chain) bool { return !c.Writable() })
}

// writableLayouts leaves out the full chains and the avoided ones too, unless there are no others.
func writableLayouts(f *topology.Cluster) []namespace.Layout {
	for least := topology.ChainFit; least > topology.ChainUnwritable; least-- {
		if all := layoutsOn(f, func(c *topology.Chain) bool { return f.FitnessOf(c) >= least }); len(all) > 0 {
			return all
		}
	}
	return nil
}

// layoutsOn returns runs of usable chains; nil if all are usable. Runs
// shorter than half of the longest are omitted: a large file would have too few disks.
func layoutsOn(f *topology.Cluster, usable func(*topology.Chain) bool) (all []namespace.Layout) {
	if !slices.ContainsFunc(f.Chains, func(c topology.Chain) bool { return !usable(&c) }) {
		return nil
	}
	var longest uint32
	for table, t := range f.Tables {
		if isStriped(f) && table < len(f.Tables)-1 {
			continue
		}
		n, run := len(t.Chains), 0
		for i := 2*n - 1; i >= 0; i-- { // twice, as a run may wrap around
			run++
			if !usable(&f.Chains[t.Chains[i%n]]) {
				run = 0
			}
			if i < n && run > 0 {
				l := namespace.Layout{Table: uint32(table), First: uint32(i), Stripe: uint32(min(run, n, namespace.MaxStripe))}
				all, longest = append(all, l), max(longest, l.Stripe)
			}
		}
	}
	return slices.DeleteFunc(all, func(l namespace.Layout) bool { return 2*l.Stripe < longest })
}
