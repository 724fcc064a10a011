package placement

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tidwall/btree"
)

// Move is a place that one disk gives to another, which takes its position in the chain.
type Move struct{ Chain, From, To int }

// Spread has these disks, and no others, share all places evenly: new ones get their part, and those that are missing
// in the list give away all that they have. No fewer moves would do if disks only come; when some leave there may be
// one or two more than needed. It changes the table; the moves are in an order in which they can be made.
func (t Table) Spread(disks []int) ([]Move, error) {
	highest := 0
	for _, chain := range t {
		highest = max(highest, slices.Max(chain))
	}
	for i, d := range disks {
		if d < 0 || d >= MaxDisks || slices.Contains(disks[:i], d) {
			return nil, fmt.Errorf("disk %d is out of range or listed twice", d)
		}
		highest = max(highest, d)
	}
	if len(t) > 0 && len(disks) < len(t[0]) {
		return nil, fmt.Errorf("%d replicas need as many disks, on different machines; %d would be left", len(t[0]), len(disks))
	}
	s := spreading{Table: t, pairs: pairsOf(t, highest+1), chains: make([][]int, highest+1), takes: btree.NewBTreeGOptions(func(a, b load) bool {
		return cmp.Or(cmp.Compare(a.places, b.places), cmp.Compare(a.disk, b.disk)) < 0
	}, btree.Options{NoLocks: true})}
	for c, chain := range t {
		for _, d := range chain {
			s.chains[d] = append(s.chains[d], c)
		}
	}
	for _, d := range disks {
		s.takes.Set(s.load(d))
	}
	for d := range s.chains {
		if _, ok := s.takes.Get(s.load(d)); !ok {
			for len(s.chains[d]) > 0 {
				s.away(d)
			}
		}
	}
	for s.level() {
	}
	return s.moves, nil
}

// spreading is a table on its way to be even.
type spreading struct {
	Table
	*pairs
	chains [][]int             // by disk
	takes  *btree.BTreeG[load] // the disks that take places, the emptiest first
	moves  []Move
}

type load struct{ places, disk int }

func (s *spreading) load(d int) load { return load{len(s.chains[d]), d} }

// away gives the first place of a disk that leaves to the emptiest that can take it.
func (s *spreading) away(from int) {
	c := s.chains[from][0]
	to, places, least := -1, 0, 0
	s.takes.Scan(func(l load) bool {
		if to >= 0 && l.places > places {
			return false
		}
		if !slices.Contains(s.Table[c], l.disk) {
			if cost := s.costs(c, from, l.disk); to < 0 || cost < least {
				to, places, least = l.disk, l.places, cost
			}
		}
		return true
	})
	s.move(c, from, to) // there is one: disks are at least as many as copies, and the chain has one that is none of them
}

// level moves one place from one of the fullest disks to one of the emptiest, and says whether that was needed.
func (s *spreading) level() (moved bool) {
	s.takes.Scan(func(to load) bool {
		from, chain, places, least, looked := -1, 0, 0, 0, 0
		s.takes.Reverse(func(l load) bool {
			if l.places-to.places < 2 || from >= 0 && (l.places < places || looked == candidates) {
				return false
			}
			looked++
			for _, c := range s.chains[l.disk] {
				if slices.Contains(s.Table[c], to.disk) {
					continue
				}
				if cost := s.costs(c, l.disk, to.disk); from < 0 || cost < least {
					from, chain, places, least = l.disk, c, l.places, cost
				}
			}
			return true
		})
		if from >= 0 {
			s.move(chain, from, to.disk)
			moved = true
		}
		return !moved && looked > 0 // others have more, and nothing to give to this one
	})
	return moved
}

// costs is by how much the pairs become less even, up to what is the same for all chains.
func (s *spreading) costs(c, from, to int) (cost int) {
	for _, o := range s.Table[c] {
		if o != from {
			cost += int(s.shared[to][o] - s.shared[from][o])
		}
	}
	return cost
}

func (s *spreading) move(c, from, to int) {
	_, level := s.takes.Delete(s.load(from))
	s.takes.Delete(s.load(to))
	chain := s.Table[c]
	s.leave(from, chain)
	chain[slices.Index(chain, from)] = to
	s.join(to, chain)
	s.chains[from] = slices.DeleteFunc(s.chains[from], func(o int) bool { return o == c })
	s.chains[to] = append(s.chains[to], c)
	if level { // otherwise it leaves
		s.takes.Set(s.load(from))
	}
	s.takes.Set(s.load(to))
	s.moves = append(s.moves, Move{c, from, to})
}
