package fusefs

import (
	"context"
	"slices"

	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/concurrent"
)

// stalls tracks slow reads and writes. The kernel keeps their pages locked, and a thread that invalidates those pages
// cannot be interrupted or killed.
type stalls struct{ table[stall] }

type stall struct {
	id     namespace.Inode
	opcode uint32
	done   <-chan struct{}
}

// await waits for the file's current stalls with the given opcodes.
func (s *stalls) await(ctx context.Context, id namespace.Inode, opcodes ...uint32) error {
	var pending []<-chan struct{}
	s.mu.RLock()
	for _, one := range s.all {
		if one.id == id && slices.Contains(opcodes, one.opcode) {
			pending = append(pending, one.done)
		}
	}
	s.mu.RUnlock()
	for _, done := range pending {
		if err := concurrent.Await(ctx, done); err != nil {
			return err
		}
	}
	return nil
}
