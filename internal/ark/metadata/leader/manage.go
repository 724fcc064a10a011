package leader

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/rebalance"
	"gopherwood/internal/ark/metadata/state"
	"gopherwood/internal/engine/replica"
)

func refuse(format string, args ...any) error { return wire.Refused(wire.Invalid, format, args...) }

// manage applies a change if a plan shows that it is feasible.
func (m *mover) manage(q *wire.ManageRequest, by *wire.Peer) (*wire.Estimate, error) {
	m.sem.Lock()
	defer m.sem.Unlock()
	f, ready := m.ready()
	switch {
	case len(f.Chains) == 0:
		return nil, refuse("%v", state.ErrNoDisks)
	case !ready:
		return nil, wire.Refused(wire.NotReady, "the leader has not heard from all servers yet")
	}
	if err := m.registry.checkSharing(&f, q, by); err != nil {
		return nil, err
	}
	c := change{ManageRequest: q, before: f, after: f}
	if err := c.prepare(m.state.Clock().Now()); err != nil {
		return nil, err
	}
	var err error
	if c.edit.Denied, err = m.registry.changeDenials(&f, q, by); err != nil {
		return nil, err
	}
	c.after.Apply(&c.edit)
	c.after.Rev = f.Rev // the chains are the same
	s := m.surveyor.survey(c.after)
	if slices.ContainsFunc(s.disks, func(d diskState) bool { return !d.Up && d.Leave == 0 && !d.inUse && d.down < SilentAfter }) && c.moves() {
		return nil, wire.Refused(wire.NotReady, "a server is just joining")
	}
	if c.Inline != nil { // it takes effect with this command
		c.edit.NoInline, c.after.NoInline = new(s.noInline != ""), s.noInline != ""
		s.policy.InlineLimit = c.after.InlineLimit()
	}
	plan := rebalance.Make(m.withoutTrash(s))
	if err := c.feasible(s, plan.Stuck); err != nil {
		return nil, err
	}
	if !q.DryRun && !c.edit.IsZero() {
		ctx, cancel := context.WithTimeout(m.ctx, requestTimeout)
		defer cancel()
		if _, err := m.Do(ctx, &wire.Command{Op: wire.OpConfigure, Edit: &c.edit}); err != nil {
			return nil, wire.Refused(wire.NotReady, "the metadata servers are temporarily unavailable: %v", err)
		}
		auditDenial(m.log, q, by)
		m.log.Info("an operator has changed disks or settings", "by", by, "disks", len(c.edit.Modes), "mode", q.Mode,
			"settings", changedSettings(f.Settings(), s.policy))
	}
	return m.estimate(s, plan, c.notes(s, m.cfg.Replica.Status().Members)), nil
}

func (m *mover) estimate(s *survey, plan rebalance.Plan, notes []string) *wire.Estimate {
	var moving []wire.RunningMove
	for i := range s.cluster.Chains {
		if joiner, ok := s.cluster.Chains[i].Joiner(); ok && !s.shouldCancel(&s.cluster.Chains[i], joiner) {
			bytes, copied := m.registry.sizes(&s.cluster.Chains[i])
			moving = append(moving,
				wire.RunningMove{Chain: uint32(i), To: joiner.Target.Slot(), Bytes: bytes, Copied: copied})
		}
	}
	e := &wire.Estimate{Moves: len(moving) + len(plan.Moves), Policy: s.policy, Notes: notes}
	e.Bytes, e.LeftMs = remaining(s, moving, plan.Moves)
	return e
}

// change is one request of an operator.
type change struct {
	*wire.ManageRequest
	before, after topology.Cluster
	edit          topology.Edit
}

// moves reports whether the change needs space on other disks.
func (c *change) moves() bool {
	return len(c.Disks) > 0 && c.Mode != topology.Active || c.Copies > c.before.Settings().Copies
}

// prepare turns the request into an edit.
func (c *change) prepare(now time.Time) error {
	if c.Mode >= topology.Removed {
		return refuse("mode %d can't be requested", c.Mode)
	}
	c.edit.Modes = make(map[topology.Slot]topology.Mode)
	for _, ref := range c.Disks {
		s, ok := c.before.Server(ref.Server)
		switch {
		case !ok:
			return refuse("there is no server %d: see gopherwood ark status", ref.Server)
		case ref.Disk >= len(s.Disks):
			return refuse("server %d has no disk %d; its disks are numbered from 0 to %d", s.ID, ref.Disk, len(s.Disks)-1)
		}
		for i := range s.Disks {
			if (ref.Disk < 0 || ref.Disk == i) && (c.Mode == topology.Active || s.UsageOf(i).Mode != topology.Removed) {
				c.edit.Modes[topology.SlotOf(s.ID, uint8(i))] = c.Mode
			}
		}
	}
	p, err := c.policy(now)
	if p != c.before.Policy {
		c.edit.Policy = &p
	}
	return err
}

func (c *change) policy(now time.Time) (topology.Policy, error) {
	p, copies := c.before.Policy, c.before.Settings().Copies
	ms := func(n int64) time.Duration { return time.Duration(n) * time.Millisecond }
	switch {
	case c.Copies < 0 || c.Copies > topology.MaxCopies:
		return p, refuse("the replication factor must be from 1 to %d", topology.MaxCopies)
	case c.Copies > 0 && c.Copies < copies && !c.AllowFewer:
		return p, refuse("lowering the replication factor from %d to %d deletes replicas: add --force if that is intended", copies, c.Copies)
	case c.HealAfterMs != 0 && (c.HealAfterMs < topology.MinHealAfterMs || c.HealAfterMs > topology.MaxHealAfterMs):
		return p, refuse("the grace period must be from %v to %v", ms(topology.MinHealAfterMs), ms(topology.MaxHealAfterMs))
	case c.MoveRate != 0 && (c.MoveRate < topology.MinMoveRate || c.MoveRate > topology.MaxMoveRate):
		return p, refuse("the bandwidth limit must be from %d KiB to %d GiB per second", topology.MinMoveRate>>10, topology.MaxMoveRate>>30)
	case c.Inline != nil && (*c.Inline < -1 || *c.Inline > topology.MaxInline):
		return p, refuse("the inline size must be from 0 to %d KiB", topology.MaxInline>>10)
	case c.MaintenanceMs != nil && (*c.MaintenanceMs < 0 || *c.MaintenanceMs > topology.MaxMaintenanceMs):
		return p, refuse("the maintenance mode lasts for up to %v; it can be extended", ms(topology.MaxMaintenanceMs))
	}
	p.Copies, p.HealAfterMs, p.MoveRate = cmp.Or(c.Copies, p.Copies), cmp.Or(c.HealAfterMs, p.HealAfterMs), cmp.Or(c.MoveRate, p.MoveRate)
	if c.Copies != 0 && c.Copies != copies {
		p.CopiesAtMs = max(now.UnixMilli(), p.CopiesAtMs+1)
	}
	if c.DefaultRate {
		p.MoveRate = 0
	}
	p.Inline = *cmp.Or(c.Inline, &p.Inline)
	p.Paused = *cmp.Or(c.Paused, &p.Paused)
	p.TrashMs = *cmp.Or(c.TrashMs, &p.TrashMs)
	if c.Roles != nil {
		p.Roles = *c.Roles
		if c.before.Level >= topology.LevelLeases { // even without a change: an absent disk may have the other value
			p.RolesAtMs = max(now.UnixMilli(), p.RolesAtMs+1)
		}
	}
	if c.MaintenanceMs != nil {
		p.MaintenanceUntilMs = 0
		if *c.MaintenanceMs > 0 {
			p.MaintenanceUntilMs = now.UnixMilli() + *c.MaintenanceMs
		}
	}
	return p, nil
}

// feasible refuses a change that leaves replicas without a destination. It ignores those that were already stuck.
func (c *change) feasible(s *survey, stuck []rebalance.Stuck) error {
	counts, bytes := make(map[rebalance.Obstacle]int), int64(0)
	raised := s.policy.Copies > c.before.Settings().Copies
	for _, one := range stuck {
		server, _ := c.before.Server(one.From.Server())
		drained := c.edit.Modes[one.From] != topology.Active && server.UsageOf(int(one.From.Disk())).Mode == topology.Active
		if drained || raised && one.Reason == topology.Replicate && one.Why != rebalance.NoSource {
			counts[one.Why]++
			if one.Why == rebalance.NoSpace {
				bytes += one.Bytes
			}
		}
	}
	servers := make(map[uint16]bool)
	for _, d := range s.disks {
		if d.Up && d.Leave == 0 {
			servers[d.Slot.Server()] = true
		}
	}
	switch {
	case counts[rebalance.NoSource] > 0:
		return refuse("%d replicas can't be moved, because their chains are unavailable: start their servers, or see gopherwood ark promote", counts[rebalance.NoSource])
	case counts[rebalance.NoServer] > 0:
		return refuse("a replication factor of %d needs as many running servers with an active disk, and there would be %d: add or start a server first", s.policy.Copies, len(servers))
	case counts[rebalance.NoSpace] > 0:
		return refuse("%d replicas with %d MiB don't fit on the other disks, each of which keeps %d MiB free: "+
			"add a disk or remove files first", counts[rebalance.NoSpace], (bytes+1<<20-1)>>20, ReserveBytes>>20)
	}
	return nil
}

// notes returns the consequences that the operator may not expect.
func (c *change) notes(s *survey, metadata []replica.MemberStatus) (notes []string) {
	racks, labeled := make(map[string]bool), true
	for _, d := range s.disks {
		if d.Leave == 0 {
			racks[d.Rack], labeled = true, labeled && d.Rack != ""
		}
	}
	if c.moves() && labeled && len(racks) < s.policy.Copies {
		notes = append(notes, fmt.Sprintf("there are fewer racks (%d) than replicas (%d), so replicas will share a rack", len(racks), s.policy.Copies))
	}
	for _, m := range metadata {
		if c.Mode != topology.Active && !m.Learner && slices.ContainsFunc(c.Disks, func(r wire.DiskRef) bool { return r.Server == m.ServerID && r.Disk < 0 }) {
			notes = append(notes, fmt.Sprintf("server %d is also a metadata server, and stays one: keep it running, or replace it with gopherwood cluster first", m.ServerID))
		}
	}
	if c.TrashMs != nil && *c.TrashMs == 0 {
		notes = append(notes, "what is in the trash stays there until space is short, or until gopherwood ark trash empty")
	}
	if c.Roles != nil && *c.Roles {
		notes = append(notes, "clients whose certificate has no role are refused; gopherwood ark clients shows them")
	}
	if c.Inline != nil && *c.Inline > 0 && s.noInline != "" {
		notes = append(notes, "small files go to the storage servers for now, because "+s.noInline)
	}
	if c.Copies == 2 {
		notes = append(notes, "with two replicas, one failure stops writes unless the metadata servers run with --min-copies 1")
	}
	return notes
}

// changedSettings lists the settings that differ, with both values.
func changedSettings(before, after topology.Policy) string {
	var changes []string
	for f, now := range reflect.ValueOf(after).Fields() {
		if was := reflect.ValueOf(before).FieldByIndex(f.Index); !was.Equal(now) {
			changes = append(changes, fmt.Sprintf("%s: %v to %v", f.Name, was, now))
		}
	}
	return strings.Join(changes, ", ")
}
