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
		const lookups = 20 // which make a client busy
		for _, want := range []string{m.Addrs()[0], m.Addrs()[leader-1]} {
			for range lookups {
				_, err := c.Stat(m.ctx, "/")
				m.must(err)
			}
			if got := tp.take()[wire.KindQuery]; got[want] != lookups {
				t.Errorf("the lookups went to %v, want %s", got, want)
			}
			time.Sleep(100 * time.Millisecond)
		}

		// A lookup that is in flight during the search must not lead the client back to the follower.
		slow := tap{before: func(k wire.Kind) {
			if k == wire.KindQuery {
				time.Sleep(time.Millisecond)
			}
		}}
		c = m.tapped(&slow)
		for range 5 * lookups {
			_, err := c.Stat(m.ctx, "/")
			m.must(err)
		}
		if got := slow.take()[wire.KindQuery]; got[m.Addrs()[leader-1]] < 3*lookups {
			t.Errorf("the lookups without a pause went to %v", got)
		}
	})
}
