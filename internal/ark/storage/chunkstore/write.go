package chunkstore

import (
	"errors"
	"sync/atomic"
	"syscall"
	"unsafe"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/sum"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/platform/buffer"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/vfs"
)

// write is a pending version of a chunk on its way to the disk. Its data and its record in the table are written in
// parallel. After a power loss one may exist without the other: see Disk.dropTorn.
type write struct {
	d      *Disk
	key    key
	entry  *entry // held until the end
	record chain.Record
	change chain.Change
	base   *item // the version that it builds on; nil: none
	item   *item
	pages  []byte // to be written to the item's block; nil: nothing
	from   int64  // at this offset
	pooled bool   // pages came from package buffer, and this write returns them
	small  []byte // all data of the item, if they are small enough for the log

	durableSteps atomic.Int32 // of two: the data and the record
	done         func()
	finished     chan struct{} // closed when the data are written, or the write is abandoned
}

// Persist makes a pending version of a chunk durable, beside the committed one and replacing any other pending one, and
// then calls done; see chain.Host. The caller must not modify the data until then, and never if they have up to
// smallBytes. If a later call for the chunk supersedes this one, done may never be called.
func (d *Disk) Persist(t topology.TargetID, id chain.ChunkID, r *chain.Record, c chain.Change, done func()) {
	w := &write{d: d, key: key{t, id}, record: *r, change: c, done: done, finished: make(chan struct{})}
	w.begin()
	if c.Remove || c.Lost || c.Whole && len(c.Data) <= smallBytes { // there is nothing to read
		if w.plan(); !w.logItem() || w.pages == nil {
			w.end() // nor to write: a goroutine switch would dominate the cost
			return
		}
		d.pool.Do(w.writeBlock)
		return
	}
	d.pool.Do(func() {
		if w.plan(); w.logItem() && w.pages != nil {
			w.writeBlock()
			return
		}
		w.end()
	})
}

// begin registers the write, which supersedes earlier writes of the chunk.
func (w *write) begin() {
	d, c := w.d, &w.change
	w.entry = d.table.hold(w.key)
	d.log.order.Lock()
	defer d.log.order.Unlock()
	d.mu.Lock()
	defer d.mu.Unlock()
	if now := w.entry.live.Committed; now != nil && !now.Record.Removed && !c.Whole && !c.Remove {
		w.base = now
		d.images.use(now, 1)
	}
	d.writing[w.key] = w
	d.tasks.Add(1)
}

// end releases what the write has used.
func (w *write) end() {
	d := w.d
	d.mu.Lock()
	d.images.use(w.base, -1)
	d.images.use(w.item, -1) // the write's own reference
	if d.writing[w.key] == w {
		delete(d.writing, w.key)
	}
	d.table.unlock(w.entry)
	close(w.finished)
	d.tasks.Done()
}

// writeBlock writes the data to their block. On a full disk it retries.
func (w *write) writeBlock() {
	defer w.end()
	d := w.d
	err := d.blocks.write(w.item.Place, w.pages, w.from)
	for errors.Is(err, syscall.ENOSPC) {
		d.blocks.reclaimNow()
		if !concurrent.Sleep(d.life.ctx, fullPause) || !w.isLatest() {
			return
		}
		err = d.blocks.write(w.item.Place, w.pages, w.from)
	}
	if err != nil {
		d.life.fail(err)
		return
	}
	if w.pooled {
		buffer.Put(w.pages)
	}
	w.stepDone()
}

// logItem logs the item as the chunk's pending version. It returns false if the write has been superseded.
func (w *write) logItem() bool {
	d := w.d
	d.log.order.Lock()
	defer d.log.order.Unlock()
	wanted := w.isLatest()
	if wanted {
		c := d.table.keepChange(w.entry, w.item)
		if w.tryInline() {
			c.Small = w.small
		}
		if w.pages == nil {
			w.durableSteps.Add(1) // there are no data to be written
		}
		d.log.add(c, w.stepDone)
	}
	return wanted
}

// isLatest reports whether the write has not been superseded.
func (w *write) isLatest() bool {
	w.d.mu.Lock()
	defer w.d.mu.Unlock()
	return w.d.writing[w.key] == w
}

// tryInline puts the data into the log if they are small enough, so that the write waits for a single sync, and reports
// whether it did. They are flushed to their block later.
func (w *write) tryInline() bool {
	d := w.d
	if len(w.small) == 0 {
		return false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.images.small.bytes > maxUnflushedBytes && !w.change.Truncate { // a truncation replaces at least as many bytes
		return false
	}
	d.images.small.take(w.item, w.small)
	if w.pooled {
		buffer.Put(w.pages)
	}
	w.pages = nil
	return true
}

// stepDone is called when the data are durable, and when the record is. The second call completes the write.
func (w *write) stepDone() {
	if w.durableSteps.Add(1) == 2 {
		w.d.callbacks.add(w.done)
	}
}

// plan builds the item, and decides which pages to write where.
func (w *write) plan() {
	c, i := &w.change, &item{Record: w.record}
	w.item = i
	var have int64
	if w.base != nil {
		have = w.base.Length
	}
	end := c.Last().Offset + int64(c.Last().Length)
	contiguous := len(c.Pieces) == 0
	switch {
	case c.Remove:
	case c.Lost:
		i.Lost = true
	case c.Whole:
		w.replace()
	case c.Truncate:
		w.truncate(c.Offset)
	case w.base != nil && w.base.Lost:
		i.Lost, i.Length = true, have
	case contiguous && c.Offset == 0 && end >= have:
		w.replace()
	case contiguous && len(c.Data) > 0 && c.Offset >= have && w.tryExtend(end):
		if w.planAppend() != nil {
			w.markLost()
		}
	case len(c.Data) > 0 && w.patch(max(have, end)):
	default:
		w.rewrite(have, max(have, end))
	}
}

// replace makes the change's data the whole contents of the chunk.
func (w *write) replace() {
	if len(w.change.Data) <= smallBytes {
		w.small = w.change.Data
	}
	w.useNewBlock(w.change.Data, w.change.Sums)
}

// rewrite copies the base, with the change, to a free block.
func (w *write) rewrite(have, length int64) {
	all := buffer.Get(int(length))
	if w.base != nil {
		data, err := (&Chunk{d: w.d, key: w.key, item: w.base}).Read(0, int(have))
		if err != nil { // it is lost
			buffer.Put(all)
			w.item.Lost, w.item.Length = true, have
			return
		}
		copy(all, data.Bytes)
		buffer.Put(data.Bytes)
	}
	clear(all[have:])
	for _, e := range w.extents() {
		copy(all[e.offset:], e.data)
	}
	w.useNewBlock(all, nil)
	w.pooled = true // the same memory
}

// markLost handles an append whose first page can't be read: the chunk is marked as corrupt, and the disk stays in
// service.
func (w *write) markLost() {
	(&Chunk{d: w.d, key: w.key, item: w.base}).reportCorrupt()
	w.d.mu.Lock()
	defer w.d.mu.Unlock()
	w.d.images.use(w.item, -1)
	w.pages, w.item = nil, &item{Record: w.record, Lost: true, Length: w.base.Length}
}

// useNewBlock allocates a block for the whole contents of the chunk.
func (w *write) useNewBlock(data []byte, pages []uint32) {
	if len(data) == 0 {
		return
	}
	if pages == nil {
		pages = sum.Pages(0, data)
	}
	i := w.item
	i.Length, i.Sums = int64(len(data)), sum.Parts(0, len(data), pages)
	i.Place, i.image = w.d.blocks.allocate(i.Length), &image{length: i.Length, uses: 1}
	w.d.mu.Lock()
	w.d.images.blockAt(i.Place).add(i.image)
	w.d.mu.Unlock()
	w.d.notePages(i, 0, pages)
	w.pages, w.pooled = wholePages(data)
}

// wholePages returns data padded with zeros to whole pages, and aligned for direct I/O. It uses the same memory if it
// can; pooled reports that it took a buffer instead.
func wholePages(data []byte) (pages []byte, pooled bool) {
	n := (len(data) + vfs.BlockSize - 1) / vfs.BlockSize * vfs.BlockSize
	if cap(data) >= n && uintptr(unsafe.Pointer(unsafe.SliceData(data)))%vfs.BlockSize == 0 {
		clear(data[len(data):n])
		return data[:n], false
	}
	pages = buffer.Get(n)
	clear(pages[copy(pages, data):])
	return pages, true
}

// tryExtend gives the item the base's block, extended to end, and reports whether it could. No other version may use
// the block beyond the base's end, and the page in which the append begins must have no patch.
func (w *write) tryExtend(end int64) bool {
	d, i := w.d, w.item
	d.mu.Lock()
	defer d.mu.Unlock()
	base := w.base
	if base == nil || base.image == nil || base.image.block.end != base.Length || base.image.block.awaitsSmall() ||
		base.unmerged().of(base.Length/sum.PageBytes) != nil {
		return false
	}
	if i.image = d.images.deriveLocked(base.image, end, nil); i.image == nil {
		return false
	}
	i.Place, i.Length = base.Place, end
	return true
}

// planAppend prepares the pages and checksums of an append. The base's last partial page is rewritten, with its bytes
// unchanged.
func (w *write) planAppend() error {
	c, i, have := &w.change, w.item, w.base.Length
	pages := c.Sums
	w.from = have / vfs.BlockSize * vfs.BlockSize
	if w.from == c.Offset {
		w.pages, w.pooled = wholePages(c.Data)
	} else {
		w.pages, w.pooled = buffer.Get(int((i.Length-w.from+vfs.BlockSize-1)/vfs.BlockSize*vfs.BlockSize)), true
		if w.from < have {
			if err := w.d.blocks.read(i.Place, w.pages[:vfs.BlockSize], w.from); err != nil {
				return err
			}
		}
		clear(w.pages[have-w.from:])
		copy(w.pages[c.Offset-w.from:], c.Data)
		if have < c.Offset {
			pages = nil
		}
	}
	if pages == nil {
		pages = sum.Pages(have, w.pages[have-w.from:i.Length-w.from])
	}
	sums := sum.Parts(have, int(i.Length-have), pages)
	i.Sums = append(make([]uint32, 0, len(w.base.Sums)+len(sums)), w.base.Sums...)
	if in := have % sum.PartBytes; in != 0 {
		last := len(i.Sums) - 1
		i.Sums[last] = sum.Join(i.Sums[last], sums[0], int(min(sum.PartBytes-in, i.Length-have)))
		sums = sums[1:]
	}
	i.Sums = append(i.Sums, sums...)
	if from := roundUp(have, sum.PartBytes); from < i.Length {
		w.d.notePages(i, from/sum.PartBytes, pages[from/sum.PageBytes-have/sum.PageBytes:])
	}
	return nil
}
