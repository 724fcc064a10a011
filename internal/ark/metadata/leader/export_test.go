package leader

import (
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
)

// Bounds for the tests that run a whole metadata server.
const (
	MaintainEvery = maintainEvery
	SweepDirs     = sweepDirs
	KeepRemoved   = keepRemoved
)

// Report is a server's last heartbeat.
type Report struct {
	At    time.Time
	Level uint16
}

// Upgradable reports whether a leader with these reports would raise the level, and which servers it waits for.
func Upgradable(r Replica, began time.Time, f *topology.Cluster, reports map[uint16]*Report) (bool, []uint16) {
	l := &Leader{registry: &registry{term: &term{cfg: Config{Replica: r}, began: began}}}
	l.seen = make(map[uint16]*serverReport)
	for id, one := range reports {
		if one != nil {
			l.seen[id] = &serverReport{Heartbeat: wire.Heartbeat{Level: one.Level}, at: one.At}
		}
	}
	ok := l.upgradable(f, topology.MaxLevel)
	return ok, l.upgradeWaits
}

// Must is must.
var Must = must
