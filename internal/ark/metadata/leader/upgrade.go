package leader

import (
	"maps"
	"slices"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// LeaveOldLevel raises the feature level to topology.MinLevel, before the leader does anything else. It waits for no
// server, because all that may connect support that level.
func (l *Leader) LeaveOldLevel() error {
	f := l.state.Cluster()
	if f.Level >= topology.MinLevel {
		return nil
	}
	return l.raiseLevel(&f, topology.MinLevel)
}

// upgrade raises the feature level when all servers support a higher one.
func (l *Leader) upgrade() {
	f := l.state.Cluster()
	if f.Level >= topology.MaxLevel || !l.upgradable(&f, topology.MaxLevel) || l.rolledBack.Load() {
		return
	}
	if err := l.raiseLevel(&f, topology.MaxLevel); err == nil && len(f.Tables) > 0 {
		l.log.Info("all servers are upgraded; earlier versions can no longer open their data",
			"feature_level", topology.MaxLevel)
	}
}

func (l *Leader) raiseLevel(f *topology.Cluster, level uint16) error {
	c := &wire.Command{Op: wire.OpUpgrade, Level: level, Until: l.cfg.Trash.Milliseconds(), Mode: l.rootMode(f, level)}
	c.Replace = level >= topology.LevelLeases && l.cfg.TLS != nil && wire.RoleOf(l.cfg.TLS.Own()) == wire.RoleServer
	if !l.rolledBack.Load() { // restored metadata has to remain recognizable until its new epoch
		c.ID = l.cfg.Ensemble.ID
	}
	_, err := l.Do(l.ctx, c)
	return err
}

// rootMode returns the mode that a change of the feature level gives an untouched root, or 0. A cluster with TLS and
// data keeps it, because its users may have had no way to write there.
func (l *Leader) rootMode(f *topology.Cluster, level uint16) uint32 {
	if level < topology.LevelLeases || l.cfg.TLS != nil && len(f.Tables) > 0 {
		return 0
	}
	return namespace.SharedRootMode
}

// upgradable reports whether every required server is running and supports a feature level. The members of the
// metadata group announce theirs through the replica, and the other servers in their heartbeats.
func (l *Leader) upgradable(f *topology.Cluster, level uint16) bool {
	members := l.cfg.Replica.Status().Members
	if len(members) == 0 {
		return false // the replica has not answered
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	needed := make(map[uint16]bool)
	if l.newest.level < level { // otherwise all had been upgraded after the backup
		for _, id := range serversInUse(f) {
			needed[id] = true
		}
		for _, s := range f.Servers {
			if l.mayBeUp(s.ID) || len(f.Chains) == 0 && l.rolledBack.Load() {
				needed[s.ID] = true
			}
		}
	}
	maps.DeleteFunc(needed, func(id uint16, _ bool) bool { return l.seen[id].up() && l.seen[id].Level >= level })
	for _, m := range members {
		delete(needed, m.ServerID)
	}
	for _, m := range members { // a server may be listed twice while it is replaced
		if !m.Announced || m.Application.Version < uint64(level) {
			needed[m.ServerID] = true
		}
	}
	l.upgradeWaits = slices.Sorted(maps.Keys(needed))
	return len(needed) == 0
}
