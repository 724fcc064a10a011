package masters

import (
	"slices"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
)

// serveStatFS replies with the total and free space for files.
func serveStatFS(m *Master, r *wire.Request) error {
	var q wire.SpaceRequest
	if r.Decode(&q) != nil {
		return errOldClient
	}
	if err := m.requireOwn(q.FileSystem); err != nil {
		return err
	}
	l, err := m.leader()
	if err != nil {
		return err
	}
	v := m.state.read()
	defer v.release()
	f := v.cluster
	l.mu.Lock()
	space, heard := spaceOf(&f, l.seen, &l.rooms), len(l.seen)
	l.mu.Unlock()
	if heard < len(f.Servers) && l.now() <= Times.Evict {
		return wire.Refused(wire.NotReady, "the new leader has not heard from all servers yet")
	}
	space.Inodes = uint64(v.names.Len())
	r.Reply(new(v.withinQuotas(space, q.Dir)), nil, nil)
	return nil
}

// spaceOf divides the space of the disks by the replication factor. What the trash and the garbage take is free. Free space
// counts only on disks that have a chain
// without a full disk, and only as far as other servers have space for the other replicas.
func spaceOf(f *topology.Cluster, seen map[uint16]*serverReport, r *rooms) wire.Space {
	blocked := blockedDisks(f)
	if !slices.ContainsFunc(f.Chains, func(c topology.Chain) bool { return !f.IsFull(&c) }) { // new files then use any chain
		blocked = nil
	}
	var free []uint64 // by server
	var used uint64
	for _, s := range f.Servers {
		var own, disks uint64
		for i := 0; seen[s.ID] != nil && i < len(seen[s.ID].disks); i++ {
			if d := seen[s.ID].disks[i]; d.Bad == "" && s.UsageOf(i).Mode == topology.Active {
				slot := topology.SlotOf(s.ID, uint8(i))
				spare := uint64(min(d.Used, r.spareOn(slot)))
				if used, disks = used+uint64(d.Used)-spare, disks+1; !blocked[slot] {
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
