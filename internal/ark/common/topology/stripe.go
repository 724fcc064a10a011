package topology

import (
	"cmp"
	"slices"

	"gopherwood/internal/platform/lists"
)

// Before version 0.5.0, every chain is in one table, which is called plain. From then on, each new table lists all
// chains, so that a file can use all disks.
//
// Clients keep their tables across a restore, and number them in the order of their arrival. A table must therefore
// follow from the earlier ones and the number of chains alone, and not from where the replicas are.

// Striped reports whether the last table has all chains.
func (f *Cluster) Striped() bool {
	return len(f.Tables) > 0 && len(f.Tables[len(f.Tables)-1].Chains) == len(f.Chains)
}

// PlainChains returns how many chains there were when the first table that is not plain was made; 0 if there is none.
func (f *Cluster) PlainChains() (n int) {
	for _, t := range f.Tables {
		if n > 0 && slices.Contains(t.Chains, 0) {
			return n
		}
		n += len(t.Chains)
	}
	return 0
}

// Stripe adds a table of all chains to a cluster that has only plain ones.
func (f *Cluster) Stripe() {
	f.Rev++
	f.Tables = append(slices.Clip(f.Tables), Table{interleave(f.Tables), f.Rev})
}

// ExtendStriped is [Cluster.Extend] for a striped cluster, which stays so.
func (f *Cluster) ExtendStriped(chains [][]Slot, version uint64, restored bool) error {
	n := len(f.Tables)
	err := f.Extend(chains, version, restored)
	if err == nil {
		f.Tables[n].Chains = interleave(f.Tables[n-1:])
	}
	return err
}

// interleave merges tables so that every part of the result has each in proportion to its size.
func interleave(tables []Table) []uint32 {
	type entry struct {
		chain        uint32
		position, of int64
	}
	var all []entry
	for _, t := range tables {
		for i, c := range t.Chains {
			all = append(all, entry{c, int64(2*i + 1), int64(2 * len(t.Chains))})
		}
	}
	slices.SortStableFunc(all, func(a, b entry) int { return cmp.Compare(a.position*b.of, b.position*a.of) })
	return lists.Map(all, func(e entry) uint32 { return e.chain })
}
