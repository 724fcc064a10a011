package chunkstore

import "context"

// lifetime tells the parts of a disk that it has failed or is being closed.
type lifetime struct {
	ctx    context.Context // ends when writes are to give up
	close  context.CancelFunc
	broken context.Context // ends with the failure as its cause
	fail   context.CancelCauseFunc
}

func newLifetime() *lifetime {
	ctx, cancel := context.WithCancel(context.Background())
	broken, fail := context.WithCancelCause(context.Background())
	return &lifetime{ctx, cancel, broken, fail}
}

func (l *lifetime) isClosed() bool { return l.ctx.Err() != nil }
