// Package leader is the work that only the leading metadata server does. It answers heartbeats, reconfigures chains
// (topology.Coordinator), moves replicas (package rebalance), expires sessions, collects garbage and the trash, evicts
// from caches, checks the disks (package fsck) and takes backups. It changes the state only by proposing commands.
//
// A Leader owns the tasks. They share the term, through which they propose, and the registry of the storage servers.
package leader

import (
	"context"
	"maps"
	"math/rand/v2"
	"sync"
	"time"

	"gopherwood/internal/ark/common/detector"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/platform/concurrent"
)

// Leader does the work that only the leading metadata server does. It lasts for one term.
type Leader struct {
	*registry
	clock   clusterClock
	checks  *checks
	sweeper sweeper
	trash   trashCollector
	backups backups
	reaper  reaper
	mover   *mover
	tasks   sync.WaitGroup

	// The registry's mu guards these.
	base          []topology.Chain           // the chains when the coordinator was created
	baseChanges   uint64                     // likewise; see state.Lineage
	reported      map[topology.TargetID]bool // to this coordinator, which itself forgets targets that have left their chains
	leases        leases
	newest        rollbackEvidence
	marks         map[uint64]uint64 // highest watermarks, by disk
	unsaved       map[uint64]uint64 // watermarks not yet proposed
	waitReason    string            // why there are no chains
	upgradeWaits  []uint16
	lastReportSet uint64           // the last ID offered to the coordinator
	access        *topology.Access // what disks have recorded, until the state includes it
}

// New returns the leader of a term, which ends with ctx.
func New(ctx context.Context, cfg Config) *Leader {
	t := &term{Storage: cfg.Storage, ctx: ctx, cfg: cfg, state: cfg.State, log: cfg.Logger, began: time.Now()}
	t.awake.read = t.began
	t.rolledBack.Store(t.state.IsRestored(cfg.Ensemble))
	r := &registry{term: t, seen: make(map[uint16]*serverReport), faults: faults{
		detector: detector.New(DetectorTimes, cfg.ServerID, 0), certificates: make(map[string]clientCertificate),
	}}
	reservedUntil, extraLeaseMs := t.state.Reservations()
	l := &Leader{
		registry: r, clock: clusterClock{term: t, lastIssued: reservedUntil}, checks: newChecks(r), mover: newMover(r),
		sweeper: sweeper{registry: r}, trash: trashCollector{registry: r},
		backups: backups{registry: r, refused: make(map[uint16]bool)},
		leases:  leases{agreed: extraLeaseMs, granted: extraLeaseMs, needed: t.began},
		marks:   make(map[uint64]uint64), unsaved: make(map[uint64]uint64), lastReportSet: rand.Uint64N(1 << 62),
	}
	l.reaper = reaper{term: t, clock: &l.clock}
	maps.Copy(l.marks, t.state.Watermarks())
	l.resetCoordinator(0)
	for range len(t.state.Observations()) { // they are left from an earlier term
		<-t.state.Observations()
	}
	return l
}

// resetCoordinator begins to judge the chains anew. l.mu is held.
func (l *Leader) resetCoordinator(now int64) {
	l.coordinator = topology.NewCoordinator(Times, now)
	l.coordinator.SetEvict(l.leases.evict())
	l.coordinator.MinCopies = l.cfg.MinCopies
	l.base, l.baseChanges = l.state.Cluster().Chains, l.state.Lineage().Changes
	l.reported = make(map[topology.TargetID]bool)
}

// Run runs the leader's tasks. It returns when the term has ended or the state has failed.
func (l *Leader) Run() {
	l.propose(&wire.Command{Op: wire.OpReserveTime}) // the first command of a term skips identifiers
	l.tasks.Go(func() { l.sweeper.run(l.ctx) })
	l.tasks.Go(func() { l.trash.run(l.ctx) })
	l.tasks.Go(func() { l.backups.run(l.ctx) })
	l.tasks.Go(func() { runCounter(l.ctx, l.term) })
	l.tasks.Go(func() { settler{l.term}.run(l.ctx) })
	l.tasks.Go(func() { evictor{term: l.term}.run(l.ctx) })
	l.tasks.Go(func() { l.checks.run(l.ctx, l.Status) })
	l.tasks.Go(func() { l.mover.run(l.ctx) })
	l.tasks.Go(func() { (&group{registry: l.registry}).run(l.ctx) })
	l.tasks.Go(func() { (&monitor{registry: l.registry}).run(l.ctx, l.Status) })
	for maintained := (time.Time{}); l.state.Err() == nil; {
		l.decide()
		if time.Since(maintained) >= maintainEvery {
			maintained = time.Now()
			l.maintain()
		}
		if !concurrent.Sleep(l.ctx, decideEvery) {
			return
		}
	}
}

// Wait returns when the tasks that Run has started have ended, which they do with the term.
func (l *Leader) Wait() { l.tasks.Wait() }

// Check starts a comparison of the namespace with the disks, or reports its progress.
func (l *Leader) Check(q *wire.CheckRequest, by *wire.Peer) (*wire.CheckReport, error) {
	return l.checks.poll(*q, by)
}

// Manage applies an operator's change of disks or settings.
func (l *Leader) Manage(q *wire.ManageRequest, by *wire.Peer) (*wire.Estimate, error) {
	return l.mover.manage(q, by)
}

// maintain runs the tasks that are less urgent than failover.
func (l *Leader) maintain() {
	l.clock.extend()
	switch f := l.state.Cluster(); {
	case f.ID == 0 && l.hasLostFileSystem():
	case f.ID == 0:
		l.propose(&wire.Command{Op: wire.OpBootstrap, ID: rand.Uint64N(1<<63-1) + 1})
	case l.rolledBack.Load():
		l.beginEpoch()
	case len(f.Tables) == 0:
		l.bootstrap()
		l.reaper.expire()
	default:
		l.upgrade()
		l.mergeAccess()
		l.saveMarks()
		l.adaptLeases()
		l.reaper.expire()
	}
}

// decide reconfigures the chains whose members have failed or returned.
func (l *Leader) decide() {
	var next []topology.Chain
	l.mu.Lock()
	f := l.state.Cluster()
	l.coordinator.Policy = l.settings(&f)
	now := l.now()
	l.faults.update(l.state.Observations(), l.coordinator, &f, now)
	l.coordinator.ExpireReportSets(now)
	for i := 0; i < len(f.Chains) && !l.rolledBack.Load(); i++ {
		if l.coordinator.Steady(uint32(i)) { // without touching the chain, which is rarely in the CPU's cache
			continue
		}
		if c, changed := l.coordinator.Decide(now, &f.Chains[i]); changed {
			next = append(next, c)
		}
	}
	l.mu.Unlock()
	l.proposeChains(next)
}

// runCounter names the directories after an upgrade, and counts new quotas and the trees in the trash.
func runCounter(ctx context.Context, t *term) {
	for concurrent.Sleep(ctx, sweepEvery) {
		for !t.rolledBack.Load() {
			c := t.state.NextCount()
			if c == nil {
				break
			}
			if _, err := t.Do(ctx, c); err != nil {
				break
			}
		}
	}
}
