package storage

import (
	"cmp"
	"slices"
	"sync"

	"gopherwood/internal/ark/common/topology"
)

// targetSet is a server's open targets. It has two of one chain while a replica moves between the server's disks. The
// slices that it returns are immutable.
type targetSet struct {
	mu      sync.RWMutex
	byChain map[uint32][]*target
	byDisk  [topology.MaxDisks][]*target // in order
}

func (s *targetSet) add(t *target) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byChain == nil {
		s.byChain = make(map[uint32][]*target)
	}
	s.byChain[t.id.Chain()] = append(slices.Clip(s.byChain[t.id.Chain()]), t)
	all := s.byDisk[t.id.Slot().Disk()]
	i, _ := slices.BinarySearchFunc(all, t, func(a, b *target) int { return cmp.Compare(a.id, b.id) })
	s.byDisk[t.id.Slot().Disk()] = slices.Insert(slices.Clone(all), i, t)
}

func (s *targetSet) remove(t *target) {
	s.mu.Lock()
	defer s.mu.Unlock()
	without := func(all []*target) []*target {
		return slices.DeleteFunc(slices.Clone(all), func(o *target) bool { return o == t })
	}
	s.byChain[t.id.Chain()], s.byDisk[t.id.Slot().Disk()] = without(s.byChain[t.id.Chain()]), without(s.byDisk[t.id.Slot().Disk()])
}

func (s *targetSet) of(chain uint32) []*target {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.byChain[chain]
}

func (s *targetSet) on(disk topology.Slot) []*target {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.byDisk[disk.Disk()]
}

func (s *targetSet) all() []*target {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return slices.Concat(s.byDisk[:]...)
}

// get returns a target, or nil.
func (s *targetSet) get(id topology.TargetID) *target {
	for _, t := range s.of(id.Chain()) {
		if t.id == id {
			return t
		}
	}
	return nil
}

// usable is like get, but also returns nil if the disk has failed or hangs.
func (s *targetSet) usable(id topology.TargetID) *target {
	if t := s.get(id); t != nil && t.disk.unavailable() == nil {
		return t
	}
	return nil
}

// forClients returns the usable target that gets the requests of clients, which name only the chain; nil if there is
// none. Of several it is the first in the chain that answers clients.
func (s *targetSet) forClients(chain uint32) (best *target) {
	for _, t := range s.of(chain) {
		if t.disk.unavailable() == nil && (best == nil || t.precedence() < best.precedence()) {
			best = t
		}
	}
	return best
}

func (t *target) precedence() int {
	c := t.knownChain()
	return int(uint16(slices.IndexFunc(c.Members, func(m topology.Member) bool { // none, which is -1, comes last
		return m.Target == t.id && m.State == topology.Serving && !m.Fenced
	})))
}
