package filecache

import (
	"context"
	"errors"
	"math"
	"time"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/buffer"
	"gopherwood/internal/platform/concurrent"
)

// writeBack is the dirty data of a file. The batches of one chunk are sent in order, those of different chunks
// concurrently. It is guarded by file.mu.
type writeBack struct {
	f       *file
	chunks  map[uint32]*batch    // the latest of each
	slots   concurrent.Semaphore // one for each batch that is on the wire
	bytes   int64                // of all batches
	sending int64                // bytes of the batches that are queued or in flight
	end     int64                // highest file offset written since the file was last clean
	next    int64                // where the last write ended
	window  client.StreamWindow
}

// admit waits until the file and the cache have room for more.
func (w *writeBack) admit(ctx context.Context) error {
	c := w.f.c
	for {
		if !w.atLimit() && (c.pooled || c.dirty.Load() < c.cfg.Dirty) {
			return nil
		}
		written := c.written.After()
		full := !c.pooled && c.dirty.Load() >= c.cfg.Dirty
		if full && 2*c.sending.Load() < c.dirty.Load() {
			for _, h := range c.openHandles() {
				h.f.startWriteBack()
			}
		}
		if !full && !w.atLimit() {
			return nil
		}
		began := time.Now()
		if err := concurrent.Await(ctx, written); err != nil {
			return err
		}
		w.f.mu.Lock()
		w.window.Waited(time.Since(began))
		w.f.mu.Unlock()
	}
}

// atLimit reports whether the file has reached its limit of dirty data. If so, it ensures that most of it is being
// sent.
func (w *writeBack) atLimit() bool {
	w.f.mu.Lock()
	defer w.f.mu.Unlock()
	c := w.f.c
	crowded := w.bytes >= dirtyWindows*w.window.Size(w.limit()) ||
		c.pooled && w.bytes >= ownDirty && c.dirty.Load() >= c.cfg.Dirty
	if crowded && 2*w.sending < w.bytes {
		w.sendAllLocked()
	}
	return crowded
}

// limit returns the largest window, which leaves a quarter of the budget to other files.
func (w *writeBack) limit() int64 { return w.f.c.cfg.Dirty * 3 / 4 / dirtyWindows }

// startWriteBack starts writing back all the file's dirty data.
func (f *file) startWriteBack() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.dirty.sendAllLocked(); len(f.tail) > 0 && !f.syncing.Swap(true) {
		go func() {
			defer f.syncing.Store(false)
			_ = f.placeTail(f.c.ctx) // it fails only when the client is closed
		}()
	}
}

// putLocked copies p into the batches of its chunks. It starts to send a batch when a sequential write reaches the end
// of the chunk, or the batch has the whole chunk or chain.MaxPieces segments.
func (w *writeBack) putLocked(p []byte, off int64) {
	c, size := w.f.c, w.f.core.ChunkBytes()
	for len(p) > 0 {
		index, in := uint32(off/size), off%size
		n := min(int64(len(p)), size-in)
		b := w.chunks[index]
		if b == nil || b.done != nil {
			b = &batch{before: b}
			w.addLocked(index, b)
		}
		reserve, had := 0, b.bytes
		if in == 0 && off == w.next && off > 0 && c.dirty.Load()+size < c.cfg.Dirty { // a stream will fill the chunk
			reserve = int(size)
		}
		b.put(p[:n], in, reserve)
		w.bytes += b.bytes - had
		c.dirty.Add(b.bytes - had)
		streamed := in+n == size && (off == w.next || len(b.segments) == 1 && int64(len(b.segments[0].data)) == size)
		if streamed || len(b.segments) == chain.MaxPieces {
			w.sendLocked(index, b)
		}
		p, off = p[n:], off+n
		w.next, w.end = off, max(w.end, off)
	}
}

// adoptLocked makes p the buffer of a new batch, so that putLocked has nothing to copy. It returns false unless p
// starts a chunk without dirty data.
func (w *writeBack) adoptLocked(p []byte, off int64) bool {
	index := uint32(off / w.f.core.ChunkBytes())
	if off%w.f.core.ChunkBytes() != 0 || w.chunks[index] != nil {
		return false
	}
	w.addLocked(index, &batch{segments: []segment{{data: p}}, bytes: int64(cap(p))})
	return true
}

// addLocked makes a batch the latest of its chunk.
func (w *writeBack) addLocked(index uint32, b *batch) {
	if w.chunks == nil {
		w.chunks, w.slots = make(map[uint32]*batch), make(concurrent.Semaphore, sendsAtOnce)
	}
	w.chunks[index] = b
	w.bytes += b.bytes
	w.f.c.dirty.Add(b.bytes)
}

func (w *writeBack) sendAllLocked() {
	for index, b := range w.chunks {
		w.sendLocked(index, b)
	}
}

// sendLocked starts to send a batch, unless that has been done.
func (w *writeBack) sendLocked(index uint32, b *batch) {
	if b.done != nil {
		return
	}
	b.done = make(chan struct{})
	w.sending += b.bytes
	w.f.c.sending.Add(b.bytes)
	go w.send(index, b, b.before)
}

// send writes a batch to its chain, after the chunk's previous batch. It runs on its own goroutine, so it records an
// error in the file, for the handles to return.
func (w *writeBack) send(index uint32, b, before *batch) {
	f, c := w.f, w.f.c
	if before != nil {
		<-before.done
	}
	w.slots.Lock()
	f.mu.Lock()
	b.before = nil
	dropped := b.dropped
	b.sent = !dropped
	small := !c.pooled && index == 0 && w.end <= namespace.MaxInline
	f.mu.Unlock()
	var err error
	if !dropped {
		change := b.change(f.core.ChunkBytes())
		if small {
			b.reported, err = f.core.Buffered().WriteInline(f.ctx, change, b.set, 0)
		}
		if !b.reported && err == nil {
			err = f.core.Buffered().Write(f.ctx, index, change)
		}
		if full := errors.Is(err, client.ErrNoSpace); full || (err == nil && !b.reported) { // inline data need no disk
			c.full.Store(full)
		}
		if err == nil && len(change.Pieces) > 0 {
			buffer.Put(change.Data)
		}
	}
	w.slots.Unlock()
	f.mu.Lock()
	defer f.mu.Unlock()
	start := w.startOf(index, b)
	if err == nil { // otherwise a send may still use the buffers
		b.free()
	}
	if b.segments = nil; w.chunks[index] == b {
		delete(w.chunks, index)
	}
	w.bytes, w.sending = w.bytes-b.bytes, w.sending-b.bytes
	c.dirty.Add(-b.bytes)
	c.sending.Add(-b.bytes)
	if err != nil {
		f.failLocked(err, start)
	}
	w.window.Advance(time.Now(), b.bytes/dirtyWindows, w.limit())
	if w.bytes == 0 {
		w.end = 0
	}
	close(b.done)
	c.written.Signal()
}

// attach adds set to the file's dirty data, if they are a single batch that has not been sent, and returns that. Otherwise it
// returns nil.
func (w *writeBack) attach(set *namespace.Update) *batch {
	w.f.mu.Lock()
	defer w.f.mu.Unlock()
	b := w.chunks[0]
	if len(w.chunks) != 1 || b == nil || b.done != nil {
		return nil
	}
	b.set = set
	w.sendLocked(0, b)
	return b
}

// startOf is the offset in the file of a batch's first byte.
func (w *writeBack) startOf(index uint32, b *batch) int64 {
	return int64(index)*w.f.core.ChunkBytes() + b.segments[0].off
}

// discardLocked drops all batches that have not been sent, and returns their lowest offset.
func (w *writeBack) discardLocked() int64 {
	from := int64(math.MaxInt64)
	for index, b := range w.chunks {
		for one := b; one != nil; one = one.before {
			if !one.sent && len(one.segments) > 0 {
				one.dropped, from = true, min(from, w.startOf(index, one))
			}
		}
		w.sendLocked(index, b)
	}
	return from
}

// flush waits until the data in a range of the file has been written back or dropped. A negative to means no upper
// bound.
func (w *writeBack) flush(ctx context.Context, from, to int64) error {
	for _, done := range w.start(from, to) {
		if err := concurrent.Await(ctx, done); err != nil {
			return err
		}
	}
	return nil
}

// start starts to send the batches that flush waits for, and returns their done channels.
func (w *writeBack) start(from, to int64) (pending []chan struct{}) {
	w.f.mu.Lock()
	defer w.f.mu.Unlock()
	if to < 0 {
		for index, b := range w.chunks {
			w.sendLocked(index, b)
			pending = append(pending, b.done)
		}
		return pending
	}
	size := w.f.core.ChunkBytes()
	for start := from / size * size; start < to && len(w.chunks) > 0; start += size {
		index := uint32(start / size)
		for b := w.chunks[index]; b != nil; b = b.before {
			if b.touches(from-start, to-start) {
				w.sendLocked(index, b)
				pending = append(pending, b.done)
				break
			}
		}
	}
	return pending
}
