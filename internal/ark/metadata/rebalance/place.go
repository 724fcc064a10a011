package rebalance

import (
	"math"
	"math/rand/v2"
	"slices"

	"gopherwood/internal/ark/common/topology"
)

// Place returns the disks of new, empty chains, the head first; nil if there are too few servers with room.
func Place(disks []Disk, chains, copies int) [][]topology.Slot {
	c := Cluster{Disks: disks, Chains: slices.Repeat([]Chain{{Serving: 1, Healthy: true}}, chains), Copies: copies}
	l, r := newLayout(c), rand.New(rand.NewPCG(1, 1))
	if len(l.evacuate()) > 0 {
		return nil
	}
	l.balance()
	l.mix(r)
	l.chooseHeads(r)
	placed := make([][]topology.Slot, chains)
	for i, c := range l.chains {
		for _, d := range c.planned {
			placed[i] = append(placed[i], d.Slot)
		}
	}
	return Sequence(placed)
}

// Design is Place for equal servers with one disk each, whose IDs count from 1.
func Design(servers, chains, copies int) [][]topology.Slot {
	disks := make([]Disk, servers)
	for i := range disks {
		disks[i] = Disk{Slot: topology.SlotOf(uint16(i+1), 0), Up: true, Free: 1}
	}
	return Place(disks, chains, copies)
}

// mix evens out how many chains each pair of servers shares, so that the load of a lost one falls on all others.
func (l *layout) mix(r *rand.Rand) {
	servers := make(map[uint16]bool)
	for _, d := range l.destinations {
		servers[d.Slot.Server()] = true
	}
	mean := float64(len(l.chains)*l.copies*(l.copies-1)) / float64(max(1, len(servers)*(len(servers)-1)))
	l.limitSharing(max(1, int(mean)), r) // this also raises the pairs that share too few
	l.limitSharing(int(math.Ceil(mean)), r)
}

// limitSharing swaps the replicas of servers that share more than most chains with random others. It gives up after a
// while, as there may be no such placement.
func (l *layout) limitSharing(most int, r *rand.Rand) {
	swaps := swapsPerChain * len(l.chains)
	for i, lastSwap := 0, 0; i-lastSwap <= len(l.chains) && i < maxMixSteps && swaps > 0; i++ {
		a, b := &l.chains[i%len(l.chains)], &l.chains[r.IntN(len(l.chains))]
		for _, x := range slices.Clone(a.planned) {
			if slices.ContainsFunc(a.planned, func(o *disk) bool { return l.shared[serverPair(x, o)] > most }) {
				l.swap(a, b, x, b.planned[r.IntN(l.copies)])
				lastSwap, swaps = i, swaps-1
			}
		}
	}
}

// swap exchanges disk x of chain a with disk y of chain b, unless that adds to the overlap of disks or of servers.
func (l *layout) swap(a, b *chain, x, y *disk) {
	harmless := func(key pairKey) bool { return l.swapCost(key, a, b, x, y)+l.swapCost(key, b, a, y, x) <= 0 }
	if a != b && l.allows(a, x, y) && l.allows(b, y, x) && harmless(serverPair) && harmless(pair) {
		l.move(a, x, y)
		l.move(b, y, x)
	}
}

// swapCost returns half of what one side of a swap adds to the sum of the squares of layout.shared. A member of both
// chains keeps its partners.
func (l *layout) swapCost(key pairKey, c, other *chain, from, to *disk) (cost int) {
	for _, o := range c.planned {
		if o != from && !slices.ContainsFunc(other.planned, func(p *disk) bool { return key(p, p) == key(o, o) }) {
			cost += l.shared[key(to, o)] + 1 - l.shared[key(from, o)]
		}
	}
	return cost
}

// chooseHeads orders the members of each chain so that every disk is the head of the same fraction of its chains.
func (l *layout) chooseHeads(r *rand.Rand) {
	for _, c := range l.chains {
		c.planned[0].heads++
	}
	surplus := func(d *disk) int { return l.copies*d.heads - len(d.chains) }
	for range headPasses {
		for _, c := range l.chains {
			c.planned[0].heads--
			r.Shuffle(l.copies, func(i, j int) { c.planned[i], c.planned[j] = c.planned[j], c.planned[i] })
			slices.SortStableFunc(c.planned, func(a, b *disk) int { return surplus(a) - surplus(b) })
			c.planned[0].heads++
		}
	}
}
