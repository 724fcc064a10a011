package leader_test

import (
	"slices"
	"testing"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/leader"
	"gopherwood/internal/ark/metadata/masters"
	"gopherwood/internal/ark/metadata/masters/masterstest"
	"gopherwood/internal/platform/test/virtualtime"
	"gopherwood/internal/platform/vfs/vfstest"
)

func TestLevelWaitsForOldAndSilentServers(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		m, err := masterstest.StartOn(vfstest.NewMem(1))
		must(t, err)
		defer m.Close()
		own, now := m.Replica().Status().Members[0].ServerID, time.Now()
		cluster := &topology.Cluster{Servers: []topology.Server{{ID: own}, {ID: own + 1}}}
		upgraded := &leader.Report{At: now, Level: topology.MaxLevel}
		for name, other := range map[string]*leader.Report{
			"is upgraded":                    upgraded,
			"is old":                         {At: now, Level: topology.MaxLevel - 1},
			"has yet to report":              nil,
			"may have been downgraded since": {At: now.Add(-leader.SilentAfter), Level: topology.MaxLevel},
		} {
			got, _ := leader.Upgradable(m.Replica(), now, cluster, map[uint16]*leader.Report{own + 1: other})
			if got != (other == upgraded) {
				t.Errorf("the other server %s, and upgradable is %v", name, got)
			}
		}
	})
}

func TestLevelWaitsForTheVersionThatAMemberAnnounces(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		cfg := masterstest.ReplicaConfig()
		cfg.Version = uint64(topology.MinLevel)
		m, err := masters.Start(masters.Config{Replica: cfg, FS: vfstest.NewMem(1), Dialer: &wire.Dialer{}, Logger: cfg.Logger})
		must(t, err)
		defer m.Close()
		must(t, m.Replica().Sync(t.Context()))
		reports := map[uint16]*leader.Report{1: {At: time.Now(), Level: topology.MaxLevel}}
		ok, waits := leader.Upgradable(m.Replica(), time.Time{}, &topology.Cluster{}, reports)
		if ok || !slices.Equal(waits, []uint16{1}) {
			t.Errorf("the upgrade waits for %v", waits)
		}
	})
}
