package masters

import (
	"cmp"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// ensemble identifies the replica's ensemble, which never changes while it runs.
type ensemble struct {
	id      uint64
	rebuilt bool
}

// ensemble returns nil until the ensemble has bootstrapped.
func (m *Master) ensemble() *ensemble {
	if m.cachedEnsemble.Load() == nil {
		if s := m.r.Status(); s.Ensemble != 0 {
			m.cachedEnsemble.Store(&ensemble{s.Ensemble, s.Rebuilt})
		}
	}
	return m.cachedEnsemble.Load()
}

// restored reports whether a state has come from a backup and has no new epoch yet.
func (e *ensemble) restored(v *value) bool {
	return v.lineage.Ensemble != e.id && (v.lineage.Ensemble != 0 || e.rebuilt)
}

var errRestored = wire.Refused(wire.NotReady, "the metadata was restored, and is not yet reconciled with the disks: see gopherwood ark status")

var errNoEnsemble = wire.Refused(wire.NotReady, "the metadata servers have not formed a quorum yet")

var errOldClient = wire.Refused(wire.Invalid, "this client is too old for the cluster: use version 0.5.0 or later")

var errNaming = wire.Refused(wire.NotReady, "the directories are still being indexed after the upgrade")

// admit refuses a valid command that must not be logged now.
func (m *Master) admit(c *wire.Command) error {
	if len(c.Written) > wire.MaxRanges {
		return wire.Refused(wire.Invalid, "a command has up to %d written ranges, not %d", wire.MaxRanges, len(c.Written))
	}
	e, l := m.ensemble(), m.activeLeader.Load()
	s := m.state
	s.mu.RLock()
	defer s.mu.RUnlock()
	switch {
	case c.Level > topology.MaxLevel:
		return wire.Refused(wire.Unknown, "the request needs feature level %d, and this server supports up to %d: upgrade the servers", c.Level, topology.MaxLevel)
	case c.Op == wire.OpOpenSession && c.Client == nil, c.Op == wire.OpExtend, c.Op == wire.OpClose:
		return errOldClient
	case e == nil:
		return errNoEnsemble
	case e.restored(&s.value) || l != nil && l.rolledBack.Load():
		return errRestored
	case c.Level > s.cluster.Level: // this server may only be lagging
		return wire.Refused(wire.NotReady, "the request needs feature level %d, and the cluster is at %d: upgrade all servers", c.Level, s.cluster.Level)
	case s.cluster.MetadataFull && operations[c.Op].effect == addsFiles && awaitsTrash(l, s.trash().Totals()):
		return wire.Refused(wire.NotReady, "the disks of the metadata servers are full, and the trash may free space")
	case c.Op == wire.OpSetQuota && s.dirNames().Pending():
		return errNaming
	case c.MakesFile() && time.Since(s.unwritableAt) < failoverWait && !allWritable(&s.cluster):
		return wire.Refused(wire.NotReady, "chains are failing over") // a new file would use only the chains that recover first
	}
	return nil
}

// awaitsTrash reports whether a creation on full metadata disks is to be sent again. Only the leader can tell whether
// the trash helps, so other servers pass it on to that; l is nil there.
func awaitsTrash(l *leader, all namespace.TrashTotals) bool {
	if l == nil {
		return all.Entries+all.Records > 0
	}
	return l.mayHelpCreation(all)
}

// rejectForeign refuses a request that is meant for another file system.
func (m *Master) rejectForeign(id uint64) error {
	if f, _ := m.state.currentCluster(); id != 0 && f.ID != 0 && id != f.ID {
		return wire.ErrForeign
	}
	return nil
}

// requireOwn is like rejectForeign, but also refuses the request while this cluster is still bootstrapping, or below
// topology.MinLevel.
func (m *Master) requireOwn(id uint64) error {
	f, _ := m.state.currentCluster()
	if f.ID == 0 {
		return wire.Refused(wire.NotReady, "this server has no file system yet: see gopherwood ark status")
	}
	return cmp.Or(m.rejectForeign(id), requireMinLevel(&f))
}

// requireMinLevel makes requests wait until a leader has raised the feature level of old or new metadata. That includes
// those for the topology, because clients of 0.5.0 choose their protocol by it.
func requireMinLevel(f *topology.Cluster) error {
	if f.Level < topology.MinLevel {
		return wire.Refused(wire.NotReady, "the metadata is waiting for a leader to raise its feature level")
	}
	return nil
}
