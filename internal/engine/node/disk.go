package node

import (
	"gopherwood/internal/member"
)

// disk measures this member's log writes. A write begins when its first record is handed to an idle writer, or when
// the write before it ends.
type disk struct {
	records   int    // handed to Host.Append, and not yet durable
	beganMs   int64  // of the write in flight, on the monotonic clock
	beganTick uint64 // likewise

	// The longest write of the present window of diskWindowTicks, and of the one before.
	peakMs, earlierPeakMs int64

	lastMs, endedMs int64 // duration and end of the last write
}

func (n *Node) writeQueued() {
	d := &n.disk
	if d.records++; d.records == 1 {
		d.beganMs, d.beganTick = n.clock.monoMs, n.ticks
	}
}

func (n *Node) writeEnded() {
	d := &n.disk
	if n.clock.monoMs != d.endedMs { // else it is another record of the same write
		d.lastMs, d.endedMs = n.writeAgeMs(), n.clock.monoMs
		d.peakMs = max(d.peakMs, d.lastMs)
	}
	d.records--
	d.beganMs, d.beganTick = n.clock.monoMs, n.ticks
}

// writeAgeMs is how long the write in flight has taken; 0 without one. Ticks bound it, so that a pause of the whole
// process is not blamed on the disk.
func (n *Node) writeAgeMs() int64 {
	d := &n.disk
	if d.records == 0 {
		return 0
	}
	return min(n.clock.monoMs-d.beganMs, n.msOf(n.ticks-d.beganTick+1))
}

// diskMs is the latency of this member's disk: its longest recent write, including the one in flight.
func (n *Node) diskMs() int64 { return max(n.disk.peakMs, n.disk.earlierPeakMs, n.writeAgeMs()) }

// nextWriteMs is how long the next write is expected to take. Unlike diskMs it forgets a stall that is over.
func (n *Node) nextWriteMs() int64 { return min(max(n.disk.lastMs, n.writeAgeMs()), n.diskMs()) }

// tickDisk transfers leadership away from a disk that hangs or is full. Heartbeats don't depend on the disk, so its
// member would lead forever.
func (n *Node) tickDisk() {
	if d := &n.disk; n.ticks%diskWindowTicks == 0 {
		d.peakMs, d.earlierPeakMs = 0, d.peakMs
	}
	if n.lead != n.cfg.RaftID || n.ticks%uint64(n.cfg.HeartbeatTicks) != 0 || n.leading.transferee != 0 {
		return
	}
	if n.OutpacedTicks() >= uint64(n.cfg.ElectionTicks) && n.transferAmong(n.hasFasterDisk) {
		n.log.Warn("a write to the Raft log is stalled, and the other servers' disks are faster; transferring leadership", "stalled_ms", n.writeAgeMs())
	}
}

// OutpacedTicks is how long a write to this member's log has been in flight, if the others can serve without this
// member: they have committed what it could not write, and a majority of the voters is present with much faster disks.
// Otherwise it is 0, as when all disks stall at once.
func (n *Node) OutpacedTicks() uint64 {
	if n.disk.records == 0 {
		return 0
	}
	last, err := n.storage.LastIndex()
	if err != nil || n.hard.GetCommit() <= last && n.reports.committed.index <= last || !n.majority(n.hasFasterDisk) {
		return 0
	}
	return n.ticks - n.disk.beganTick
}

// hasFasterDisk is false for this member itself. One that reports no latency counts as fast.
func (n *Node) hasFasterDisk(id member.ID) bool {
	return n.isPresent(id) && n.links[id].diskMs*fasterDiskFactor <= n.writeAgeMs()
}
