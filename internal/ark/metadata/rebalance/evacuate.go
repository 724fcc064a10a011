package rebalance

import (
	"cmp"
	"slices"

	"gopherwood/internal/ark/common/topology"
)

// evacuate takes replicas off the disks that they have to leave, and gives each chain the replication factor.
func (l *layout) evacuate() (stuck []Stuck) {
	var pending []*chain
	for i := range l.chains {
		c := &l.chains[i]
		for len(c.planned) > l.copies && c.Serving > 0 {
			l.move(c, l.dispensable(c), nil)
		}
		if len(c.planned) < l.copies || slices.ContainsFunc(c.planned, func(d *disk) bool { return d.Leave != 0 }) {
			pending = append(pending, c)
		}
	}
	slices.SortStableFunc(pending, func(a, b *chain) int { return cmp.Or(a.Serving-b.Serving, cmp.Compare(b.Bytes, a.Bytes)) })
	for _, c := range pending {
		leaving := slices.DeleteFunc(slices.Clone(c.planned), func(d *disk) bool { return d.Leave == 0 })
		slices.SortStableFunc(leaving, func(a, b *disk) int { return int(a.Leave) - int(b.Leave) })
		for _, from := range append(leaving, make([]*disk, max(0, l.copies-len(c.planned)))...) {
			to, why := l.destination(c, from, onSameServer)
			if to != nil {
				l.move(c, from, to)
				continue
			}
			s := Stuck{Move{Chain: c.id, Reason: topology.Replicate, Bytes: c.Bytes}, why}
			if from != nil {
				s.From, s.Reason = from.Slot, from.Leave
			}
			stuck = append(stuck, s)
		}
	}
	return stuck
}

// dispensable returns the replica to drop from a chain that has too many.
func (l *layout) dispensable(c *chain) *disk {
	rank := func(d *disk) int {
		if d.Leave != 0 || !d.Up || d.Slot == c.Joining {
			return onSameServer + 1
		}
		return l.crowding(c.planned, d, d)
	}
	return slices.MaxFunc(c.planned, func(a, b *disk) int { return cmp.Or(rank(a)-rank(b), cmp.Compare(a.load(c), b.load(c))) })
}

// spread separates replicas that share a failure domain, where there is a better place.
func (l *layout) spread() {
	for i := range l.chains {
		c := &l.chains[i]
		for c.Healthy && l.separate(c) {
		}
	}
}

// separate moves the crowded replica on the fullest disk, and reports whether it did.
func (l *layout) separate(c *chain) bool {
	var from *disk
	for _, d := range c.planned {
		if d.Slot != c.Joining && l.crowding(c.planned, d, d) > 0 && (from == nil || d.load(c) > from.load(c)) {
			from = d
		}
	}
	if from == nil {
		return false
	}
	to, _ := l.destination(c, from, l.crowding(c.planned, from, from))
	if to != nil {
		l.move(c, from, to)
	}
	return to != nil
}

// load is how full a disk would be with one more replica of a chain.
func (d *disk) load(c *chain) float64 {
	return (float64(len(d.chains)) + 0.5 + d.size + c.size/2) / d.weight
}

// destination returns the emptiest of the least crowded disks with room, among those whose crowding is below a limit.
func (l *layout) destination(c *chain, from *disk, limit int) (best *disk, why Obstacle) {
	if c.Serving == 0 {
		return nil, NoSource
	}
	why = NoServer
	var least float64
	for _, d := range l.destinations {
		crowding := l.crowding(c.planned, from, d)
		if crowding > limit || crowding == limit && (best == nil || d.load(c) >= least) {
			continue
		}
		if why = NoSpace; !d.hasRoom(c, from != nil && from.Leave == 0) {
			continue
		}
		if load := d.load(c) + l.overlap(c, from, d); crowding < limit || load < least {
			best, least, limit = d, load, crowding
		}
	}
	return best, why
}
