package masters

import (
	"slices"
	"testing"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/platform/poll"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/virtualtime"
)

func TestLevelWaitsForOldAndSilentServers(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		m, err := startOn(vfs.NewMem(1))
		must(t, err)
		defer m.Close()
		own, now := m.r.Status().Members[0].ServerID, time.Now()
		cluster := &topology.Cluster{Servers: []topology.Server{{ID: own}, {ID: own + 1}}}
		upgraded := &serverReport{at: now, level: topology.MaxLevel}
		for name, other := range map[string]*serverReport{
			"is upgraded":                    upgraded,
			"is old":                         {at: now, level: topology.MaxLevel - 1},
			"has yet to report":              nil,
			"may have been downgraded since": {at: now.Add(-SilentAfter), level: topology.MaxLevel},
		} {
			l := &leader{m: m, began: now, seen: map[uint16]*serverReport{own + 1: other}}
			if got := l.upgradable(cluster, topology.MaxLevel); got != (other == upgraded) {
				t.Errorf("the other server %s, and upgradable is %v", name, got)
			}
		}
	})
}

func TestLevelWaitsForTheVersionThatAMemberAnnounces(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		cfg := replicaConfig()
		cfg.Version = uint64(topology.MinLevel)
		m, err := Start(Config{Replica: cfg, FS: vfs.NewMem(1), Dialer: &wire.Dialer{}, Logger: cfg.Logger})
		must(t, err)
		defer m.Close()
		must(t, m.r.Sync(t.Context()))
		l := &leader{m: m, seen: map[uint16]*serverReport{1: {at: time.Now(), level: topology.MaxLevel}}}
		if l.upgradable(&topology.Cluster{}, topology.MaxLevel) || !slices.Equal(l.upgradeWaits, []uint16{1}) {
			t.Errorf("the upgrade waits for %v", l.upgradeWaits)
		}
	})
}

// TestOldLevelRisesWithoutTheOtherServers: server 2 has the only replica, and never returns.
func TestOldLevelRisesWithoutTheOtherServers(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		m, err := startOn(oldDirectory(t, parts(t, newState(t)),
			&wire.Command{Op: wire.OpBootstrap, ID: 5},
			&wire.Command{Op: wire.OpRegisterServer, Server: &topology.Server{ID: 2, Disks: []uint64{0}}},
			&wire.Command{Op: wire.OpCreateTables, Chains: [][]topology.Slot{{topology.SlotOf(2, 0)}}},
		))
		must(t, err)
		defer m.Close()
		poll.Until(t, "the next level waits for server 2", func() bool {
			s := m.Status()
			if s != nil && s.Cluster.Level != topology.MinLevel {
				t.Fatalf("a leader works at level %d", s.Cluster.Level)
			}
			return s != nil && slices.Equal(s.UpgradeWaits, []uint16{2})
		})
	})
}
