// Package idle bounds the pauses of a transfer instead of its duration, so that a slow link only makes it slow.
package idle

import (
	"context"
	"io"
	"time"
)

// Timer ends a context once no bytes have moved for its timeout.
type Timer struct {
	timeout time.Duration
	timer   *time.Timer
	cancel  context.CancelCauseFunc
}

// WithTimeout returns a context that ends, with the cause context.DeadlineExceeded, when the timer's readers and writers
// have been idle for timeout. The caller must call Stop.
func WithTimeout(parent context.Context, timeout time.Duration) (context.Context, *Timer) {
	ctx, cancel := context.WithCancelCause(parent)
	return ctx, &Timer{timeout, time.AfterFunc(timeout, func() { cancel(context.DeadlineExceeded) }), cancel}
}

// Stop ends the context.
func (t *Timer) Stop() {
	t.timer.Stop()
	t.cancel(nil)
}

// Write discards p and restarts the timer. It is for io.MultiWriter and io.TeeReader.
func (t *Timer) Write(p []byte) (int, error) {
	t.timer.Reset(t.timeout)
	return len(p), nil
}

// Body returns body, with each read restarting the timer.
func (t *Timer) Body(body io.ReadCloser) io.ReadCloser {
	return struct {
		io.Reader
		io.Closer
	}{io.TeeReader(body, t), body}
}
