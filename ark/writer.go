package ark

import (
	"errors"
	"io"
	"io/fs"
	"sync"

	"gopherwood/internal/ark/buffer"
	"gopherwood/internal/ark/chain"
)

// writer gathers what Write is given, and sends it by chunks.
type writer struct {
	f    *File
	buf  []byte // of one chunk, from off on
	off  int64  // in the file
	sent int64  // nothing behind this is on its way
	free chan struct{}
	turn sync.Mutex // of those who flush: ReadAt and WriteAt may do it at the same time

	mu  sync.Mutex // what follows
	wg  sync.WaitGroup
	err error // that a Write or Sync has still to return
}

func (w *writer) write(p []byte, at int64) (n int, err error) {
	for len(p) > 0 {
		room, err := w.room(at)
		if err != nil {
			return n, err
		}
		k := copy(room, p)
		p, n, at = p[k:], n+k, at+int64(k)
		w.took(k)
	}
	return n, nil
}

// readFrom writes all that a reader has.
func (w *writer) readFrom(r io.Reader, at int64) (n int64, err error) {
	for {
		room, err := w.room(at)
		if err != nil {
			return n, err
		}
		k, err := r.Read(room)
		n, at = n+int64(k), at+int64(k)
		w.took(k)
		if errors.Is(err, io.EOF) {
			return n, nil
		}
		if err != nil {
			return n, err
		}
	}
}

// room is where the next data go, up to the end of a chunk.
func (w *writer) room(at int64) ([]byte, error) {
	if at >= w.f.longest() {
		return nil, fs.ErrInvalid
	}
	if w.free == nil {
		w.free = make(chan struct{}, writing)
	}
	if len(w.buf) > 0 && w.off+int64(len(w.buf)) != at {
		w.send()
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

// took notes that so many bytes are there. A whole chunk is sent.
func (w *writer) took(n int) {
	if n == 0 {
		return
	}
	w.buf = w.buf[:len(w.buf)+n]
	at := w.off + int64(len(w.buf))
	w.f.reaches(at)
	if at%w.f.core.ChunkBytes() == 0 {
		w.send()
	}
}

// send has what has gathered written. Two parts of one chunk go one after the other, and what is written again goes
// after what was there.
func (w *writer) send() {
	size := w.f.core.ChunkBytes()
	data, off := w.buf, w.off
	if len(data) == 0 {
		return
	}
	w.buf = nil
	if off%size != 0 || off < w.sent {
		w.wg.Wait()
	}
	w.sent = max(w.sent, off+int64(len(data)))
	w.free <- struct{}{}
	w.wg.Go(func() {
		defer func() { <-w.free }()
		err := w.f.core.Write(w.f.ctx, uint32(off/size), chain.Change{Whole: int64(len(data)) == size, Offset: off % size, Data: data})
		w.mu.Lock()
		defer w.mu.Unlock()
		if err != nil {
			if w.err == nil {
				w.err = err
			}
			return // somebody may still send the data
		}
		buffer.Put(data)
	})
}

func (w *writer) failed() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err
}

// busy says whether there is something that is not written yet.
func (w *writer) busy() bool { return w.free != nil }

// flush waits until everything is written.
func (w *writer) flush() error {
	w.turn.Lock()
	defer w.turn.Unlock()
	w.send()
	w.wg.Wait()
	return w.failed()
}
