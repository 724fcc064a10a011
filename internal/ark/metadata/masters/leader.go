package masters

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/detector"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/concurrent"
)

// leader is the state that only the leading metadata server has. It lasts for one term.
type leader struct {
	m        *Master
	term     *replica.Term
	began    time.Time
	awake    awakeClock
	ensemble *ensemble
	peers    *peers
	checks   *checks
	sweeper  sweeper
	trash    trashKeeper
	backups  backups
	reaper   reaper
	mover    *mover
	group    group

	// rolledBack is set when the state is older than the disks. Nothing is decided until a new epoch has begun.
	rolledBack atomic.Bool

	mu            sync.Mutex // guards the following fields
	coordinator   *topology.Coordinator
	faults        faults
	rooms         rooms
	base          []topology.Chain           // the chains when the coordinator was created
	baseChanges   uint64                     // likewise; see lineage
	reported      map[topology.TargetID]bool // to this coordinator, which itself forgets targets that have left their chains
	leases        leases
	newest        rollbackEvidence
	seen          map[uint16]*serverReport
	marks         map[uint64]uint64 // highest watermarks, by disk
	unsaved       map[uint64]uint64 // watermarks not yet proposed
	lastIssued    int64             // cluster time, in microseconds
	waitReason    string            // why there are no chains
	upgradeWaits  []uint16
	lastReportSet uint64 // the last ID offered to the coordinator
	copies        int    // the latest replication factor that storage servers have reported
	copiesAtMs    int64
	onDisks       tableEvidence
	access        *topology.Access // what disks have recorded, until the state includes it
}

func newLeader(m *Master, term *replica.Term, e *ensemble) *leader {
	l := &leader{
		m: m, term: term, began: time.Now(), ensemble: e, peers: newPeers(m), coordinator: topology.NewCoordinator(Times, 0),
		seen: make(map[uint16]*serverReport), marks: make(map[uint64]uint64), unsaved: make(map[uint64]uint64), lastReportSet: rand.Uint64N(1 << 62),
		reported: make(map[topology.TargetID]bool),
	}
	l.checks, l.sweeper.l, l.trash.l, l.backups.l, l.reaper.l, l.mover = newChecks(l), l, l, l, l, newMover(l)
	l.group.l, l.awake.read = l, l.began
	l.faults = faults{detector: detector.New(DetectorTimes, m.cfg.Replica.ServerID, 0),
		certificates: make(map[string]clientCertificate)}
	for range len(m.state.observations) { // they are left from an earlier term
		<-m.state.observations
	}
	m.state.mu.RLock()
	defer m.state.mu.RUnlock()
	l.checks.summary = m.state.lineage.Checked
	l.lastIssued, l.base, l.baseChanges = m.state.reservedUntil, m.state.cluster.Chains, m.state.lineage.Changes
	l.leases = leases{agreed: m.state.extraLeaseMs, granted: m.state.extraLeaseMs, needed: l.began}
	l.coordinator.SetEvict(l.leases.evict())
	l.coordinator.MinCopies = m.cfg.MinCopies
	maps.Copy(l.marks, m.state.lineage.Marks)
	l.rolledBack.Store(e.restored(&m.state.value))
	return l
}

// lead runs the leader's tasks until the term ends.
func (m *Master) lead(term *replica.Term) {
	ctx := term.Context()
	for m.ensemble() == nil {
		if !concurrent.Sleep(ctx, decideEvery) {
			return
		}
	}
	l := newLeader(m, term, m.ensemble())
	var tasks sync.WaitGroup
	defer tasks.Wait()
	defer l.peers.close()
	for l.leaveOldLevel() != nil || (relocation{m}).finish(l) != nil {
		if !concurrent.Sleep(ctx, maintainEvery) {
			return
		}
	}
	m.activeLeader.Store(l)
	defer m.activeLeader.Store(nil)
	l.propose(&wire.Command{Op: wire.OpReserveTime}) // the first command of a term skips identifiers
	tasks.Go(func() { l.sweeper.run(ctx) })
	tasks.Go(func() { l.trash.run(ctx) })
	tasks.Go(func() { l.backups.run(ctx) })
	tasks.Go(func() { runCounter(ctx, l) })
	tasks.Go(func() { settler{l.peers, l}.run(ctx) })
	tasks.Go(func() { l.checks.run(ctx) })
	tasks.Go(func() { l.mover.run(ctx) })
	tasks.Go(func() { l.group.run(ctx) })
	tasks.Go(func() { newMonitor(l).run(ctx) })
	for maintained := (time.Time{}); m.state.Err() == nil; {
		l.decide()
		if time.Since(maintained) >= maintainEvery {
			maintained = time.Now()
			l.maintain()
		}
		if !concurrent.Sleep(ctx, decideEvery) {
			return
		}
	}
}

// maintain runs the tasks that are less urgent than failover.
func (l *leader) maintain() {
	l.extendClock()
	switch f, _ := l.m.state.currentCluster(); {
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
		mergeAccess(l)
		l.saveMarks()
		l.adaptLeases()
		l.reaper.expire()
	}
}

// now returns the coordinator's time: milliseconds for which this leader has been running.
func (l *leader) now() int64 { return l.awake.now().Milliseconds() }

// propose proposes a command without waiting. It has no effect if it is committed in another term.
func (l *leader) propose(c *wire.Command) {
	data, err := l.encode(c)
	if err != nil {
		l.m.cfg.Logger.Error("a metadata command was not proposed; report this as a bug", "error", err)
		return
	}
	_ = l.m.r.Propose(data, nil) // an error means that the replica is stopping
}

// encode prepares one of the leader's own commands. Servers that don't know an operation stop when they meet it, so it must
// not be logged before its feature level. A command that raises the level declares it.
func (l *leader) encode(c *wire.Command) ([]byte, error) {
	f, _ := l.m.state.currentCluster()
	c.Level = max(c.Level, f.Level)
	if operations[c.Op].from&fromLeader == 0 || c.NeededLevel() > c.Level {
		return nil, fmt.Errorf("the leader may not send command %d at feature level %d", c.Op, f.Level)
	}
	c.Term = l.term.Number
	return codec.Append(nil, c), nil
}

// call is like propose, but waits for the result.
func (l *leader) call(ctx context.Context, c *wire.Command) (*wire.Result, error) {
	data, err := l.encode(c)
	if err != nil {
		return nil, err
	}
	d, err := l.m.r.Do(ctx, data)
	if err != nil {
		return nil, err
	}
	done := d.(*wire.Result)
	if done.Text != "" {
		return nil, errors.New(done.Text)
	}
	return done, nil
}

// decide reconfigures the chains whose members have failed or returned.
func (l *leader) decide() {
	var next []topology.Chain
	l.mu.Lock()
	f, _ := l.m.state.currentCluster()
	l.coordinator.Policy = l.settings(&f)
	now := l.now()
	l.faults.update(l, &f, now)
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

// settings returns the policy, with a higher replication factor if a restore has lost an increase. l.mu is held.
func (l *leader) settings(f *topology.Cluster) topology.Policy {
	p := f.Settings()
	if l.copiesAtMs > p.CopiesAtMs && l.copies > p.Copies {
		p.Copies, p.CopiesAtMs = min(l.copies, topology.MaxCopies), l.copiesAtMs
	}
	return p
}

// proposeChains proposes the chain versions that the coordinator has produced.
func (l *leader) proposeChains(next []topology.Chain) {
	for i := range next {
		l.m.cfg.Logger.Debug("chain changed", "chain", next[i].ID, "version", next[i].Version, "members", next[i].Members)
	}
	for batch := range slices.Chunk(next, maxChainUpdates) {
		l.propose(&wire.Command{Op: wire.OpUpdateChains, Next: batch})
	}
}

// issueTime returns the next cluster time, or false if that is beyond the committed reservation. l.mu is held.
func (l *leader) issueTime() (int64, bool) {
	l.m.state.mu.RLock()
	until := l.m.state.reservedUntil
	l.m.state.mu.RUnlock()
	now := max(l.m.state.clock.now().UnixMicro(), l.lastIssued+1)
	if now >= until {
		return 0, false
	}
	l.lastIssued = now
	return now, true
}

// extendClock reserves more cluster time when the reservation runs low.
func (l *leader) extendClock() {
	l.m.state.mu.RLock()
	until := l.m.state.reservedUntil
	l.m.state.mu.RUnlock()
	l.mu.Lock()
	now := max(l.m.state.clock.now().UnixMicro(), l.lastIssued)
	l.mu.Unlock()
	if until-now < clockRenew.Microseconds() {
		l.propose(&wire.Command{Op: wire.OpReserveTime, Until: now + clockAhead.Microseconds()})
	}
}
