package leader

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/rebalance"
	"gopherwood/internal/platform/concurrent"
)

// mover starts and cancels replica moves. The coordinator completes them, and the chains record them, so a new leader
// needs nothing from its predecessor.
type mover struct {
	*registry
	reach   reachability
	current atomic.Pointer[progress] // nil before the first step

	// sem guards the following fields for a whole step or request. These wait for the log, and a mutex would stop a
	// simulation's clock meanwhile.
	sem      concurrent.Semaphore
	surveyor surveyor
	meter    meter
	last     *survey
	changed  time.Time // when the disks last changed
	plan     rebalance.Plan
	planned  *survey // the plan's input; nil: the plan is invalid
}

func newMover(r *registry) *mover {
	m := &mover{registry: r, sem: make(chan struct{}, 1)}
	m.reach = reachability{registry: r, probes: make(map[uint16]probe), silent: make(map[uint16]probe)}
	m.surveyor = surveyor{
		registry: r, reach: &m.reach,
		since: make(map[topology.Slot]time.Time), filled: make(map[topology.Slot]overflow),
	}
	return m
}

func (m *mover) run(ctx context.Context) {
	for concurrent.Sleep(ctx, maintainEvery) {
		if f, ok := m.ready(); ok {
			m.step(ctx, f)
		}
	}
	m.sem.Lock() // no request starts a probe any more
	defer m.sem.Unlock()
	m.reach.tasks.Wait()
}

// ready returns the topology, and whether the leader knows enough to move replicas.
func (m *mover) ready() (topology.Cluster, bool) {
	f := m.state.Cluster()
	if len(f.Chains) == 0 || m.rolledBack.Load() || m.ctx.Err() != nil {
		return f, false
	}
	m.registry.mu.Lock()
	defer m.registry.mu.Unlock()
	unheard := func(s topology.Server) bool { return m.registry.seen[s.ID] == nil }
	return f, time.Since(m.began) > SilentAfter || !slices.ContainsFunc(f.Servers, unheard)
}

func (m *mover) step(ctx context.Context, f topology.Cluster) {
	m.sem.Lock()
	defer m.sem.Unlock()
	if now := m.state.Cluster(); now.Rev > f.Rev { // a request may have come in between
		f = now
	}
	s := m.surveyor.survey(f)
	if e := s.edit(); !e.IsZero() {
		m.record(ctx, s, e)
		return
	}
	if !s.sameDisks(m.last) {
		m.changed = s.at
	}
	m.last = s
	if m.outdated(s) {
		m.plan, m.planned = rebalance.Make(m.surveyor.planInput(s)), s
		m.requestSpace(s)
	}
	stable := s.at.Sub(m.changed) >= balanceAfter
	d := newMoveDispatcher(m.registry, s, stable)
	d.review()
	for _, o := range d.filled {
		if last := m.surveyor.filled[o.slot]; s.at.Sub(last.at) < fullPause {
			o.bytes += last.bytes
		}
		m.surveyor.filled[o.slot] = o
	}
	if !d.cancelled {
		m.plan.Moves = slices.DeleteFunc(m.plan.Moves, d.start)
	}
	m.proposeChains(d.next)
	if d.cancelled {
		m.planned = nil
	}
	growing := m.grow(ctx, s, stable)
	p := m.meter.measure(s, d, &m.plan)
	p.Settled = p.Settled && !growing && m.planned != nil && m.planned.cluster.Rev == f.Rev
	if before := m.current.Swap(p); before != nil && before.busy != p.busy {
		m.logProgress(p)
	}
}

// requestSpace has the trash give way to the replicas that can't be healed or drained, if they would fit without it.
func (m *mover) requestSpace(s *survey) {
	lacksSpace := func(one rebalance.Stuck) bool { return one.Why == rebalance.NoSpace }
	var bytes int64
	if slices.ContainsFunc(m.plan.Stuck, lacksSpace) {
		anyway := rebalance.Make(m.withoutTrash(s)).Stuck
		for _, one := range m.plan.Stuck {
			if lacksSpace(one) && !slices.ContainsFunc(anyway, func(o rebalance.Stuck) bool { return o.Chain == one.Chain }) {
				bytes = max(bytes, one.Bytes+one.Bytes/8) // more than the rebalancer's margin
			}
		}
	}
	m.registry.mu.Lock()
	defer m.registry.mu.Unlock()
	m.registry.pressure.moveBytes = bytes
}

// withoutTrash returns the input of the rebalancer as it would be if the trash and the garbage had made way.
func (m *mover) withoutTrash(s *survey) rebalance.Cluster {
	c := m.surveyor.planInput(s)
	m.registry.mu.Lock()
	defer m.registry.mu.Unlock()
	for i := range c.Disks {
		c.Disks[i].Free += s.disks[i].spare
	}
	for i := range c.Chains {
		c.Chains[i].Bytes = int64(float64(c.Chains[i].Bytes) * (1 - m.registry.pressure.trashShare))
	}
	return c
}

// outdated reports whether a new plan is needed. The larger the cluster, the longer a plan is followed.
func (m *mover) outdated(s *survey) bool {
	old := m.planned
	if old == nil || !s.sameDisks(old) || s.policy != old.policy || len(s.cluster.Chains) != len(old.cluster.Chains) {
		return true
	}
	age, pause := s.at.Sub(old.at), time.Duration(len(s.cluster.Chains))*planPerChain
	return s.cluster.Rev != old.cluster.Rev && age >= pause || age >= max(planEvery, idlePlanPause*pause)
}

// record commits what the survey has found.
func (m *mover) record(ctx context.Context, s *survey, e *topology.Edit) {
	if _, err := m.Do(ctx, &wire.Command{Op: wire.OpConfigure, Edit: e}); err != nil {
		return
	}
	log := m.log
	for slot, lost := range e.Lost {
		if lost && s.disk(slot).inUse {
			log.Warn("a disk has been down for the grace period: its replicas are recreated elsewhere", "id", slot.Server(), "disk", slot.Disk())
		}
	}
	if e.MetadataFull != nil && *e.MetadataFull {
		log.Warn("the disks of the metadata servers are full: no files can be created until some are removed")
	}
	if e.NoInline != nil && *e.NoInline {
		log.Info("new small files go to the storage servers", "reason", s.noInline)
	}
	for slot := range e.Modes {
		log.Info("a disk is empty, and has been removed from the cluster", "id", slot.Server(), "disk", slot.Disk())
	}
	if e.Policy != nil && e.Policy.CopiesAtMs != s.cluster.Policy.CopiesAtMs {
		log.Warn("the disks show that the replication factor was raised after the backup, so it is raised again", "copies", e.Policy.Copies)
	} else if e.Policy != nil {
		log.Info("the maintenance mode has expired")
	}
}

func (m *mover) logProgress(p *progress) {
	if p.busy {
		m.log.Info("moving replicas", "moves", len(p.Running)+p.Queued, "bytes", p.LeftBytes)
	} else {
		m.log.Info("no replicas are moving any more", "blocked", p.Blocked)
	}
}

// movement returns the progress as of a topology revision.
func (m *mover) movement(rev uint64) wire.Movement {
	p := m.current.Load()
	if p == nil {
		return wire.Movement{}
	}
	now := p.Movement
	now.Settled = now.Settled && p.rev == rev
	return now
}
