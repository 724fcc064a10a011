package fsck

import (
	"context"
	"slices"
	"sync"
	"testing"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
)

// moving is a cluster whose first chain moves from server 2 to server 3 while server 2 lists its chunks.
type moving struct {
	*fake
	mu    sync.Mutex
	moved bool
}

func (m *moving) Call(ctx context.Context, t topology.TargetID, k wire.Kind, v any, data []byte, answer any, into []byte) (int, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.moved = m.moved || t == replicaOf(0, 2)
	return m.fake.Call(ctx, t, k, v, data, answer, into)
}

func (m *moving) Cluster() topology.Cluster {
	m.mu.Lock()
	defer m.mu.Unlock()
	f := m.Topology
	if m.moved {
		f.Chains = slices.Clone(f.Chains)
		f.Chains[0].Members = []topology.Member{{Target: replicaOf(0, 1)}, {Target: replicaOf(0, 3)}}
	}
	return f
}

func TestReplicaThatMovesIsCheckedWhereItIsNow(t *testing.T) {
	m := &moving{fake: newFake(t)}
	id := m.put("a", chunkBytes)
	m.store(id, 0, chain.Listed{Corrupt: true}, 2)
	m.store(id, 0, chain.Listed{}, 3)
	r, err := Run(t.Context(), m, m.View, Options{})
	if err != nil || len(r.Files) != 1 || r.Files[0].Problem != wire.Degraded || r.Summary.Unchecked > 0 { // server 1 lacks the chunk
		t.Errorf("%+v, %v", r, err)
	}
	m.moved = false
	m.store(id, 0, chain.Listed{}, 1)
	if r, err = Run(t.Context(), m, m.View, Options{}); err != nil || len(r.Files) > 0 {
		t.Errorf("the old replica counts: %+v, %v", r, err)
	}
}
