package arkfs

import (
	"slices"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/sim/bubble"
)

// healServer loses a server, and leaves the rest to self-healing, which must wait for the grace period.
func healServer(op *operator, interrupt func()) {
	h := op.victim()
	op.provideSpare()
	op.configure(func(c *ark.Change) { c.HealAfter = op.shortGrace() })
	resume := op.calm()
	allow := op.watcher.forbid("within the grace period", func(m move) bool {
		return m.reason == topology.Heal && m.replaces.Server() == h.id
	})
	op.takeAway(h)
	if resume(); op.OneIn(2) {
		for _, d := range h.mounted() {
			op.wipe(d)
		}
	}
	op.Wait(op.policy.HealAfter - lastHeartbeat)
	allow()
	op.Wait(lastHeartbeat + reportWithin/4)
	interrupt()
	op.perhapsReturn(h)
}

// maintenance keeps a server down for longer than the grace period, during which nothing may move. Then the maintenance
// mode is ended, or expires.
func maintenance(op *operator, interrupt func()) {
	h := op.victim()
	op.provideSpare()
	op.configure(func(c *ark.Change) { c.HealAfter = topology.MinHealAfterMs * time.Millisecond })
	resume := op.calm()
	quiet, expires := op.policy.HealAfter+2*reportWithin, op.OneIn(2)
	length := time.Hour
	if expires {
		length = quiet
	}
	end := time.Now().Add(quiet)
	_, err := op.own.client.Admin().Configure(op.ctx, ark.Change{Maintenance: &length})
	op.Must(err, "begin the maintenance")
	allow := op.watcher.forbid("in the maintenance mode", func(m move) bool { return m.reason == topology.Heal || m.reason == topology.Balance })
	op.takeAway(h)
	resume()
	op.Wait(time.Until(end) - 2*bubble.StepEvery)
	if allow(); !expires {
		op.configure(func(c *ark.Change) { c.Maintenance = new(time.Duration(0)) })
	}
	interrupt()
	op.perhapsReturn(h)
}

// massOutage loses two servers with over a third of the disks. Only chains with a single replica may be healed, until
// the servers return or are removed.
func massOutage(op *operator, interrupt func()) {
	for len(op.active()) < replicas+2 || len(op.storageOnly()) < 2 {
		op.addServer()
	}
	op.configure(func(c *ark.Change) { c.HealAfter = topology.MinHealAfterMs * time.Millisecond })
	resume := op.calm()
	down := op.storageOnly()[:2]
	allow := func() {}
	if isMassOutage(op.topology(), down) {
		op.Count("check: mass outage")
		allow = op.watcher.forbid("in a mass outage", func(m move) bool { return m.reason == topology.Heal && m.serving > 1 })
	}
	op.takeAway(down...)
	op.Wait(op.policy.HealAfter + 2*reportWithin)
	allow()
	resume()
	remove := op.OneIn(2)
	if remove {
		op.setMode(topology.Removing, slices.Concat(down[0].activeDisks(), down[1].activeDisks())...)
	}
	interrupt()
	if !remove {
		op.bringBack(down...)
	}
}

// isMassOutage says whether some hosts all have replicas, on over a third of the disks that have any.
func isMassOutage(f *topology.Cluster, hosts []*host) bool {
	inUse, theirs := replicaCounts(f), 0
	for _, h := range hosts {
		n := len(slices.DeleteFunc(h.mounted(), func(d *disk) bool { return inUse[d.slot] == 0 }))
		if theirs += n; n == 0 {
			return false
		}
	}
	return 3*theirs > len(inUse)
}

// calm suspends the faults, and waits until the leader has heard from every server since the last one.
func (op *operator) calm() (resumeFaults func()) {
	resume := op.faults.suspend()
	op.awaitServing()
	op.Wait(lastHeartbeat)
	return resume
}

// victim chooses a server that is to be down for long. A restore needs all metadata servers.
func (op *operator) victim() *host {
	if !op.restoring {
		return bubble.Pick(op.Rand, op.active())
	}
	return bubble.Pick(op.Rand, op.storageOnly())
}

// takeAway crashes servers, which stay down until bringBack.
func (op *operator) takeAway(hosts ...*host) {
	op.crash(hosts...)
	for _, h := range hosts {
		h.away = true
	}
}

func (op *operator) bringBack(hosts ...*host) {
	for _, h := range hosts {
		h.away = false
	}
	op.stagger(hosts...)
}

// perhapsReturn brings a server back at once, or after its replicas have been recreated, or never.
func (op *operator) perhapsReturn(h *host) {
	if op.OneIn(3) {
		op.Count("fault: lost server returns early", h.id)
		op.bringBack(h)
		return
	}
	op.settle()
	if op.OneIn(2) || h.id <= metadataServers {
		op.Count("fault: lost server returns late", h.id)
		op.bringBack(h)
	}
}
