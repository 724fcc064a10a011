package rebalance

import (
	"cmp"
	"math"
	"slices"
)

// balance levels the disks by their replicas, and by their bytes where those are far apart.
func (l *layout) balance() {
	for range maxPasses {
		counts := l.level(func(d *disk) float64 { return (float64(len(d.chains)) + d.size*tieBreak) / d.weight }, l.byCount)
		if bytes := l.level(func(d *disk) float64 { return d.size / d.weight }, l.byBytes); !counts && !bytes {
			return
		}
	}
}

// level moves replicas from the fullest disk to the emptiest that can take one, until none can. choose returns the
// chain to move, or nil; and false if fuller destinations need not be tried.
func (l *layout) level(load func(*disk) float64, choose func(from, to *disk) (*chain, bool)) (moved bool) {
	byLoad := func(a, b *disk) int { return cmp.Or(cmp.Compare(load(a), load(b)), cmp.Compare(a.Slot, b.Slot)) }
	order := slices.SortedFunc(slices.Values(l.destinations), byLoad)
	for len(order) > 1 {
		from := order[len(order)-1]
		order = order[:len(order)-1]
		for i, to := range order {
			c, more := choose(from, to)
			if c != nil {
				l.move(c, from, to)
				order, moved = slices.Delete(order, i, i+1), true
				for _, d := range []*disk{from, to} {
					at, _ := slices.BinarySearchFunc(order, d, byLoad)
					order = slices.Insert(order, at, d)
				}
			}
			if c != nil || !more {
				break
			}
		}
	}
	return moved
}

// countGain and sizeGain return how much a move lowers the sum of squares of the disks' replica counts, and of their
// sizes.
func countGain(from, to *disk) float64 {
	return float64(2*len(from.chains)-1)/from.weight - float64(2*len(to.chains)+1)/to.weight
}

func sizeGain(c *chain, from, to *disk) float64 {
	return c.size * ((2*from.size-c.size)/from.weight - (2*to.size+c.size)/to.weight)
}

// nearlyEmpty reports whether the cluster has too little data for bytes to cause or prevent a move.
func (l *layout) nearlyEmpty() bool { return l.unit*float64(len(l.chains)) <= minSkewBytes }

// byCount chooses a replica whose move evens out the counts, and whose size best evens out the bytes too. It prefers
// one that has to be copied anyway.
func (l *layout) byCount(from, to *disk) (best *chain, more bool) {
	gain, apart := countGain(from, to), float64(len(from.chains))/from.weight-float64(len(to.chains))/to.weight
	if gain <= minGain {
		return nil, apart > 0
	}
	ideal, least := (from.size/from.weight-to.size/to.weight)/apart, math.Inf(1)
	for _, c := range from.chains {
		cost := math.Abs(c.size - ideal)
		if slices.Contains(c.current, from) {
			cost += extraCopyPenalty
		}
		if cost < least && (l.nearlyEmpty() || gain+sizeGain(c, from, to) > minGain) && l.allows(c, from, to) {
			if cost += l.overlap(c, from, to); cost < least {
				best, least = c, cost
			}
		}
	}
	return best, true
}

// byBytes chooses the replica whose move best evens out two disks whose usage is far apart.
func (l *layout) byBytes(from, to *disk) (best *chain, more bool) {
	full, empty := from.size/from.weight, to.size/to.weight
	if l.nearlyEmpty() || full-empty <= full*maxSkew || (full-empty)*l.unit <= minSkewBytes {
		return nil, false
	}
	most := minGain - countGain(from, to)
	for _, c := range from.chains {
		if gain := sizeGain(c, from, to); gain > most && l.allows(c, from, to) {
			best, most = c, gain
		}
	}
	return best, true
}

// allows reports whether a replica may move for balance.
func (l *layout) allows(c *chain, from, to *disk) bool {
	if from.Slot == c.Joining || !c.Healthy && slices.Contains(c.current, from) || !to.hasRoom(c, true) {
		return false
	}
	crowding := l.crowding(c.planned, from, to)
	return crowding == 0 || crowding < onSameServer && crowding <= l.crowding(c.planned, from, from)
}
