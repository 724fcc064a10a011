package ark

import (
	"errors"
	"io"
	"io/fs"
	"slices"
	"sync"
	"time"

	"gopherwood/internal/ark/buffer"
	"gopherwood/internal/ark/chain"
)

// writer buffers the data of Write, and sends it chunk by chunk.
type writer struct {
	f          *File
	buf        []byte     // data of one chunk, starting at off
	off        int64      // in the file
	sent       int64      // no data beyond this offset is in flight
	unflushed  int64      // bytes that were sent since the last flush
	flight     *flight    // nil before the first write
	discarding bool       // flush has found a failure
	flushMu    sync.Mutex // serializes flush, which ReadAt and WriteAt may call concurrently

	mu   sync.Mutex // guards the fields below
	wg   sync.WaitGroup
	err  error // not yet returned by Write or Sync
	lost int64 // if err is set: the offset of the first byte that was not written
}

func (w *writer) write(p []byte, at int64) (n int, err error) {
	if err := w.f.core.Admit(w.f.ctx, at+int64(len(p)), w.f.sync); err != nil {
		return 0, err
	}
	for len(p) > 0 {
		room, err := w.room(at)
		if err != nil {
			return n, err
		}
		k := copy(room, p)
		p, n, at = p[k:], n+k, at+int64(k)
		w.advance(k)
	}
	return n, nil
}

// readFrom writes the data from r until EOF.
func (w *writer) readFrom(r io.Reader, at int64) (n int64, err error) {
	for {
		room, err := w.room(at)
		if err != nil {
			return n, err
		}
		k, err := r.Read(room)
		if w.f.core.Allows(at + int64(k)) {
			w.advance(k)
		} else if _, err := w.write(slices.Clone(room[:k]), at); err != nil { // it may send the buffer
			return n, err
		}
		n, at = n+int64(k), at+int64(k)
		if errors.Is(err, io.EOF) {
			return n, nil
		}
		if err != nil {
			return n, err
		}
	}
}

// room returns the free buffer space for data at an offset, up to the end of the chunk.
func (w *writer) room(at int64) ([]byte, error) {
	if at >= w.f.maxLength() {
		return nil, fs.ErrInvalid
	}
	if w.flight == nil {
		w.flight = newFlight(w.f)
	}
	if len(w.buf) > 0 && w.off+int64(len(w.buf)) != at {
		w.sendAsync()
	}
	size := w.f.core.ChunkBytes()
	if len(w.buf) == 0 {
		w.off = at
		if w.buf == nil {
			w.buf = buffer.Get(int(size))
		}
		w.buf = w.buf[:0]
	}
	return w.buf[len(w.buf):int(size-w.off%size)], w.failed()
}

// advance adds the next n bytes of room to the buffer, and sends the chunk if it is complete.
func (w *writer) advance(n int) {
	if n == 0 {
		return
	}
	w.buf = w.buf[:len(w.buf)+n]
	at := w.off + int64(len(w.buf))
	w.f.extendLength(at)
	if at%w.f.core.ChunkBytes() == 0 {
		w.sendAsync()
	}
}

// sendAsync sends the buffer while the caller keeps writing. It periodically reports the length, which a crash would
// lose.
func (w *writer) sendAsync() {
	f := w.f
	if err := f.core.Buffered().Begin(f.ctx); err != nil {
		w.fail(err, w.off)
	}
	if w.send(); w.unflushed >= reportBytes && !f.core.IsTemp() && w.flush() == nil {
		_ = f.core.Sync(f.ctx, nil) // the next Sync retries, and returns any error
	}
}

// fail records that the data from an offset on is lost.
func (w *writer) fail(err error, from int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.err == nil {
		w.err, w.lost = err, from
	}
	w.lost = min(w.lost, from)
}

// send starts writing the buffer. It waits for writes in flight if the buffer continues a chunk or overwrites earlier
// data, so that those writes stay in order.
func (w *writer) send() {
	size := w.f.core.ChunkBytes()
	data, off := w.buf, w.off
	if len(data) == 0 {
		return
	}
	w.buf = nil
	if err := w.failed(); err != nil {
		w.fail(err, off)
		return
	}
	if off%size != 0 || off < w.sent {
		w.wg.Wait()
	}
	w.sent, w.unflushed = max(w.sent, off+int64(len(data))), w.unflushed+int64(len(data))
	w.flight.begin()
	w.wg.Go(func() {
		defer w.flight.end(int64(len(data)))
		err := w.f.core.Buffered().Write(w.f.ctx, uint32(off/size), chain.Change{Whole: int64(len(data)) == size, Offset: off % size, Data: data})
		if err != nil {
			w.fail(err, off)
			return // the buffer may still be in use by a send
		}
		buffer.Put(data)
	})
}

func (w *writer) failed() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err
}

// busy reports whether there may be buffered or in-flight data.
func (w *writer) busy() bool { return w.flight != nil }

// flush waits until everything is written.
func (w *writer) flush() error {
	w.flushMu.Lock()
	defer w.flushMu.Unlock()
	w.send()
	w.wg.Wait()
	err := w.failed()
	if err == nil {
		w.f.core.Buffered().Complete(w.sent)
		w.sent, w.unflushed = 0, 0
	} else if !w.f.core.IsTemp() {
		w.discard(err)
	}
	return err
}

// discard truncates the file before the first lost byte. After a timeout, it does so in the background.
func (w *writer) discard(cause error) {
	if w.discarding {
		return
	}
	w.discarding = true
	done := make(chan struct{})
	go func(lost int64) {
		defer close(done)
		_ = w.f.core.Buffered().Discard(lost) // on failure the file is closed, which has the same effect
	}(w.lost)
	if !errors.Is(cause, ErrUnknown) {
		select {
		case <-done:
		case <-time.After(w.f.c.core.Timeout()):
		}
	}
}
