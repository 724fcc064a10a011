package masters

import (
	"testing"
	"time"

	"gopherwood/internal/ark/topology"
	"gopherwood/internal/vfs"
	"gopherwood/internal/virtualtime"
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
			l := &leader{m: m, began: now, seen: map[uint16]*serverReport{own: upgraded, own + 1: other}}
			if got := l.upgradable(cluster, topology.MaxLevel); got != (other == upgraded) {
				t.Errorf("the other server %s, and upgradable is %v", name, got)
			}
		}
	})
}
