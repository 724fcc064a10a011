package masters

import (
	"sync"

	"gopherwood/internal/ark/codec"
	"gopherwood/internal/ark/topology"
)

// updates keeps the last routing update in encoded form: when the fleet changes, all servers and clients wait for the
// same one. The zero value is ready for use.
type updates struct {
	mu       sync.Mutex
	from, to uint64 // revisions
	encoded  func() codec.Raw
}

// since is [topology.Fleet.Since], encoded.
func (u *updates) since(f topology.Fleet, rev uint64) codec.Raw {
	u.mu.Lock()
	if u.encoded == nil || u.from != rev || u.to != f.Rev {
		u.from, u.to = rev, f.Rev
		u.encoded = sync.OnceValue(func() codec.Raw { return codec.Append(nil, new(f.Since(rev))) })
	}
	encoded := u.encoded
	u.mu.Unlock()
	return encoded()
}
