package leader

import (
	"cmp"
	"slices"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/rebalance"
	"gopherwood/internal/ark/metadata/state"
)

// survey is the state of all disks at one moment.
type survey struct {
	cluster topology.Cluster
	policy  topology.Policy
	at      time.Time
	nowMs   int64       // by the clock of the policy
	disks   []diskState // in topology order
	index   map[topology.Slot]int

	metadataLow bool   // disk space is low on so many metadata servers that the rest are no quorum
	noInline    string // why Cluster.NoInline should be set; empty if it should not
}

type diskState struct {
	rebalance.Disk
	topology.Usage
	down    time.Duration // how long it has been down
	rack    string        // as its server reports it
	spare   int64         // what the trash and the garbage would add to Free
	inUse   bool
	full    bool // the value that Usage.Full should have
	avoided bool // likewise for Usage.Avoided
}

// disk returns the state of a disk. One that its server no longer lists is lost.
func (s *survey) disk(slot topology.Slot) diskState {
	if i, ok := s.index[slot]; ok {
		return s.disks[i]
	}
	return diskState{Disk: rebalance.Disk{Slot: slot, Leave: topology.Heal}}
}

func (s *survey) inMaintenance() bool { return s.maintenanceLeftMs() > 0 }

// maintenanceLeftMs ignores an end time that only a wrong clock can have set.
func (s *survey) maintenanceLeftMs() int64 {
	leftMs := s.policy.MaintenanceUntilMs - s.nowMs
	if leftMs <= topology.MaxMaintenanceMs+state.ClockJump.Milliseconds() {
		return leftMs
	}
	return 0
}

// awaitsDisk reports whether a disk is down and expected back.
func (s *survey) awaitsDisk() bool {
	return slices.ContainsFunc(s.disks, func(d diskState) bool { return !d.Up && d.Leave == 0 })
}

// massOutage reports whether so much is down that the cause is probably power or the network, and not the disks.
func (s *survey) massOutage() bool {
	type rack struct{ up, down map[uint16]bool }
	racks, servers := make(map[string]rack), make(map[uint16]bool)
	all, down := 0, 0
	for _, d := range s.disks {
		if !d.inUse || d.Mode != topology.Active {
			continue
		}
		if racks[d.Rack].up == nil {
			racks[d.Rack] = rack{make(map[uint16]bool), make(map[uint16]bool)}
		}
		all++
		if d.Up {
			racks[d.Rack].up[d.Slot.Server()] = true
		} else {
			down, servers[d.Slot.Server()], racks[d.Rack].down[d.Slot.Server()] = down+1, true, true
		}
	}
	for name, r := range racks {
		if name != "" && len(r.up) == 0 && len(r.down) > 1 {
			return true
		}
	}
	return len(servers) > 1 && down*outageShare > all
}

// surveyor takes surveys, and keeps the history that a single survey lacks.
type surveyor struct {
	*registry
	reach  *reachability
	since  map[topology.Slot]time.Time // when disks that are down were last seen working
	filled map[topology.Slot]overflow  // when a move last ran out of space there
	rev    uint64                      // of the topology that inUse is for
	inUse  map[topology.Slot]bool
}

func (v *surveyor) survey(f topology.Cluster) *survey {
	if v.rev != f.Rev {
		v.rev, v.inUse = f.Rev, f.DisksInUse()
	}
	v.registry.mu.Lock()
	policy := v.registry.settings(&f)
	v.registry.mu.Unlock()
	s := &survey{
		cluster: f, policy: policy, at: time.Now(), nowMs: v.state.Clock().Now().UnixMilli(),
		disks: make([]diskState, 0, len(v.inUse)), index: make(map[topology.Slot]int, len(v.inUse)),
	}
	s.metadataLow, s.noInline = v.metadataLow(), v.noInline(&f, policy.Copies)
	for _, server := range f.Servers {
		v.registry.mu.Lock()
		seen, used := v.registry.seen[server.ID], false
		v.registry.mu.Unlock()
		for i := range server.Disks {
			used = used || v.inUse[topology.SlotOf(server.ID, uint8(i))]
		}
		if used || server.IsRemoved() || !seen.up() {
			v.reach.forget(server.ID)
		}
		if used && !seen.up() {
			v.reach.watch(server)
		}
		up := seen.up() && (used || server.IsRemoved() || v.reach.check(server))
		for i := range server.Disks {
			d := v.disk(&server, i, seen, up)
			s.index[d.Slot], s.disks = len(s.disks), append(s.disks, d)
		}
	}
	return s
}

func (v *surveyor) metadataLow() bool {
	v.registry.mu.Lock()
	defer v.registry.mu.Unlock()
	all, low := v.cfg.Voters(), 0
	for _, id := range all {
		if seen := v.registry.seen[id]; seen != nil && seen.MetadataLow {
			low++
		}
	}
	return low > 0 && 2*low >= len(all)
}

// noInline returns why the metadata servers are to accept no inline data, or "".
func (v *surveyor) noInline(f *topology.Cluster, copies int) string {
	view := v.state.Read()
	defer view.Release()
	v.registry.mu.Lock()
	defer v.registry.mu.Unlock()
	voters, listed := v.cfg.Voters(), v.cfg.Peers
	isTight := func(id uint16) bool { return v.registry.seen[id] != nil && v.registry.seen[id].MetadataTight }
	onlyStores := func(s topology.Server) bool {
		_, isListed := listed[s.ID]
		return !isListed && !slices.Contains(voters, s.ID) && !s.IsRemoved()
	}
	switch {
	case f.Policy.Inline < 0:
		return "the inline size is 0"
	case cmp.Or(len(voters), len(listed), 1) < copies:
		return "there are fewer metadata servers than replicas"
	case view.Contents().Inline().Bytes() >= MaxInlineBytes || slices.ContainsFunc(voters, isTight):
		return "the metadata servers have no room for their data"
	case f.Policy.Inline == 0 && len(voters) > 0 && slices.ContainsFunc(f.Servers, onlyStores):
		return "the cluster has further storage servers; see gopherwood ark config --inline-size"
	}
	return ""
}

func (v *surveyor) disk(server *topology.Server, i int, seen *serverReport, up bool) diskState {
	d := diskState{Disk: rebalance.Disk{Slot: topology.SlotOf(server.ID, uint8(i)), Rack: server.Rack}, Usage: server.UsageOf(i), rack: server.Rack}
	var space wire.DiskState
	if seen != nil && i < len(seen.Disks) {
		space, d.rack = seen.Disks[i], seen.Rack
	}
	v.registry.mu.Lock()
	spare := v.registry.pressure.spareOn(d.Slot)
	up, d.avoided = up && !v.registry.faults.isDown(d.Slot), v.registry.faults.isAvoided(d.Slot)
	v.registry.mu.Unlock()
	d.Up, d.Capacity, d.inUse = up && space.Bad == "" && space.Disk == server.Disks[i], capacity(space), v.inUse[d.Slot]
	d.Free = int64(min(space.Free, unknownFree)) - ReserveBytes
	if space.Free == 0 && !space.Full { // not reported
		d.Free = unknownFree
	}
	d.Free, d.spare = d.Free+min(spare, borrowBytes), max(0, spare-borrowBytes) // moves may borrow as writes do
	d.full = d.Full
	if d.Up {
		d.full = space.Full || d.Full && d.Free+d.spare < refillBytes
	}
	if o := v.filled[d.Slot]; time.Since(o.at) < fullPause && d.Free < 2*o.bytes+refillBytes {
		d.Free = min(d.Free, 1) // moves that are running may still fit
	}
	switch {
	case d.Mode != topology.Active:
		d.Leave = topology.Drain
	case d.Lost && !d.Up:
		d.Leave = topology.Heal
	}
	if d.Up {
		delete(v.since, d.Slot)
		return d
	}
	if _, known := v.since[d.Slot]; !known {
		v.since[d.Slot] = time.Now()
		if seen != nil && !seen.up() {
			v.since[d.Slot] = seen.at
		}
	}
	d.down = time.Since(v.since[d.Slot])
	return d
}

// capacity returns a disk's weight for balancing: the size of its file system, unless other files take much of that.
// The margin keeps it steady while freed space is being reclaimed.
func capacity(r wire.DiskState) uint64 {
	usable := min(r.Free, unknownFree) + uint64(r.Used)
	if r.Full { // 0 would be unknown
		return min(r.Capacity, max(usable, ReserveBytes+1)-ReserveBytes)
	}
	return min(r.Capacity, usable+usable/capacityMargin)
}

// planInput converts a survey into the input of the rebalancer.
func (v *surveyor) planInput(s *survey) rebalance.Cluster {
	c := rebalance.Cluster{Copies: s.policy.Copies, Balance: !s.policy.Paused, Chains: make([]rebalance.Chain, len(s.cluster.Chains))}
	for _, d := range s.disks {
		c.Disks = append(c.Disks, d.Disk)
	}
	for i := range s.cluster.Chains {
		chain, one := &s.cluster.Chains[i], &c.Chains[i]
		var copied int64
		one.Bytes, copied = v.registry.sizes(chain)
		one.Serving, one.Healthy = chain.Replicas(), chain.Head() != 0
		for _, m := range chain.Members {
			if m.Joining != 0 && s.shouldCancel(chain, m) && m.Replaces != 0 { // it is about to be cancelled
				one.Disks = append(one.Disks, m.Replaces)
				continue
			}
			if !m.Stays() {
				continue
			}
			one.Disks = append(one.Disks, m.Target.Slot())
			if m.Joining == 0 {
				one.Healthy = one.Healthy && m.State == topology.Serving
			} else if at, ok := s.index[m.Target.Slot()]; ok {
				one.Joining = m.Target.Slot()
				c.Disks[at].Free -= one.Bytes - copied
			}
		}
	}
	return c
}

// edit returns the disk changes to commit: racks, lost and returned disks, completed removals, and free space.
func (s *survey) edit() *topology.Edit {
	e := &topology.Edit{
		Racks: make(map[uint16]string), Modes: make(map[topology.Slot]topology.Mode), Lost: make(map[topology.Slot]bool),
		Full: make(map[topology.Slot]bool), Avoided: make(map[topology.Slot]bool),
	}
	for _, d := range s.disks {
		if d.rack != d.Rack && topology.CheckRack(d.rack) == nil {
			e.Racks[d.Slot.Server()] = d.rack
		}
		switch {
		case d.Mode == topology.Removing && !d.inUse:
			e.Modes[d.Slot] = topology.Removed
		case d.Lost && d.Up:
			e.Lost[d.Slot] = false
		case !d.Lost && !d.Up && d.Mode == topology.Active && d.down.Milliseconds() >= s.policy.HealAfterMs && !s.inMaintenance():
			e.Lost[d.Slot] = true
		}
		if d.full != d.Full {
			e.Full[d.Slot] = d.full
		}
		if d.avoided != d.Avoided {
			e.Avoided[d.Slot] = d.avoided
		}
	}
	if s.metadataLow != s.cluster.MetadataFull {
		e.MetadataFull = &s.metadataLow
	}
	if refused := s.noInline != ""; refused != s.cluster.NoInline {
		e.NoInline = &refused
	}
	if p := s.cluster.Policy; p.MaintenanceUntilMs != 0 && !s.inMaintenance() {
		p.MaintenanceUntilMs, e.Policy = 0, &p
	} else if p.CopiesAtMs != s.policy.CopiesAtMs {
		p.Copies, p.CopiesAtMs, e.Policy = s.policy.Copies, s.policy.CopiesAtMs, &p
	}
	return e
}

// sameDisks reports whether two surveys have the same disks in the same states.
func (s *survey) sameDisks(o *survey) bool {
	return o != nil && slices.EqualFunc(s.disks, o.disks, func(a, b diskState) bool {
		return cmp.Or(cmp.Compare(a.Slot, b.Slot), cmp.Compare(a.Rack, b.Rack), cmp.Compare(a.Leave, b.Leave)) == 0 && a.Up == b.Up && a.full == b.full
	})
}
