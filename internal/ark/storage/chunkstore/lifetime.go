package chunkstore

import (
	"cmp"
	"context"
	"sync/atomic"

	"gopherwood/internal/engine/replica"
)

// lifetime tells the parts of a disk that it has failed or is being closed.
type lifetime struct {
	ctx    context.Context // ends when writes are to give up
	close  context.CancelFunc
	failed atomic.Pointer[error]
	broken chan struct{} // closed when failed is set
}

func newLifetime() *lifetime {
	ctx, cancel := context.WithCancel(context.Background())
	return &lifetime{ctx: ctx, close: cancel, broken: make(chan struct{})}
}

func (l *lifetime) fail(err error) {
	if l.failed.CompareAndSwap(nil, new(cmp.Or(err, replica.ErrClosed))) {
		close(l.broken)
	}
}

func (l *lifetime) isClosed() bool { return l.ctx.Err() != nil }
