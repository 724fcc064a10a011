package masters

import (
	"math/rand/v2"
	"slices"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/ark/metadata/placement"
)

// rollbackEvidence holds the highest numbers that disks have reported from a history which the state lacks.
type rollbackEvidence struct {
	version uint64          // of a chain
	inode   namespace.Inode // each term skips ahead, so this can be of a later second than any version
	level   uint16
	// epoch is the last epoch that this leader has begun, perhaps before it had heard from all servers; 0: none.
	epoch uint64
}

// detectRollback detects that the state is an old copy, because a server knows more than it does. l.mu is held.
func (l *leader) detectRollback(f *topology.Cluster, p *wire.Heartbeat) {
	changes, skipped := l.m.state.changesAndSkipped()
	if l.seen[p.Server] == nil {
		changes = l.baseChanges // it can't have learned more from this leader
	}
	ahead := slices.ContainsFunc(skipped, func(r [2]namespace.Inode) bool { return r[0] <= p.Inode && p.Inode <= r[1] })
	if p.Changes > changes {
		ahead, l.newest.version = true, max(l.newest.version, p.Changes>>namespace.EpochShift<<topology.EpochShift)
	}
	if l.seen[p.Server] == nil && l.newest.epoch != 0 && uint64(p.Inode) > l.newest.epoch<<namespace.EpochShift {
		ahead = true // the new epoch would reuse this number
	}
	l.newest.inode = max(l.newest.inode, p.Inode)
	if p.PlainChains > 0 {
		l.onDisks.plainChains = max(l.onDisks.plainChains, min(p.PlainChains, placement.MaxChains))
	}
	for _, r := range p.Reports {
		id := int(r.Target.Chain())
		if id >= len(f.Chains) {
			if r.Fresh.Served > 0 && id < placement.MaxChains {
				l.onDisks.chains = max(l.onDisks.chains, id+1)
			}
			if r.Fresh.Served > f.Epoch<<topology.EpochShift { // since the last restore
				ahead, l.newest.version = true, max(l.newest.version, r.Fresh.Served)
			}
			continue
		}
		known := f.Chains[id].Version
		if !l.reported[r.Target] && id < len(l.base) {
			known = l.base[id].Version // it can't have learned a later one from this leader
		}
		if v := max(r.Chain, r.Fresh.Served, r.Fresh.Stored[0], r.Deleted); v > known {
			ahead, l.newest.version = true, max(l.newest.version, v)
		}
	}
	if ahead { // or this leader has been deposed: then its new epoch is void
		l.rolledBack.Store(true)
	}
}

// beginEpoch commits a new epoch, as soon as the feature level allows that.
func (l *leader) beginEpoch() {
	if awaitsAccess(l) {
		return
	}
	l.mu.Lock()
	newest, access := l.newest, l.access
	l.mu.Unlock()
	level := max(newest.level, topology.MinLevel)
	if f, _ := l.m.state.currentCluster(); f.Level < level && !l.upgradable(&f, level) {
		return
	}
	s := l.m.state
	before, _ := s.currentCluster()
	epoch, source := newest.nextEpoch(s), wire.StoredBackup{Epoch: before.Epoch, Index: l.m.r.Status().Applied}
	begin := &wire.Command{Op: wire.OpNewEpoch, ID: l.ensemble.id, Epoch: epoch, Level: level}
	begin.Mode = l.rootMode(&before, level)
	if access != nil {
		begin.Edit = &topology.Edit{Access: access}
	}
	if _, err := l.call(l.term.Context(), begin); err != nil {
		return
	}
	l.m.cfg.Logger.Warn("the metadata was restored or is an old copy: sessions have ended, and chains restart from their newest replicas; run gopherwood ark fsck", "epoch", epoch)
	f, _ := s.currentCluster()
	if access != nil {
		logMergedAccess(l)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.coordinator, l.base = topology.NewCoordinator(Times, l.now()), f.Chains
	l.baseChanges, _ = s.changesAndSkipped()
	l.newest.epoch, l.backups.source = epoch, source
	clear(l.reported)
	l.coordinator.SetEvict(l.leases.evict())
	l.coordinator.MinCopies = l.m.cfg.MinCopies
	l.rolledBack.Store(false)
}

// nextEpoch returns an epoch whose numbers neither the state nor the disks have used.
func (e rollbackEvidence) nextEpoch(s *State) uint64 {
	s.mu.RLock()
	used := max(max(e.version, s.lastSession, s.cluster.Rev)>>topology.EpochShift, uint64(max(e.inode, namespace.RecoveryOf(s.names).Last())>>namespace.EpochShift))
	s.mu.RUnlock()
	epoch := max(uint64(time.Now().Unix()), used) + 1
	if used > uint64(time.Now().Add(clockAhead).Unix()) {
		epoch += epochGap + rand.Uint64N(epochGap)
	}
	return epoch
}
