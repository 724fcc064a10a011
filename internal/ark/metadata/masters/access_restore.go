package masters

import (
	"slices"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
)

// noteAccess takes the access settings of a heartbeat, which may be nil. l.mu is held.
func noteAccess(l *leader, f *topology.Cluster, reported *topology.Access) {
	if reported == nil || f.Access().Includes(*reported) {
		return
	}
	if l.access != nil {
		reported = new(l.access.Merge(*reported))
	}
	l.access, l.newest.level = reported, topology.LevelLeases
}

// awaitsAccess reports whether a new epoch has to wait for servers that may know later access settings.
func awaitsAccess(l *leader) bool {
	if l.m.cfg.Dialer == nil || l.m.cfg.Dialer.TLS == nil || time.Since(l.began) > accessWait {
		return false
	}
	f, _ := l.m.state.currentCluster()
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.ContainsFunc(f.Servers, func(s topology.Server) bool { return l.seen[s.ID] == nil && !s.IsRemoved() })
}

// refuseWhileRestored keeps restored metadata from being read with a certificate whose access may have been withdrawn.
func refuseWhileRestored(m *Master, r *wire.Request) error {
	switch r.Kind {
	case wire.KindQuery, wire.KindLookups, wire.KindTrash, wire.KindQuotas, wire.KindClients, wire.KindLeases:
	default:
		return nil
	}
	if r.Peer.Key == "" {
		return nil
	}
	e, l := m.ensemble(), m.activeLeader.Load()
	if e == nil {
		return errNoEnsemble
	}
	m.state.mu.RLock()
	defer m.state.mu.RUnlock()
	if e.restored(&m.state.value) || l != nil && l.rolledBack.Load() {
		return errRestored
	}
	return nil
}

// mergeAccess commits the access settings of servers that have reported after the new epoch began.
func mergeAccess(l *leader) {
	l.mu.Lock()
	f, _ := l.m.state.currentCluster()
	if l.access != nil && f.Access().Includes(*l.access) {
		l.access = nil
	}
	access := l.access
	l.mu.Unlock()
	if access == nil || f.Level < topology.LevelLeases {
		return
	}
	merge := &wire.Command{Op: wire.OpConfigure, Edit: &topology.Edit{Access: access}}
	if _, err := l.call(l.term.Context(), merge); err == nil {
		logMergedAccess(l)
	}
}

func logMergedAccess(l *leader) {
	f, _ := l.m.state.currentCluster()
	l.m.cfg.Logger.Warn("the disks have later denials or role settings than the metadata, so those apply again",
		"denied", len(f.Access().Denied), "roles", f.Policy.Roles)
}
