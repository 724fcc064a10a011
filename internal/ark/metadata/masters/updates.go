package masters

import (
	"slices"
	"sync"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/topology"
)

// updates caches the last routing update in encoded form: when the topology changes, all servers and clients wait for
// the same one. The zero value is ready for use.
type updates struct {
	mu       sync.Mutex
	from, to uint64 // revisions
	masters  []uint16
	encoded  func() codec.Raw
}

// since is [topology.Cluster.ChangesSince], encoded.
func (u *updates) since(f topology.Cluster, rev uint64, masters []uint16) codec.Raw {
	u.mu.Lock()
	if u.encoded == nil || u.from != rev || u.to != f.Rev || !slices.Equal(u.masters, masters) {
		u.from, u.to, u.masters = rev, f.Rev, masters
		u.encoded = sync.OnceValue(func() codec.Raw {
			n := f.ChangesSince(rev)
			n.Masters = masters
			return codec.Append(nil, &n)
		})
	}
	encoded := u.encoded
	u.mu.Unlock()
	return encoded()
}
