package chunkstore

import (
	"cmp"
	"sync/atomic"

	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/concurrent"
)

// lifetime tells the parts of a disk that it has failed or is being closed.
type lifetime struct {
	closed chan struct{} // closed when writes are to give up
	failed atomic.Pointer[error]
	broken chan struct{} // closed when failed is set
}

func newLifetime() *lifetime {
	return &lifetime{closed: make(chan struct{}), broken: make(chan struct{})}
}

func (l *lifetime) fail(err error) {
	if l.failed.CompareAndSwap(nil, new(cmp.Or(err, replica.ErrClosed))) {
		close(l.broken)
	}
}

func (l *lifetime) isClosed() bool { return concurrent.IsClosed(l.closed) }
