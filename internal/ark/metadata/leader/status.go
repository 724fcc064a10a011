package leader

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
)

// ConfirmedStatus is Status, but makes the caller wait while a new leader lacks reports.
func (l *Leader) ConfirmedStatus() (*wire.Status, error) {
	s := l.Status()
	if len(s.Unconfirmed) > 0 && l.now() <= Times.Evict {
		return nil, errNewLeader
	}
	return s, nil
}

var errNewLeader = wire.Refused(wire.NotReady, "the new leader has not heard from all servers yet")

// Status returns the cluster's status.
func (l *Leader) Status() *wire.Status {
	s := l.state.Status()
	s.Leader, s.Checked, s.Corrupt = l.cfg.Replica.ServerID(), l.checks.last(), make(map[topology.TargetID]int)
	s.Deferred = int(l.sweeper.deferred.Load())
	s.Removed = max(0, s.Removed-s.Deferred)
	if end := l.quarantineEnd(s.Cluster.Epoch); !end.IsZero() && l.trash.quarantined.Load() {
		s.TrashStatus.QuarantineEndMs = end.UnixMilli()
	}
	s.Backup, s.Strangers = l.backups.status(), l.foreignServers(foreignTime)
	s.Movement, s.Cluster.Servers = l.mover.movement(s.Cluster.Rev), l.listed(s.Cluster.Servers)
	l.mu.Lock()
	defer l.mu.Unlock()
	s.UpgradeWaits, s.Metadata = l.upgradeWaits, l.voters
	l.faults.describe(s, l.coordinator)
	switch {
	case l.rolledBack.Load() && len(l.upgradeWaits) > 0:
		s.Waits = fmt.Sprintf("the metadata was restored; start servers %v with this version to reconcile it with the disks", l.upgradeWaits)
	case l.rolledBack.Load():
		s.Waits = "the metadata was restored, and a new epoch is beginning"
	case len(s.Cluster.Tables) == 0:
		s.Waits = cmp.Or(l.waitReason, "the servers are registering their disks")
	}
	for _, one := range s.Cluster.Servers {
		seen := wire.ServerState{AgoMs: -1}
		if o := l.seen[one.ID]; o != nil {
			seen = wire.ServerState{
				AgoMs: time.Since(o.at).Milliseconds(), Disks: l.mover.reach.explain(one, o.Disks), Deleted: o.Deleted,
				Certificates: o.Certificates, MetadataLow: o.MetadataLow, SyncMs: o.Vitals.SyncMs,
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
