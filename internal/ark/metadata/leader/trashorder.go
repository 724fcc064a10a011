package leader

import (
	"math/bits"
	"slices"

	"gopherwood/internal/ark/metadata/namespace"
)

// weights says how much each user has removed in each directory. The zero group stands for all users.
type weights map[namespace.TrashGroup]weight

type weight struct {
	bytes int64
	most  int64 // of a group directly inside it
}

func weighedGroups(e *namespace.TrashEntry) []namespace.TrashGroup {
	all := slices.Insert(e.Groups(), 0, namespace.TrashGroup{})
	return all[:min(len(all), maxWeighedDepth)]
}

// weigh sums up the entries of the trash, with those that have given way already.
func weigh(trash namespace.Trash) weights {
	w := make(weights)
	for e := range trash.After(namespace.TrashID{}) {
		if e.Fate != namespace.FateKept && e.Fate != namespace.FateEarly {
			continue
		}
		var inner weight
		for depth, g := range slices.Backward(weighedGroups(&e)) {
			if sum, known := w[g]; known || len(w) < maxWeighed || depth <= 1 {
				inner = weight{sum.bytes + e.Size.Bytes + recordBytes*e.Size.Files, max(sum.most, inner.bytes)}
				w[g] = inner
			}
		}
	}
	return w
}

// rank says when an entry gives way: 0 is first. It counts how often its user and each of its directories have removed
// only half as much as the heaviest one beside them. Where none stands out, as among a cache's shards, all are equal.
func (w weights) rank(e *namespace.TrashEntry) (rank int) {
	var outer weight
	for _, g := range weighedGroups(e) {
		own, known := w[g]
		if known && outer.most > outer.bytes/standOutShare {
			rank += bits.Len64(uint64(outer.most/max(own.bytes, 1)) >> 1)
		}
		outer = own
	}
	return rank
}
