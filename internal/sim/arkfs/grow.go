package arkfs

import (
	"fmt"
	"slices"

	"gopherwood/ark"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/sim/bubble"
)

func addServers(op *operator, interrupt func()) {
	for range 1 + op.Rand.IntN(2) {
		op.addServer()
	}
	interrupt()
}

func (op *operator) addServer() {
	op.start(op.addHost(1 + op.Rand.IntN(maxDisks)))
	op.awaitStarted()
}

func addDisk(op *operator, interrupt func()) {
	h := bubble.Pick(op.Rand, op.active())
	op.crash(h)
	op.attach(h)
	op.start(h)
	op.awaitStarted()
	interrupt()
}

// grow adds so many disks that the cluster needs more chains, and writes to those.
func grow(op *operator, interrupt func()) {
	before := op.topology()
	enough := func() bool { return len(op.activeDisks())*(op.chainsPerDisk/2) > len(before.Chains)*replicas }
	for !enough() && len(op.activeDisks()) < maxGrownDisks {
		op.start(op.addHost(maxDisks + op.Rand.IntN(2)))
	}
	op.awaitStarted()
	if enough() && op.OneIn(2) {
		resume := op.faults.suspend()
		op.awaitTable(len(before.Tables))
		op.writeNewFile()
		resume()
	}
	interrupt()
	if enough() {
		op.faults.suspend()
		op.awaitTable(len(before.Tables))
	}
}

func (op *operator) awaitTable(had int) {
	op.until("there is a new chain table", func() error {
		if f := op.topology(); len(f.Tables) <= had {
			return fmt.Errorf("there are %d chains for %d disks", len(f.Chains), len(op.activeDisks()))
		}
		return nil
	})
	op.CountSilently("check: new chain table")
}

// pauseRebalancing pauses the moves to a new server, and resumes them.
func pauseRebalancing(op *operator, interrupt func()) {
	op.addServer()
	op.awaitMoving()
	op.configure(func(c *ark.Change) { c.PauseRebalancing = new(true) })
	resume := op.faults.suspend()
	op.until("rebalancing has paused", func() error {
		if m := op.status().Movement; slices.ContainsFunc(m.Running, func(m ark.Move) bool { return m.Reason == topology.Balance.String() }) {
			return fmt.Errorf("%+v", m)
		}
		return nil
	})
	resume()
	allow := op.watcher.forbid("while rebalancing is paused", func(m move) bool { return m.reason == topology.Balance })
	op.Pause(maxPause)
	allow()
	op.configure(func(c *ark.Change) { c.PauseRebalancing = new(false) })
	interrupt()
}

// raiseFactor raises the replication factor. In a cluster that has the usual one it lowers it first.
func raiseFactor(op *operator, interrupt func()) {
	op.fewCopies = true
	if op.policy.Copies == replicas {
		op.auditor.excuse(1)
		op.Count("remedy: lower replication factor")
		op.configure(func(c *ark.Change) { c.Copies, c.AllowFewer = replicas-1, true })
		op.Pause(maxPause)
	}
	op.configure(func(c *ark.Change) { c.Copies, c.AllowFewer = replicas, false })
	interrupt()
}
