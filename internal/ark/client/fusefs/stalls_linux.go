package fusefs

import (
	"context"
	"slices"
	"sync"

	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/concurrent"
)

// stalls tracks slow reads and writes. The kernel keeps their pages locked, and a thread that invalidates those pages
// cannot be interrupted or killed.
type stalls struct {
	mu  sync.Mutex
	all map[*stall]struct{}
}

type stall struct {
	id     namespace.Inode
	opcode uint32
	done   <-chan struct{}
}

func (s *stalls) len() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.all)
}

// add registers a stall, and returns a function that removes it.
func (s *stalls) add(one *stall) func() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.all == nil {
		s.all = make(map[*stall]struct{})
	}
	s.all[one] = struct{}{}
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.all, one)
	}
}

// await waits for the file's current stalls with the given opcodes.
func (s *stalls) await(ctx context.Context, id namespace.Inode, opcodes ...uint32) error {
	var pending []<-chan struct{}
	s.mu.Lock()
	for one := range s.all {
		if one.id == id && slices.Contains(opcodes, one.opcode) {
			pending = append(pending, one.done)
		}
	}
	s.mu.Unlock()
	for _, done := range pending {
		if err := concurrent.Await(ctx, done); err != nil {
			return err
		}
	}
	return nil
}
