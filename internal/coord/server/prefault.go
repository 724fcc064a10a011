package server

import (
	"io"
	"sync"

	"gopherwood/internal/coord/state/tree"
)

// prefaultingReader is a snapshot's stream. It has the kernel map the memory that the tree is about to fill, on a
// goroutine of its own.
type prefaultingReader struct {
	io.Reader
	mapping sync.WaitGroup
}

// Prefault implements tree.Prefaulter. It first waits for the previous pieces, which the tree needs next.
func (r *prefaultingReader) Prefault(pieces [][]byte) {
	r.mapping.Wait()
	r.mapping.Go(func() { populate(pieces) })
}

// loadTree replaces the tree by a snapshot. The caller holds the tree's lock.
func (s *Server) loadTree(r io.Reader) error {
	if s.Runtime != nil { // a simulation has no goroutines but its own
		return s.Tree.Restore(r)
	}
	p := &prefaultingReader{Reader: r}
	defer p.mapping.Wait()
	return s.Tree.Restore(p)
}

var _ tree.Prefaulter = (*prefaultingReader)(nil)
