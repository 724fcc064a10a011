package arkfs

import (
	"fmt"
	"slices"

	"gopherwood/ark"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/sim/bubble"
)

// drainDisk drains or removes a disk. A server may then be restarted without it.
func drainDisk(op *operator, interrupt func()) {
	h := bubble.Pick(op.Rand, op.active())
	if len(h.activeDisks()) == 1 {
		op.provideSpare()
	}
	d := bubble.Pick(op.Rand, h.activeDisks())
	op.setMode(op.anyDrainMode(), d)
	interrupt()
	op.awaitDrained(d)
	if d.mode == topology.Removing && len(h.mounted()) > 1 {
		op.Count("remedy: restart without a removed disk", d.dir)
		op.crash(h)
		d.detached = true
	}
}

// drainServer drains or removes a server. It may then be stopped for good.
func drainServer(op *operator, interrupt func()) {
	h := bubble.Pick(op.Rand, op.active())
	op.provideSpare()
	disks, mode := h.activeDisks(), op.anyDrainMode()
	op.setMode(mode, disks...)
	interrupt()
	op.awaitDrained(disks...)
	if mode == topology.Removing && h.id > metadataServers {
		op.Count("remedy: removed server stopped", h.id)
		op.takeAway(h)
	}
}

// replaceServers moves everything to new servers, so that no replica is where an earlier backup has it.
func replaceServers(op *operator, interrupt func()) {
	old := op.activeDisks()
	for range replicas {
		op.start(op.addHost(1))
	}
	op.awaitStarted()
	op.setMode(op.anyDrainMode(), old...)
	if op.OneIn(2) {
		op.awaitMoved()
	}
	interrupt()
	op.awaitDrained(old...)
}

func cancelDrain(op *operator, interrupt func()) {
	disks := bubble.Pick(op.Rand, op.active()).activeDisks()
	op.provideSpare()
	op.setMode(op.anyDrainMode(), disks...)
	if op.OneIn(2) {
		interrupt()
		op.setMode(topology.Active, disks...)
		return
	}
	op.awaitMoving()
	op.Wait(bubble.UpTo(op.Rand, maxMoveTime))
	op.setMode(topology.Active, disks...)
	interrupt()
	op.setMode(topology.Active, disks...) // a restore may have gone back into the drain
}

// drainDead drains or removes a server that is down. It may return.
func drainDead(op *operator, interrupt func()) {
	h := op.victim()
	op.provideSpare()
	op.takeAway(h)
	op.setMode(op.anyDrainMode(), h.activeDisks()...)
	interrupt()
	op.perhapsReturn(h)
}

func (op *operator) anyDrainMode() topology.Mode {
	return bubble.Pick(op.Rand, []topology.Mode{topology.Draining, topology.Removing, topology.Removing})
}

// provideSpare adds a server if the cluster can't do without one of its own.
func (op *operator) provideSpare() {
	if len(op.active()) <= replicas {
		op.addServer()
	}
}

// awaitDrained settles the cluster, and waits until the status says that the disks may go.
func (op *operator) awaitDrained(disks ...*disk) {
	op.settle()
	op.until("the disks are reported drained", func() error {
		servers := op.status().Servers
		for _, d := range disks {
			want := map[topology.Mode]string{topology.Draining: "drained", topology.Removing: "removed"}[d.mode]
			i := slices.IndexFunc(servers, func(s ark.ServerStatus) bool { return s.ID == d.slot.Server() })
			if i < 0 || servers[i].Disks[d.slot.Disk()].Mode != want {
				return fmt.Errorf("%s is not %s: %+v", d.dir, want, servers)
			}
		}
		return nil
	})
	op.CountSilently("check: drained disk")
}
