package health

import (
	"testing"

	"gopherwood/internal/coord/admin/adminserver"
)

// TestStandby: each thing that can be wrong with it, with what to do.
func TestStandby(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(*adminserver.Migration)
		want   []finding
	}{
		{"healthy", func(*adminserver.Migration) {}, nil},
		{"rival", func(m *adminserver.Migration) {
			m.Rivals, m.Standby = []adminserver.Rival{{ID: 1, Addr: "zk1:2181", Mode: "standalone"}}, m.Standby[1:]
		}, []finding{{"error", 0, "server 1 at zk1:2181 is a leader again (standalone)", "stop that server"}}},
		{"none", func(m *adminserver.Migration) { m.Standby = nil }, []finding{{"warning", 0, "no ZooKeeper standby is connected to the queried servers:", "migrate finish"}}},
		{"unwatched", func(m *adminserver.Migration) { m.Unwatched = []adminserver.Rival{{ID: 1, Addr: "zk1:2181"}} }, []finding{{"warning", 0, "can't reach ZooKeeper's old server 1", "election port"}}},
		{"one missing", func(m *adminserver.Migration) { m.Standby = m.Standby[:1] }, []finding{{"warning", 0, "server 2 at zk2 is not following any", "start it"}}},
		{"silent", func(m *adminserver.Migration) { m.Standby[1].HeardMs = 60_000 }, []finding{{"warning", 0, "server 2 at zk2 last responded 1m0s ago", "the network"}}},
		{"not there yet", func(m *adminserver.Migration) { m.Standby[1].Follows = false }, []finding{{"warning", 0, "server 2 at zk2 is syncing", "wait"}}},
		{"behind", func(m *adminserver.Migration) { m.Standby[1].Behind = 20_000 }, []finding{{"warning", 0, "server 2 at zk2 is 20000 transactions behind", "disk and network"}}},
		{"not moved yet", func(m *adminserver.Migration) { m.State, m.Standby = "following", nil }, nil},
		{"over", func(m *adminserver.Migration) { m.MayFollow, m.Standby = false, nil }, nil},
	} {
		m := &adminserver.Migration{ // after a move, all of ZooKeeper's old voters follow
			State: "leading", MayFollow: true, Servers: "server.1=zk1:2888:3888:participant;2181\nserver.2=zk2:2888:3888:participant;2181\nserver.3=zk3:2888:3888:observer;2181\n",
			Standby: []adminserver.Standby{{ID: 1, Follows: true, HeardMs: 400}, {ID: 2, Follows: true, Behind: 20, HeardMs: 400}},
		}
		c.change(m)
		r := examine(nil)
		checkStandby(r, m)
		expect(t, c.name, r, c.want...)
	}
}
