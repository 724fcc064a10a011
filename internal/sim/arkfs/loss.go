package arkfs

import (
	"slices"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/platform/vfs/vfstest"
)

// crashServers crashes some or all servers, at once or one after the other.
func crashServers(op *operator) {
	hosts := shuffled(op.Rand, op.present())
	if op.OneIn(2) {
		hosts = hosts[:1+op.Rand.IntN(len(hosts))]
	}
	for _, h := range hosts {
		if op.crash(h); op.OneIn(3) {
			op.Pause(maxPause)
		}
	}
	op.stagger(shuffled(op.Rand, hosts)...)
}

// badDisk lets a disk fail or hang. Writes have to go on without it.
func badDisk(op *operator) {
	resume := op.faults.suspend()
	h, d := op.anyDisk()
	fault, name := &d.failed, "fault: failed disk"
	if op.OneIn(2) {
		fault, name = &d.hung, "fault: hung disk"
	}
	op.Count(name, d.dir)
	op.watcher.disturb(h)
	fault.Store(true)
	op.writeNewFile()
	resume()
	op.Pause(maxPause)
	op.crash(h)
	if fault.Store(false); op.OneIn(2) {
		op.wipe(d)
	}
}

func wipeDisk(op *operator) {
	h, d := op.anyDisk()
	op.whileDown(h, func() { op.wipe(d) })
}

// unmounted starts a server with an empty directory in place of a disk, which returns later.
func unmounted(op *operator) {
	h, d := op.anyDisk()
	var original *vfstest.Mem
	op.whileDown(h, func() {
		original = d.mem
		op.exchange(d, op.emptyDisk(d), "unmounted disk")
	})
	op.Pause(maxPause)
	op.whileDown(h, func() { op.exchange(d, original, "remounted disk") })
}

func lostTable(op *operator) {
	h, d := op.anyDisk()
	op.whileDown(h, func() {
		op.Must(removeAll(d.mem, d.dir+"/table"), "remove the chunk table")
		op.exchange(d, d.mem, "lost chunk table")
	})
}

// staleDisk puts an old image of a disk back.
func staleDisk(op *operator) {
	h, d := op.anyDisk()
	resume := op.faults.suspend()
	var image *vfstest.Mem
	kind := "stale image of a running disk"
	if op.OneIn(2) {
		image = d.image()
		op.Wait(reportWithin)
	} else {
		op.crash(h)
		image, kind = d.image(), "stale image of a stopped disk"
		op.start(h)
		op.awaitServing()
	}
	op.writeNewFile()
	resume()
	op.Pause(maxPause)
	op.whileDown(h, func() { op.exchange(d, image, kind) })
}

// lastCopyLost shrinks a chain to one replica, and loses that. A write needs two, so no data may be lost.
func lastCopyLost(op *operator) {
	hosts, disks := op.anyChain()
	for _, h := range hosts[1:] {
		if op.crash(h); op.OneIn(2) {
			op.Pause(maxPause)
		}
	}
	op.Pause(maxPause)
	op.crash(hosts[0])
	op.wipe(disks[0])
	op.stagger(shuffled(op.Rand, hosts)...)
}

// currentReplicasLost writes without one replica of a chain, and loses the others.
func currentReplicasLost(op *operator) {
	hosts, disks := op.anyChain()
	op.crash(hosts[0])
	op.Pause(maxPause)
	op.Pause(maxPause)
	op.crash(hosts[1:]...)
	for _, d := range disks[1:] {
		op.wipe(d)
	}
	op.mayPromote = true
	op.stagger(shuffled(op.Rand, hosts)...)
}

// whileDown crashes a server, or all, and calls tamper. That server returns first, and so competes to be the source.
func (op *operator) whileDown(h *host, tamper func()) {
	down := []*host{h}
	if !op.OneIn(3) {
		down = shuffled(op.Rand, op.present())
	}
	op.crash(down...)
	tamper()
	op.start(h)
	op.stagger(down...)
}

func (op *operator) wipe(d *disk) { op.exchange(d, op.emptyDisk(d), "wiped disk") }

// exchange replaces the contents of a stopped server's disk.
func (op *operator) exchange(d *disk, mem *vfstest.Mem, fault string) {
	op.Count("fault: "+fault, d.dir)
	d.mem = mem
	op.auditor.excuse(1)
	if d.mode == topology.Removing {
		op.undone, d.exchanged = true, true
	}
}

// anyChain returns the members of a chain in random order.
func (op *operator) anyChain() ([]*host, []*disk) {
	f := op.topology()
	return op.membersOf(&f.Chains[op.Rand.IntN(len(f.Chains))])
}

// membersOf has one member for each server. During a move there are more than the replication factor.
func (op *operator) membersOf(c *topology.Chain) (hosts []*host, disks []*disk) {
	for _, m := range shuffled(op.Rand, c.Members) {
		h := op.hostOf(m.Target.Slot())
		if !slices.Contains(hosts, h) {
			hosts, disks = append(hosts, h), append(disks, h.disks[m.Target.Slot().Disk()])
		}
	}
	return hosts, disks
}
