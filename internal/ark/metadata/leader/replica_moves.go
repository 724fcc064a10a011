package leader

import (
	"slices"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/rebalance"
)

// moveDispatcher runs one round of cancelling and starting replica moves.
type moveDispatcher struct {
	*registry
	s *survey

	stable, awaited, outage bool // stable: no recent disk change; see survey for the others

	running   []wire.RunningMove
	in, out   map[load]int
	repairing bool // a move that adds redundancy is queued
	blocked   map[string]map[uint32]bool
	finishing int             // old replicas that are about to be removed
	leaving   map[uint32]bool // chains whose next move waits for such a removal
	next      []topology.Chain
	cancelled bool
	filled    []overflow // disks that cancelled moves have filled
	behind    bool       // a chain can't be rebalanced before a resync has ended
}

// load counts a disk's moves. Those that add redundancy don't wait for the others.
type load struct {
	disk   topology.Slot
	repair bool
}

func repairs(why topology.Reason) bool { return why <= topology.Replicate }

func newMoveDispatcher(r *registry, s *survey, stable bool) *moveDispatcher {
	return &moveDispatcher{
		registry: r, s: s, stable: stable, awaited: s.awaitsDisk(), outage: s.massOutage(),
		in: make(map[load]int), out: make(map[load]int), blocked: make(map[string]map[uint32]bool), leaving: make(map[uint32]bool),
	}
}

func (d *moveDispatcher) block(cause string, chain uint32) {
	if d.blocked[cause] == nil {
		d.blocked[cause] = make(map[uint32]bool)
	}
	d.blocked[cause][chain] = true
}

// change asks the coordinator for the next version of a chain, and reports whether there is one.
func (d *moveDispatcher) change(edit func(*topology.Coordinator) (topology.Chain, bool)) bool {
	d.registry.mu.Lock()
	defer d.registry.mu.Unlock()
	if d.rolledBack.Load() {
		return false
	}
	if f := d.state.Cluster(); f.Epoch != d.s.cluster.Epoch { // a new epoch has a new coordinator
		return false
	}
	next, ok := edit(d.registry.coordinator)
	if ok {
		d.next = append(d.next, next)
	}
	return ok
}

// overflow is a move that was cancelled because it had filled its destination.
type overflow struct {
	slot  topology.Slot
	at    time.Time
	bytes int64 // at least what its cancellation frees
}

// review counts the running moves, and cancels those that are obsolete.
func (d *moveDispatcher) review() {
	for i := range d.s.cluster.Chains {
		c := &d.s.cluster.Chains[i]
		d.behind = d.behind || slices.ContainsFunc(c.Members, isBehind)
		if c.Copies == 0 {
			continue
		}
		switch m, ok := c.Joiner(); {
		case !ok:
			d.reviewOutgoing(c)
		case d.s.shouldCancel(c, m) && d.change(func(j *topology.Coordinator) (topology.Chain, bool) { return j.Cancel(c) }):
			d.cancelled = true
			if to := d.s.disk(m.Target.Slot()); to.Free+to.spare <= 0 {
				d.filled = append(d.filled, overflow{m.Target.Slot(), d.s.at, max(d.registry.sizes(c))})
			}
		default:
			bytes, copied := d.registry.sizes(c)
			d.count(c, wire.RunningMove{Chain: c.ID, From: m.Replaces, To: m.Target.Slot(), Reason: m.Joining, Bytes: bytes, Copied: copied})
		}
	}
}

func isBehind(m topology.Member) bool { return m.Stays() && m.State != topology.Serving }

func (d *moveDispatcher) count(c *topology.Chain, m wire.RunningMove) {
	d.running = append(d.running, m)
	d.in[load{m.To, repairs(m.Reason)}]++
	for _, from := range c.Sources() {
		d.out[load{from.Target.Slot(), repairs(m.Reason)}]++
	}
}

// isBusy reports whether the destination or the sources of a move have no capacity for it.
func (d *moveDispatcher) isBusy(c *topology.Chain, m rebalance.Move) bool {
	sources, out := c.Sources(), 0
	for _, from := range sources {
		out += d.out[load{from.Target.Slot(), repairs(m.Reason)}]
	}
	n := max(len(sources), 1) // each has a share of each of its moves
	return d.in[load{m.To, repairs(m.Reason)}] >= movesPerDisk || out >= movesPerDisk*n*n
}

func (d *moveDispatcher) reviewOutgoing(c *topology.Chain) {
	for _, m := range c.Members {
		if m.Stays() {
			continue
		}
		d.registry.mu.Lock()
		hold := d.registry.coordinator.HoldReason(d.now(), c, m)
		d.registry.mu.Unlock()
		switch {
		case hold == topology.NotHeld || m.State == topology.Syncing && hold == topology.HeldData:
			d.finishing, d.leaving[c.ID] = d.finishing+1, hold == topology.NotHeld
		case hold == topology.HeldData:
			d.block(wire.CauseQuarantine, c.ID)
		case hold == topology.HeldCorrupt:
			d.block(wire.CauseCorrupt, c.ID)
		case slices.ContainsFunc(c.Members, func(m topology.Member) bool { return m.Stays() && !d.s.disk(m.Target.Slot()).Up }):
			d.block(wire.CauseDegraded, c.ID)
		default: // a resync is in progress
			d.finishing++
		}
	}
}

// shouldCancel reports whether a running move can't succeed, or is no longer wanted.
func (s *survey) shouldCancel(c *topology.Chain, joiner topology.Member) bool {
	to := s.disk(joiner.Target.Slot())
	switch {
	case to.Leave != 0, to.down > cancelAfter, to.Up && to.Free <= 0:
		return true
	case joiner.Joining == topology.Heal, joiner.Joining == topology.Drain:
		return s.disk(joiner.Replaces).Leave == 0
	case joiner.Joining == topology.Replicate:
		return c.ReplicationFactor() >= s.policy.Copies && joiner.Replaces == 0 && staying(c) > c.ReplicationFactor()
	}
	return joiner.Joining == topology.Balance && s.policy.Paused
}

func staying(c *topology.Chain) (n int) {
	for _, m := range c.Members {
		if m.Stays() {
			n++
		}
	}
	return n
}

// holdCause returns why the policy or the state of the cluster blocks a move, or "" if neither does.
func (d *moveDispatcher) holdCause(m rebalance.Move, c *topology.Chain) string {
	optional := m.Reason >= topology.Spread
	switch {
	case d.s.inMaintenance() && (optional || m.Reason == topology.Heal):
		return wire.CauseMaintenance
	case d.outage && m.Reason == topology.Heal && c.Replicas() > 1:
		return wire.CauseOutage
	case optional && d.awaited:
		return wire.CauseDegraded
	}
	return ""
}

// start starts a move if the limits allow it, and reports whether it can be dropped from the plan.
func (d *moveDispatcher) start(m rebalance.Move) bool {
	c := &d.s.cluster.Chains[m.Chain]
	if old, ok := c.Member(topology.TargetOf(c.ID, m.From)); m.From != 0 && (!ok || !old.Stays()) || m.From == 0 && staying(c) >= d.s.policy.Copies {
		return true
	}
	if cause := d.holdCause(m, c); cause != "" {
		d.block(cause, c.ID)
		return false
	}
	if m.Reason >= topology.Spread && (!d.stable || d.repairing || slices.ContainsFunc(c.Members, isBehind)) || d.leaving[c.ID] {
		return false
	}
	if m.To != 0 && d.isBusy(c, m) {
		d.repairing = d.repairing || repairs(m.Reason)
		return false
	}
	if m.To == 0 && staying(c) <= d.s.policy.Copies {
		return true
	}
	if !d.change(func(j *topology.Coordinator) (topology.Chain, bool) {
		return j.Move(&d.s.cluster, c, m.From, m.To, m.Reason)
	}) {
		return false
	}
	if m.To != 0 {
		d.count(c, wire.RunningMove{Chain: c.ID, From: m.From, To: m.To, Reason: m.Reason, Bytes: m.Bytes})
	}
	return true
}
