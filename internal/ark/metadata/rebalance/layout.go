package rebalance

import (
	"slices"

	"gopherwood/internal/ark/common/topology"
)

// layout is the working copy of the placement.
type layout struct {
	copies       int
	perRack      int     // replicas of a chain that a rack may have
	unit         float64 // bytes of the mean chain
	destinations []*disk // the disks that may get replicas
	chains       []chain
	shared       map[[2]topology.Slot]int // chains that two disks, or two servers, have in common
}

type disk struct {
	Disk
	rack   int
	weight float64 // its capacity; the mean is 1
	chains []*chain
	size   float64 // of those, in units
	heads  int     // of those; only Place counts them
}

type chain struct {
	Chain
	id               uint32
	size             float64 // in units
	current, planned []*disk // where it is, and where it should be
}

func newLayout(c Cluster) *layout {
	l := &layout{copies: c.Copies, chains: make([]chain, len(c.Chains)), shared: make(map[[2]topology.Slot]int)}
	disks := l.addDisks(c.Disks)
	for _, one := range c.Chains {
		l.unit += float64(one.Bytes) / float64(len(c.Chains))
	}
	l.unit = max(l.unit, 1)
	for i, one := range c.Chains {
		ch := &l.chains[i]
		*ch = chain{Chain: one, id: uint32(i), size: float64(one.Bytes) / l.unit}
		for _, slot := range one.Disks {
			if disks[slot] == nil {
				disks[slot] = &disk{Disk: Disk{Slot: slot, Leave: topology.Heal}, rack: -int(slot.Server()), weight: 1}
			}
			l.put(ch, disks[slot])
		}
		ch.current = slices.Clone(ch.planned)
	}
	return l
}

// addDisks works out the racks and weights.
func (l *layout) addDisks(all []Disk) map[topology.Slot]*disk {
	disks, numbers, racks := make(map[topology.Slot]*disk, len(all)), make(map[string]int), make(map[int]bool)
	var total, known float64
	for _, one := range all {
		d := &disk{Disk: one, rack: -int(one.Slot.Server()), weight: 1}
		if one.Rack != "" {
			if numbers[one.Rack] == 0 {
				numbers[one.Rack] = len(numbers) + 1
			}
			d.rack = numbers[one.Rack]
		}
		if disks[one.Slot] = d; one.Leave != 0 {
			continue
		}
		if racks[d.rack] = true; one.Up {
			l.destinations = append(l.destinations, d)
		}
		if one.Capacity > 0 {
			total, known = total+float64(one.Capacity), known+1
		}
	}
	for _, d := range l.destinations {
		if d.Capacity > 0 {
			d.weight = float64(d.Capacity) * known / total
		}
	}
	l.perRack = (l.copies + max(len(racks), 1) - 1) / max(len(racks), 1)
	return disks
}

// pairKey returns a key of layout.shared.
type pairKey func(a, b *disk) [2]topology.Slot

func pair(a, b *disk) [2]topology.Slot {
	return [2]topology.Slot{min(a.Slot, b.Slot), max(a.Slot, b.Slot)}
}

// serverPair is pair for the disks' servers. No disk has the index that stands for a server.
func serverPair(a, b *disk) [2]topology.Slot {
	const wholeServer = 0xff
	return [2]topology.Slot{min(a.Slot, b.Slot) | wholeServer, max(a.Slot, b.Slot) | wholeServer}
}

// share counts a disk as a partner of a chain's members (1), or no longer (-1).
func (l *layout) share(c *chain, d *disk, by int) {
	for _, o := range c.planned {
		l.shared[pair(d, o)] += by
		l.shared[serverPair(d, o)] += by
	}
}

func (l *layout) put(c *chain, d *disk) {
	l.share(c, d, 1)
	c.planned, d.chains, d.size = append(c.planned, d), append(d.chains, c), d.size+c.size
}

// move moves a replica between disks; either may be nil. The space of an existing replica does not count as free, as it
// is released only later.
func (l *layout) move(c *chain, from, to *disk) {
	if from != nil {
		c.planned = slices.DeleteFunc(c.planned, func(d *disk) bool { return d == from })
		from.chains, from.size = slices.DeleteFunc(from.chains, func(o *chain) bool { return o == c }), from.size-c.size
		l.share(c, from, -1)
		from.Free += c.spaceNeeded(from)
	}
	if to != nil {
		l.put(c, to)
		to.Free -= c.spaceNeeded(to)
	}
}

// spaceNeeded returns the additional space that the chain would take on d.
func (c *chain) spaceNeeded(d *disk) int64 {
	if slices.Contains(c.current, d) {
		return 0
	}
	return c.Bytes + c.Bytes/overheadShare
}

// hasRoom reports whether a disk has room for a chain. An optional move leaves headroom for client writes.
func (d *disk) hasRoom(c *chain, optional bool) bool {
	if optional && !slices.Contains(c.current, d) {
		return d.Free > c.spaceNeeded(d)+int64(d.Capacity/headroomShare)
	}
	return d.Free > c.spaceNeeded(d)
}

func sameServer(a, b *disk) bool { return a.Slot.Server() == b.Slot.Server() }
func sameRack(a, b *disk) bool   { return a.rack == b.rack }

// crowding returns the failure domain penalty for a replica on to instead of from: 0 if there is no violation, and
// onSameServer at worst.
func (l *layout) crowding(replicas []*disk, from, to *disk) int {
	inRack := 1
	for _, o := range replicas {
		switch {
		case o == from:
		case sameServer(o, to):
			return onSameServer
		case sameRack(o, to) && o.Leave == 0:
			inRack++
		}
	}
	return max(0, inRack-l.perRack)
}

// overlap penalizes a disk slightly for each chain that it already shares with the chain's other disks. Less overlap
// spreads the load of a lost disk more widely.
func (l *layout) overlap(c *chain, from, to *disk) (penalty float64) {
	for _, o := range c.planned {
		if o != from {
			penalty += overlapPenalty * float64(l.shared[pair(to, o)])
		}
	}
	return penalty
}
