package masters

import (
	"math"

	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/wire"
)

// statFS says how much space there is for files.
func statFS(m *Master, r *wire.Request) error {
	l, err := m.leader()
	if err != nil {
		return err
	}
	m.state.mu.RLock()
	f, inodes := m.state.fleet, m.state.names.Len()
	m.state.mu.RUnlock()
	l.mu.Lock()
	space, heard := spaceOf(&f, l.seen), len(l.seen)
	l.mu.Unlock()
	if heard < len(f.Servers) && l.now() <= Times.Evict {
		return wire.Refused(wire.NotReady, "the new leader has not heard from all servers yet")
	}
	space.Inodes = uint64(inodes)
	r.Answer(&space, nil, nil)
	return nil
}

// spaceOf divides the space of the disks by the replication factor. With no more servers than that each needs room for
// everything.
func spaceOf(f *topology.Fleet, seen map[uint16]*seen) wire.Space {
	var free, used, servers uint64
	least := uint64(math.MaxUint64)
	for _, s := range f.Servers {
		var own, disks uint64
		for i := 0; seen[s.ID] != nil && i < len(seen[s.ID].disks); i++ {
			if d := seen[s.ID].disks[i]; d.Bad == "" && s.UsageOf(i).Mode == topology.Active {
				own, used, disks = own+max(d.Free, ReserveBytes)-ReserveBytes, used+uint64(d.Used), disks+1
			}
		}
		if disks > 0 {
			free, least, servers = free+own, min(least, own), servers+1
		}
	}
	copies := min(uint64(f.Settings().Copies), servers)
	switch {
	case copies == 0:
		return wire.Space{}
	case copies == servers:
		free = least * copies
	}
	return wire.Space{Total: (free + used) / copies, Free: free / copies}
}
