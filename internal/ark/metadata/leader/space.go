package leader

import (
	"slices"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// Space returns the total and free space for files, within the quotas of a directory.
func (l *Leader) Space(dir namespace.Inode) (wire.Space, error) {
	v := l.state.Read()
	defer v.Release()
	l.mu.Lock()
	space, heard := spaceOf(v.Cluster(), l.seen, &l.pressure), len(l.seen)
	l.mu.Unlock()
	if heard < len(v.Cluster().Servers) && l.now() <= Times.Evict {
		return wire.Space{}, errNewLeader
	}
	space.Inodes = uint64(v.Names().Len())
	return v.WithinQuotas(space, dir), nil
}

// spaceOf divides the space of the disks by the replication factor. What the trash and the garbage take is free. Free space
// counts only on disks that have a chain
// without a full disk, and only as far as other servers have space for the other replicas.
func spaceOf(f *topology.Cluster, seen map[uint16]*serverReport, r *pressure) wire.Space {
	blocked := blockedDisks(f)
	if !slices.ContainsFunc(f.Chains, func(c topology.Chain) bool { return !f.IsFull(&c) }) { // new files then use any chain
		blocked = nil
	}
	var free []uint64 // by server
	var used uint64
	for _, s := range f.Servers {
		var own, disks uint64
		for i := 0; seen[s.ID] != nil && i < len(seen[s.ID].Disks); i++ {
			if d := seen[s.ID].Disks[i]; d.Bad == "" && s.UsageOf(i).Mode == topology.Active {
				slot := topology.SlotOf(s.ID, uint8(i))
				spare := uint64(min(d.Used, r.spareOn(slot)))
				used, disks = used+uint64(d.Used)-spare, disks+1
				if !blocked[slot] {
					own += max(d.Free+d.Releasing+spare, ReserveBytes) - ReserveBytes
				}
			}
		}
		if disks > 0 {
			free = append(free, own)
		}
	}
	copies := min(f.Settings().Copies, len(free))
	if copies == 0 {
		return wire.Space{}
	}
	usable := fit(free, copies)
	return wire.Space{Total: usable + used/uint64(copies), Free: usable}
}

// blockedDisks returns the disks whose chains are all full.
func blockedDisks(f *topology.Cluster) map[topology.Slot]bool {
	if !slices.ContainsFunc(f.Servers, func(s topology.Server) bool {
		return slices.ContainsFunc(s.Usage, func(u topology.Usage) bool { return u.Full })
	}) {
		return nil
	}
	blocked := make(map[topology.Slot]bool)
	for i := range f.Chains {
		full := f.IsFull(&f.Chains[i])
		for _, m := range f.Chains[i].Members {
			before, known := blocked[m.Target.Slot()]
			blocked[m.Target.Slot()] = full && (before || !known)
		}
	}
	return blocked
}

// fit returns how much data fits on servers with the given free space, with each replica on a different server.
func fit(space []uint64, copies int) uint64 {
	slices.Sort(space)
	var sum uint64
	for _, n := range space {
		sum += n
	}
	for last := len(space) - 1; space[last] > sum/uint64(copies); last-- { // this server can hold a replica of everything
		sum, copies = sum-space[last], copies-1
	}
	return sum / uint64(copies)
}
