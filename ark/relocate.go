package ark

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/platform/concurrent"
)

// errRelocate aborts the write of an unnamed file whose chains are unsuitable, so that it can restart on other chains.
var errRelocate = errors.New("the file's chains are not writable")

// writeTemp runs write. If that takes long, and other chains are more suitable, it returns errRelocate instead of
// waiting, provided that restart reports that the data can be written again.
func (c *Client) writeTemp(parent context.Context, f *client.File, restart func() bool, write func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(parent)
	defer cancel(nil)
	wait := min(relocateAfter, c.core.Timeout()/2)
	defer time.AfterFunc(wait, func() {
		for ctx.Err() == nil {
			if f.HasBetterChains() && restart() {
				cancel(errRelocate)
			}
			concurrent.Sleep(ctx, wait)
		}
	}).Stop()
	err := write(ctx)
	if err != nil && errors.Is(context.Cause(ctx), errRelocate) {
		return errRelocate
	}
	return err
}

// replay is a reader that can be rewound as long as it has read at most replayBytes.
type replay struct {
	r   io.Reader
	err error // the error that ended r
	at  int   // in kept

	mu      sync.Mutex // guards the fields below
	kept    []byte
	dropped bool
	pinned  bool // a restart is pending, so all data is retained
}

func (r *replay) Read(p []byte) (n int, err error) {
	if r.at < len(r.kept) {
		n = copy(p, r.kept[r.at:])
		r.at += n
		return n, nil
	}
	if r.err == nil {
		n, r.err = r.r.Read(p)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.dropped = r.dropped || !r.pinned && len(r.kept)+n > replayBytes; r.dropped {
		r.kept = nil
	} else {
		r.kept = append(r.kept, p[:n]...)
	}
	r.at = len(r.kept)
	return n, r.err
}

// pin reports whether rewind will work, and if so retains the data until then. Any goroutine may call it.
func (r *replay) pin() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pinned = !r.dropped
	return r.pinned
}

func (r *replay) rewind() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.at, r.pinned = 0, false
}
