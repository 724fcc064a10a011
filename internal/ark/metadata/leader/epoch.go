package leader

import (
	"math/rand/v2"
	"slices"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/ark/metadata/rebalance"
	"gopherwood/internal/ark/metadata/state"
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
func (l *Leader) detectRollback(f *topology.Cluster, p *wire.Heartbeat) {
	lineage := l.state.Lineage()
	changes, skipped := lineage.Changes, lineage.Skipped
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
		l.onDisks.plainChains = max(l.onDisks.plainChains, min(p.PlainChains, rebalance.MaxChains))
	}
	for _, r := range p.Reports {
		id := int(r.Target.Chain())
		if id >= len(f.Chains) {
			if r.Fresh.Served > 0 && id < rebalance.MaxChains {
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
func (l *Leader) beginEpoch() {
	if l.awaitsAccess() {
		return
	}
	l.mu.Lock()
	newest, access := l.newest, l.access
	l.mu.Unlock()
	level := max(newest.level, topology.MinLevel)
	if f := l.state.Cluster(); f.Level < level && !l.upgradable(&f, level) {
		return
	}
	s := l.state
	before := s.Cluster()
	epoch, source := newest.nextEpoch(s), wire.StoredBackup{Epoch: before.Epoch, Index: l.cfg.Replica.Status().Applied}
	begin := &wire.Command{Op: wire.OpNewEpoch, ID: l.cfg.Ensemble.ID, Epoch: epoch, Level: level}
	begin.Mode = l.rootMode(&before, level)
	if access != nil {
		begin.Edit = &topology.Edit{Access: access}
	}
	if _, err := l.Do(l.ctx, begin); err != nil {
		return
	}
	l.log.Warn("the metadata was restored or is an old copy: sessions have ended, and chains restart from their newest replicas; run gopherwood ark fsck", "epoch", epoch)
	if access != nil {
		l.logMergedAccess()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.resetCoordinator(l.now())
	l.newest.epoch = epoch
	l.backups.noteRestored(source)
	l.rolledBack.Store(false)
}

// nextEpoch returns an epoch whose numbers neither the state nor the disks have used.
func (e rollbackEvidence) nextEpoch(s *state.State) uint64 {
	used := max(s.LastEpochUsed(), e.version>>topology.EpochShift, uint64(e.inode>>namespace.EpochShift))
	epoch := max(uint64(time.Now().Unix()), used) + 1
	if used > uint64(time.Now().Add(clockAhead).Unix()) {
		epoch += epochGap + rand.Uint64N(epochGap)
	}
	return epoch
}

// noteAccess takes the access settings of a heartbeat, which may be nil. l.mu is held.
func (l *Leader) noteAccess(f *topology.Cluster, reported *topology.Access) {
	if reported == nil || f.Access().Includes(*reported) {
		return
	}
	if l.access != nil {
		reported = new(l.access.Merge(*reported))
	}
	l.access, l.newest.level = reported, topology.LevelLeases
}

// awaitsAccess reports whether a new epoch has to wait for servers that may know later access settings.
func (l *Leader) awaitsAccess() bool {
	if l.cfg.TLS == nil || time.Since(l.began) > accessWait {
		return false
	}
	f := l.state.Cluster()
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.ContainsFunc(f.Servers, func(s topology.Server) bool { return l.seen[s.ID] == nil && !s.IsRemoved() })
}

// mergeAccess commits the access settings of servers that have reported after the new epoch began.
func (l *Leader) mergeAccess() {
	l.mu.Lock()
	f := l.state.Cluster()
	if l.access != nil && f.Access().Includes(*l.access) {
		l.access = nil
	}
	access := l.access
	l.mu.Unlock()
	if access == nil || f.Level < topology.LevelLeases {
		return
	}
	merge := &wire.Command{Op: wire.OpConfigure, Edit: &topology.Edit{Access: access}}
	if _, err := l.Do(l.ctx, merge); err == nil {
		l.logMergedAccess()
	}
}

func (l *Leader) logMergedAccess() {
	f := l.state.Cluster()
	l.log.Warn("the disks have later denials or role settings than the metadata, so those apply again",
		"denied", len(f.Access().Denied), "roles", f.Policy.Roles)
}
