package leader_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/leader"
	"gopherwood/internal/ark/metadata/masters/masterstest"
	"gopherwood/internal/platform/test/poll"
)

// newCluster plays the servers of a cluster that has no chains yet. Server 1 is its metadata server.
type newCluster struct {
	t     *testing.T
	link  *wire.Link
	beats map[uint16]*wire.Heartbeat // of the running servers
}

func startNewCluster(t *testing.T) *newCluster {
	_, link := masterstest.Start(t)
	c := &newCluster{t, link, make(map[uint16]*wire.Heartbeat)}
	c.await(func(s *wire.Status) bool { return s.Cluster.ID != 0 })
	return c
}

func (c *newCluster) join(id, level uint16) {
	me, done := &topology.Server{ID: id, Addr: fmt.Sprint("127.0.0.1:", id), Level: level, Disks: []uint64{0}}, &wire.Result{}
	_, err := c.link.Call(c.t.Context(), wire.KindCommand, &wire.Command{Op: wire.OpRegisterServer, Server: me}, nil, done, nil)
	must(c.t, err)
	c.beats[id] = &wire.Heartbeat{Server: id, Level: level, Disks: []wire.DiskState{{Disk: done.Disks[0]}}}
}

func (c *newCluster) await(holds func(*wire.Status) bool) (s *wire.Status) {
	c.t.Helper()
	poll.Options{Interval: 10 * time.Millisecond}.NoError(c.t, "the expected status", func() error {
		for _, beat := range c.beats {
			masterstest.Code(c.t, c.link, wire.KindHeartbeat, beat)
		}
		s = &wire.Status{}
		_, err := c.link.Call(c.t.Context(), wire.KindStatus, nil, nil, s, nil)
		if err == nil && len(s.Cluster.Tables) == 0 && s.Waits == "" {
			c.t.Errorf("a cluster without chains waits for nothing: %+v", s)
		}
		return poll.Expect(err == nil && holds(s), "%+v, %v", s, err)
	})
	return s
}

func hasChains(s *wire.Status) bool { return len(s.Cluster.Chains) > 0 }

// TestBootstrapWithLateUpgrade: a storage-only server runs an earlier version at first.
func TestBootstrapWithLateUpgrade(t *testing.T) {
	c := startNewCluster(t)
	c.join(2, topology.MinLevel)
	awaitServer := func() {
		t.Helper()
		s := c.await(func(s *wire.Status) bool { return hasChains(s) || slices.Equal(s.UpgradeWaits, []uint16{2}) })
		if hasChains(s) {
			t.Fatalf("chains were created at feature level %d", s.Cluster.Level)
		}
	}
	for began := time.Now(); time.Since(began) < 2*leader.MaintainEvery; {
		awaitServer()
	}
	c.beats[2].Level = topology.MaxLevel
	got := c.await(hasChains).Cluster
	if got.Level != topology.MaxLevel || got.Policy.TrashMs == 0 {
		t.Errorf("the cluster has feature level %d and a trash of %d ms", got.Level, got.Policy.TrashMs)
	}
}

// TestBootstrapWithoutLostServer: a server that joined and died neither counts, nor blocks the bootstrap, nor gets replicas.
func TestBootstrapWithoutLostServer(t *testing.T) {
	c := startNewCluster(t)
	c.join(2, topology.MinLevel)
	c.await(func(s *wire.Status) bool { return strings.Contains(s.Waits, "servers [2]") })
	delete(c.beats, 2)
	c.await(func(s *wire.Status) bool { return strings.HasPrefix(s.Waits, "0 of the 1 ") })
	c.join(1, topology.MaxLevel)
	got := c.await(hasChains).Cluster
	if got.Level != topology.MaxLevel || got.InUse(topology.SlotOf(2, 0)) {
		t.Errorf("the cluster has feature level %d and the chains %+v", got.Level, got.Chains)
	}
}

var must = leader.Must
