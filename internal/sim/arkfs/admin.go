package arkfs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/sim/bubble"
)

// configure changes the settings. op.policy has all of them, so that they can be set again after a restore.
func (op *operator) configure(change func(*ark.Change)) {
	change(&op.policy)
	op.Trace.Printf("configure %d copies, healing after %v, %d bytes a second", op.policy.Copies, op.policy.HealAfter, op.policy.MoveRate)
	op.until("the settings are accepted", func() error {
		_, err := op.own.client.Admin().Configure(op.ctx, op.policy)
		return err
	})
}

// slowRate lets a move last long enough for faults to hit it.
func (op *operator) slowRate() int64 {
	return max(topology.MinMoveRate, int64(op.chunkBytes)*bubble.Pick(op.Rand, slowChunksPerSecond))
}

func (op *operator) shortGrace() time.Duration {
	return topology.MinHealAfterMs*time.Millisecond + bubble.UpTo(op.Rand, maxFaultTime)
}

// setMode drains, removes or reactivates disks.
func (op *operator) setMode(mode topology.Mode, disks ...*disk) {
	var targets []ark.Target
	for _, d := range disks {
		d.mode, targets = mode, append(targets, ark.Target{Server: d.slot.Server(), Disk: int(d.slot.Disk())})
	}
	if h := op.hostOf(disks[0].slot); slices.Equal(disks, h.disks) {
		targets = []ark.Target{{Server: h.id, Disk: ark.AllDisks}}
	}
	op.Trace.Printf("set %v to %v", targets, mode)
	op.until("the mode is accepted", func() (err error) {
		if admin := op.own.client.Admin(); mode == topology.Active {
			_, err = admin.CancelDrain(op.ctx, targets)
		} else {
			_, err = admin.Drain(op.ctx, targets, ark.DrainOptions{Remove: mode == topology.Removing})
		}
		return err
	})
	for _, d := range disks {
		if mode == topology.Active && d.exchanged { // an old image fails when it returns to service, until a restart
			d.exchanged = false
			op.kill(op.hostOf(d.slot))
		}
	}
}

// repeatCommands repeats what a restore, or an empty disk in the place of a removed one, has undone.
func (op *operator) repeatCommands() {
	op.undone = false
	if op.policy == (ark.Change{}) {
		return
	}
	op.configure(func(*ark.Change) {})
	for _, h := range op.hosts {
		for _, d := range h.mounted() {
			if d.mode != topology.Active {
				op.setMode(d.mode, d)
			}
		}
	}
}

func (op *operator) status() (s *ark.Status) {
	op.until("the status is available", func() (err error) {
		ctx, cancel := context.WithTimeout(op.ctx, statusTimeout)
		defer cancel()
		s, err = op.own.client.Status(ctx)
		return err
	})
	return s
}

func (op *operator) topology() (f *topology.Cluster) {
	op.until("the topology is available", func() (err error) {
		f, err = op.probe.topology()
		return err
	})
	return f
}

// awaitMoved waits, without faults, until the moves are done or wait for the operator.
func (op *operator) awaitMoved() {
	defer op.faults.suspend()()
	op.until("the moves are done", func() error {
		m := op.status().Movement
		if m.Settled || blockedBy(m, wire.CauseCorrupt, wire.CauseQuarantine, wire.CauseMaintenance, wire.CauseOutage, wire.CauseServers) {
			return nil
		}
		op.hurry()
		return op.unsettled(m)
	})
}

// awaitSettled waits until nothing is left to move. It ends the quarantine if that is in the way.
func (op *operator) awaitSettled() {
	op.until("data movement has settled", func() error {
		s := op.status()
		m := s.Movement
		if m.Settled {
			return op.noneLost(s)
		}
		var err error
		if op.hurry(); blockedBy(m, wire.CauseQuarantine) {
			op.Count("remedy: end of the quarantine")
			op.orphans = nil
			_, err = op.own.client.Check(op.ctx, ark.CheckOptions{DeleteOrphans: true})
		}
		return errors.Join(op.unsettled(m), err)
	})
}

// noneLost says whether the leader has noticed the servers that have returned.
func (op *operator) noneLost(s *ark.Status) error {
	for _, server := range s.Servers {
		h := op.hosts[server.ID-1]
		for _, d := range h.activeDisks() {
			if place := int(d.slot.Disk()); !h.away && (place >= len(server.Disks) || server.Disks[place].Lost) {
				return fmt.Errorf("%s counts as lost", d.dir)
			}
		}
	}
	return nil
}

// unsettled describes what is left to do.
func (op *operator) unsettled(m ark.Movement) error {
	all := []error{fmt.Errorf("%+v", m)}
	for _, c := range op.topology().Chains {
		all = append(all, errors.New(describe(&c)))
	}
	return errors.Join(all...)
}

// hurry lifts the bandwidth limit, as waiting for it would only cost CPU time.
func (op *operator) hurry() {
	if op.policy.MoveRate != 0 && op.policy.MoveRate != topology.DefaultMoveRate {
		op.configure(func(c *ark.Change) { c.MoveRate = topology.DefaultMoveRate })
	}
}

func blockedBy(m ark.Movement, causes ...string) bool {
	return slices.ContainsFunc(m.Blocked, func(b ark.Blocked) bool { return slices.Contains(causes, b.Cause) })
}
