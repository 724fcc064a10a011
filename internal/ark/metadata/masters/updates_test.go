package masters

import (
	"bytes"
	"testing"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/topology"
)

func TestRoutingUpdatesAreEncodedOnce(t *testing.T) {
	older := topology.Cluster{ID: 7, Rev: 2, Chains: []topology.Chain{{Version: 1, Rev: 1}, {ID: 1, Version: 1, Rev: 2}}}
	newer := older
	newer.UpdateChains([]topology.Chain{{Version: 2}}, 0)
	var u updates
	for _, q := range []struct {
		cluster topology.Cluster
		since   uint64
	}{{topology.Cluster{}, 0}, {older, 0}, {older, 1}, {newer, 1}, {newer, 2}, {older, 2}} {
		got := u.since(q.cluster, q.since, nil)
		if want := codec.Append(nil, q.cluster.ChangesSince(q.since)); !bytes.Equal(codec.Append(nil, got), want) {
			t.Errorf("from revision %d to %d: %x, want %x", q.since, q.cluster.Rev, got, want)
		}
		if again := u.since(q.cluster, q.since, nil); &again[0] != &got[0] {
			t.Errorf("from revision %d to %d: encoded twice", q.since, q.cluster.Rev)
		}
	}
}
