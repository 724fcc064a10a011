package ark_test

import (
	"testing"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/ark/arktest"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/platform/test/virtualtime"
)

// A follower has to ask the leader for each lookup, so a client that only reads must find the leader too.
func TestBusyReaderFindsTheLeader(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		m := &memoryCluster{ctx: t.Context()}
		m.cluster = &cluster{t, arktest.Start(t, arktest.Options{Servers: 3, Network: &m.network})}
		admin, _ := m.client()
		var leader uint16
		m.Stop(0) // which clients ask first
		awaitStatus(m, admin, "another server leads", func(s *ark.Status) bool {
			leader = s.Leader
			return leader > 1
		})
		m.Start(0)

		var tp tap
		c := m.tapped(&tp)
		const lookups = 100
		for _, want := range []string{m.Addrs()[0], m.Addrs()[leader-1]} {
			for range lookups {
				_, err := c.Stat(m.ctx, "/")
				m.must(err)
			}
			if got := tp.take()[wire.KindQuery]; got[want] != lookups {
				t.Errorf("the lookups went to %v, want %s", got, want)
			}
			time.Sleep(10 * time.Second)
		}
	})
}
