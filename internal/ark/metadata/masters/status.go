package masters

import (
	"fmt"
	"slices"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/engine/replica"
)

// status returns the cluster's status.
func (l *leader) status() *wire.Status {
	deferred := int(l.sweeper.deferred.Load())
	s := &wire.Status{Leader: l.m.r.ServerID(), Deferred: deferred, Checked: l.checks.last(), Corrupt: make(map[topology.TargetID]int)}
	state := l.m.state
	state.mu.RLock()
	s.Cluster, s.Inodes, s.Sessions = state.cluster, state.names.Names(), len(state.sessions)
	trash := state.trash().Totals()
	s.Trash, s.Inodes = trash.Size, s.Inodes-int(trash.Size.Files-trash.Entries) // the entries of its trees have names
	s.Removed = max(0, namespace.GarbageOf(state.names).Len()-deferred)
	s.InlineBytes = state.contentsAt(0).Inline().Bytes()
	state.mu.RUnlock()
	s.TrashStatus, s.Backup, s.Strangers = l.trashStatus(), l.backups.status(), l.strangers(strangerTime)
	s.Movement, s.Cluster.Servers = l.mover.movement(s.Cluster.Rev), l.listed(s.Cluster.Servers)
	l.mu.Lock()
	defer l.mu.Unlock()
	s.UpgradeWaits, s.Metadata = l.upgradeWaits, l.group.voters
	l.faults.describe(s, l.coordinator)
	switch {
	case l.rolledBack.Load() && len(l.upgradeWaits) > 0:
		s.Waits = fmt.Sprintf("the metadata was restored; start servers %v with this version to reconcile it with the disks", l.upgradeWaits)
	case l.rolledBack.Load():
		s.Waits = "the metadata was restored, and a new epoch is beginning"
	case len(s.Cluster.Tables) == 0:
		s.Waits = l.waitReason
	}
	for _, one := range s.Cluster.Servers {
		seen := wire.ServerState{AgoMs: -1}
		if o := l.seen[one.ID]; o != nil {
			seen = wire.ServerState{
				AgoMs: time.Since(o.at).Milliseconds(), Disks: l.mover.reach.explain(one, o.disks), Deleted: o.deleted,
				Certificates: o.certificates, MetadataLow: o.metadataLow, SyncMs: o.syncMs,
			}
			if !o.up() && slices.Contains(s.Cluster.Denied.Keys(), o.peer.Key) {
				seen.Certificates = []wire.CertificateProblem{
					{Text: wire.Unusable + "its certificate has been denied", Fatal: true},
				}
			}
		}
		seen.Running = !l.seen[one.ID].up() &&
			(l.mover.reach.isRunning(one.ID) || l.faults.detector.StillComplains(l.now(), one.ID))
		s.Seen = append(s.Seen, seen)
	}
	for i := range s.Cluster.Chains {
		if l.coordinator.Steady(uint32(i)) {
			continue
		}
		for _, m := range s.Cluster.Chains[i].Members {
			switch r, _ := l.coordinator.LastReport(m.Target); {
			case m.State != topology.Serving:
			case !l.coordinator.Confirmed(l.now(), m):
				s.Unconfirmed = append(s.Unconfirmed, m.Target)
			case r.Corrupt > 0:
				s.Corrupt[m.Target] = r.Corrupt
			}
		}
	}
	return s
}

// listed omits the servers that were removed and have been stopped, unless they are metadata servers.
func (l *leader) listed(servers []topology.Server) []topology.Server {
	if !slices.ContainsFunc(servers, func(s topology.Server) bool { return s.IsRemoved() }) {
		return servers
	}
	metadata := l.m.r.Status().Members
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(servers), func(s topology.Server) bool {
		return s.IsRemoved() && !l.seen[s.ID].up() && !slices.ContainsFunc(metadata, func(m replica.MemberStatus) bool { return m.ServerID == s.ID && !m.Learner })
	})
}
