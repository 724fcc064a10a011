package transfer

import (
	"context"
	"io"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/platform/concurrent"
)

// Cat writes a file to w. It returns when ctx ends, even if a call of w.Write is blocked.
//
// System calls on pipes and terminals cannot be canceled, so a goroutine may stay until its call returns.
func Cat(ctx context.Context, client *ark.Client, name string, w io.Writer) error {
	return concurrent.Call(ctx, func() error {
		name, err := resolveFile(ctx, client, name)
		if err == nil {
			_, err = client.Get(ctx, name, w)
		}
		return err
	})
}

// readStream returns the data of a pipe or a device. Reads fail once ctx has ended or stop was called, even if opening
// or reading the stream is blocked. As with Cat, a goroutine then stays until that call returns.
func readStream(ctx context.Context, open func() (io.ReadCloser, error)) (_ io.Reader, stop func()) {
	r, w := io.Pipe()
	ctx, stop = context.WithCancel(ctx)
	context.AfterFunc(ctx, func() { w.CloseWithError(context.Cause(ctx)) })
	go func() {
		in, err := open()
		if err == nil {
			defer in.Close()
			_, err = io.CopyBuffer(w, struct{ io.Reader }{in}, make([]byte, streamBytes)) // WriteTo would ignore the buffer
		}
		if err == nil {
			err = settle(ctx)
		}
		w.CloseWithError(err)
	}()
	return r, stop
}

// settle waits for an interrupt that may be on its way. Ctrl-C also kills the process that feeds a pipe, and the end of
// the input can arrive before this process has handled its own signal. One long pause would not do: it can pass
// entirely while the process is not scheduled.
func settle(ctx context.Context) error {
	for range settleSteps {
		time.Sleep(settleStep)
	}
	return context.Cause(ctx)
}

// meter is a writer that counts bytes as progress, and fails once ctx has ended.
type meter struct {
	ctx      context.Context
	progress *Progress
}

// Write implements io.Writer.
func (m meter) Write(p []byte) (int, error) {
	m.progress.Bytes.Add(int64(len(p)))
	return len(p), m.ctx.Err()
}
