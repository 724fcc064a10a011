package leader

import (
	"slices"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// pressure follows the free space of the disks, and says how much of it the trash has to give back. The registry's mu
// guards it.
//
// Space that the trash or the garbage takes counts as free. A disk is full only if it would be without them. Until they
// have made way, writes may use a part of the reserve, and then wait.
type pressure struct {
	disks      map[topology.Slot]*diskSpace
	trashShare float64 // of the stored bytes
	counting   bool    // the trash has a tree whose size is not known yet
	urgent     bool    // some disk needs the space of its garbage soon
	moveBytes  int64   // the free space that a replica needs in order to be healed or drained; 0: none waits
}

// diskSpace is the space of one disk, in bytes.
type diskSpace struct {
	free, used  int64 // as last reported; free is what is beyond the reserve, or about to be, and may be negative
	stored      int64
	garbage     int64 // awaits collection
	collected   int64 // was garbage a moment ago, and may not be in free yet
	collectedAt time.Time

	base       int64     // the least that files and the trash have taken since the trash last gave way
	blocked    bool      // writes to it wait or fail
	starved    bool      // one has had to wait since the last assessSpace
	waitingAt  time.Time // since when they wait for space that is expected
	relievedAt time.Time // when the trash gave way for a waiting write; zero once data has been written again
	backoff    *backoff  // nil: the trash may help
}

// backoff says that the trash can't help. It is searched again after rest if it has a new entry, and else after retry.
type backoff struct {
	last        uint64 // namespace.TrashTotals.Last
	rest, retry time.Time
}

// metadataDisks stands for the disks of the metadata servers. No data disk has that slot.
const metadataDisks topology.Slot = 0

// shortfall is space that the trash is asked to free on a disk.
type shortfall struct {
	bytes int64
	least int64 // freeing less is of no use
}

func (r *pressure) of(slot topology.Slot) *diskSpace {
	if r.disks == nil {
		r.disks = make(map[topology.Slot]*diskSpace)
	}
	if r.disks[slot] == nil {
		r.disks[slot] = &diskSpace{base: unknownFree}
	}
	return r.disks[slot]
}

// note takes a disk's report, and reports whether that blocks its writes or unblocks them. It clears d.Full if the
// disk only waits for space that will be freed.
func (r *pressure) note(slot topology.Slot, d *wire.DiskState, starved bool) (changed bool) {
	if d.Bad != "" || d.Free == 0 && !d.Full { // its space is not known
		changed = r.isBlocked(slot)
		delete(r.disks, slot)
		return changed
	}
	one := r.of(slot)
	d.Free = max(d.Free, 1) // without Full, 0 would mean that
	if d.Used > one.used {
		one.relievedAt = time.Time{}
	}
	free := int64(min(d.Free, unknownFree)) - ReserveBytes
	one.free, one.used, one.stored = free+int64(d.Releasing), d.Used, d.Stored
	coming := int64(d.Releasing) + max(one.garbage, one.collected) + r.trashOn(one)
	blocked := d.Full && free+min(coming, borrowBytes) < 0
	changed, one.blocked = blocked != one.blocked, blocked
	expected := blocked && (free+coming >= 0 || r.counting)
	one.starved = one.starved || starved && blocked
	if !expected {
		one.waitingAt = time.Time{}
	} else if starved && one.waitingAt.IsZero() {
		one.waitingAt = time.Now()
	}
	inTime := one.waitingAt.IsZero() || time.Since(one.waitingAt) < reclaimTime
	d.Full = blocked && !(expected && inTime) && time.Since(one.relievedAt) >= reclaimTime
	return changed
}

// trashOn estimates the trash's share of a disk. It is 0 while the trash can't help there.
func (r *pressure) trashOn(one *diskSpace) int64 {
	if one.backoff != nil || !one.relievedAt.IsZero() {
		return 0
	}
	return int64(r.trashShare * float64(one.stored))
}

// spareOn estimates what the trash and the garbage take on a disk.
func (r *pressure) spareOn(slot topology.Slot) int64 {
	if one := r.disks[slot]; one != nil {
		return one.garbage + int64(r.trashShare*float64(one.stored))
	}
	return 0
}

func (r *pressure) isBlocked(slot topology.Slot) bool {
	return r.disks[slot] != nil && r.disks[slot].blocked
}

// awaitsSpace returns wire.HeartbeatResponse.Reclaimable: false if every disk that blocks writes is full.
func (l *Leader) awaitsSpace() bool {
	full := false
	for slot := range l.pressure.disks {
		if s := l.seen[slot.Server()]; s.up() && l.pressure.isBlocked(slot) && int(slot.Disk()) < len(s.Disks) {
			if !s.Disks[slot.Disk()].Full {
				return true
			}
			full = true
		}
	}
	return !full
}

// assessSpace takes the garbage on each disk and the state of the trash, and returns what the trash has to free.
func (r *registry) assessSpace(f *topology.Cluster, garbage map[topology.Slot]int64, trash namespace.TrashTotals,
) map[topology.Slot]shortfall {
	rs := &r.pressure
	needs, stored := make(map[topology.Slot]shortfall), int64(1)
	rs.urgent, rs.counting = false, trash.Counting > 0
	for slot, one := range rs.disks {
		b, now := one.backoff, time.Now()
		if b != nil && (now.After(b.retry) || b.last != trash.Last && now.After(b.rest)) {
			one.backoff = nil
		}
		if time.Since(one.relievedAt) > lateFreeTime {
			one.relievedAt = time.Time{}
		}
		server, _ := f.Server(slot.Server())
		if one.garbage >= one.collected || time.Since(one.collectedAt) > reportLag {
			one.collected, one.collectedAt = one.garbage, time.Now()
		}
		one.garbage, stored = garbage[slot], stored+one.stored
		if slot == metadataDisks || !r.seen[slot.Server()].up() ||
			server.UsageOf(int(slot.Disk())).Mode != topology.Active {
			continue
		}
		n := one.shortfall(rs.moveBytes, trash.Frees+trash.Size.Shared > 0 || rs.counting)
		if n.bytes > 0 && one.backoff == nil {
			needs[slot] = n
		}
		rs.urgent = rs.urgent || one.free < min(one.headroom(), one.garbage+n.bytes)+rs.moveBytes
	}
	rs.trashShare = min(1, float64(trash.Frees)*float64(f.Settings().Copies)/float64(stored))
	if n, short := rs.metadataShortfall(f, r.seen, r.cfg.Voters()); short {
		needs[metadataDisks], rs.urgent = n, true
	}
	return needs
}

// headroom is the free space that the trash leaves.
func (one *diskSpace) headroom() int64 { return max(0, one.free+one.used) / headroomShare }

// shortfall returns what the trash has to free on a disk. Below the headroom it gives way once new data has taken half
// of the room that there was, and by twice as much. So the free space returns to the headroom while data is written,
// and a removal from a nearly full disk is not lost to a few writes, or to another program's files.
func (one *diskSpace) shortfall(moveBytes int64, hasTrash bool) shortfall {
	room, taken, starved := one.free+one.garbage, one.used-one.garbage, one.starved
	one.starved = false
	if room >= one.headroom() || !hasTrash {
		one.base = taken
	}
	// A disk's report and the count of its garbage are not of the same moment. That must not look like new data.
	one.base = min(one.base, one.used)
	unreported := max(0, one.collected-one.garbage)
	switch grown := taken - unreported - one.base; {
	case starved && room < 0 && one.relievedAt.IsZero():
		return shortfall{-room + trashMargin, -room}
	case moveBytes > 0 && room <= moveBytes:
		return shortfall{moveBytes - room + trashMargin, 1}
	case grown > 0 && grown >= room+unreported:
		return shortfall{min(one.headroom()-room, 2*grown), 0}
	}
	return shortfall{}
}

// metadataShortfall returns what the metadata disks lack, if a creation waits for that. A minority of them may stay
// full.
func (r *pressure) metadataShortfall(f *topology.Cluster, seen map[uint16]*serverReport, members []uint16,
) (n shortfall, short bool) {
	one := r.of(metadataDisks)
	var low []int64
	for id, s := range seen {
		if s.MetadataLow && slices.Contains(members, id) {
			low = append(low, max(int64(s.MetadataMissing), 1))
		}
	}
	waits, last := one.starved, len(low)-(len(members)-1)/2-1
	one.starved = false
	if last < 0 || !f.MetadataFull {
		*one = diskSpace{}
		return shortfall{}, false
	}
	slices.Sort(low)
	return shortfall{low[last] + trashMargin, low[last]}, waits && one.relievedAt.IsZero() && one.backoff == nil
}

// recordTrim records how a shortfall has ended. The trash does not give way twice for waiting writes, unless the first
// time has let some through: the file system may report freed space late, or another program may be taking it.
func (r *pressure) recordTrim(slot topology.Slot, n shortfall, freed int64, pause *backoff) {
	one := r.of(slot)
	one.garbage += freed
	one.base = one.used - one.garbage
	if freed == 0 {
		one.backoff = pause
	} else if n.least > 0 && (slot == metadataDisks || r.isBlocked(slot)) {
		one.relievedAt = time.Now()
	}
}

// MayHelpCreation reports whether a creation should wait for space on the metadata disks, and notes that it does.
func (l *Leader) MayHelpCreation(trash namespace.TrashTotals) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	one := l.pressure.of(metadataDisks)
	one.starved = true
	return time.Since(one.relievedAt) < reclaimTime ||
		trash.Entries > 0 && one.relievedAt.IsZero() && one.backoff == nil
}
