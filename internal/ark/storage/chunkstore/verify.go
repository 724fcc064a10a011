package chunkstore

import (
	"errors"
	"slices"
	"syscall"

	"gopherwood/internal/ark/common/sum"
	"gopherwood/internal/platform/buffer"
	"gopherwood/internal/platform/vfs"
)

// markTruncated marks chunks as corrupt if their block files are absent or too short, which a scrub would take long to
// find. It must run before anything is written. It reads all rows only if a file ends before a block of a saved one does.
func (d *Disk) markTruncated() {
	pages, n := slices.Values([][]row{d.table.activeRows()}), 0
	if d.filesAreShort() {
		pages = d.table.rowPages(allKeys)
	}
	for page := range pages {
		for _, r := range page {
			if r.Committed != nil && r.Committed.Place != 0 && d.markIfTruncated(r) {
				n++
			}
		}
	}
	if n > 0 {
		d.cfg.Logger.Error("files in blocks/ are missing or truncated; their chunks will be repaired from other replicas", "chunks", n)
	}
}

// filesAreShort reports whether a file lacks a part of a used block whose row is not active. Files end with a whole block,
// unless the disk was full.
func (d *Disk) filesAreShort() bool {
	active := make(map[place]bool)
	for _, r := range d.table.activeRows() {
		for _, i := range []*item{r.Committed, r.Pending} {
			if i != nil {
				active[i.Place] = true
			}
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for i := range d.blocks.class {
		c, used := &d.blocks.class[i], &d.table.rows.used.class[i]
		for file, perFile := 0, uint64(fileBytes/c.size); uint64(file)*perFile < c.next; file++ {
			first := uint64(file) * perFile
			end := min(first+perFile, c.next)
			if file < len(c.files) {
				first += uint64(c.files[file].size / c.size)
			}
			for n := first; n < end; n++ {
				if used.has(n) && !active[placeOf(i, n)] {
					return true
				}
			}
		}
	}
	return false
}

func (d *Disk) markIfTruncated(r row) bool {
	f, off, err := d.blocks.file(r.Committed.Place)
	if err != nil || r.Committed.Lost || f.size >= off+r.Committed.Length {
		return false
	}
	c := d.Committed(r.Target, r.Chunk)
	if c == nil {
		return false
	}
	defer c.Release()
	truncated := d.images.smallOf(c.item) == nil && c.item.inBlock() > 0 && f.size < off+c.item.inBlock()
	if truncated {
		c.mark()
	}
	return truncated
}

// inBlock is how far the item's block must have been written.
func (i *item) inBlock() int64 {
	_, end := i.unmerged().uncovered(0, roundUp(i.Length, sum.PageBytes))
	return min(end, i.Length)
}

// dropTorn drops pending versions whose data had not all been written when the power failed.
func (d *Disk) dropTorn() {
	for _, r := range d.table.activeRows() {
		if r.Pending == nil || r.Pending.Place == 0 || r.Pending.Lost {
			continue
		}
		if c := (&Chunk{d: d, key: r.key(), item: r.Pending}); !c.intact() {
			d.torn[r.Target] = true
			d.forget(drop, c.key)
		}
	}
}

// intact reads all data and compares them with their checksums. Unlike Read it does not fill the checksum cache,
// but it completes the checksum file.
func (c *Chunk) intact() bool {
	if c.item.Place == 0 || c.d.images.smallOf(c.item) != nil {
		return true
	}
	for range readAttempts {
		b := buffer.Get(int((c.item.Length + vfs.BlockSize - 1) / vfs.BlockSize * vfs.BlockSize))
		if c.readPages(b, 0) != nil {
			continue // the kernel may still use the buffer
		}
		pages, all := sum.Pages(0, b[:c.item.Length]), c.partsOf(0, int(c.item.Length))
		buffer.Put(b)
		if all.matches(c.item, pages) {
			c.d.sums.refresh(c.item, pages)
			return true
		}
	}
	return false
}

// Verify reads the whole chunk from the disk. If it is corrupt, Verify marks it so and returns false.
func (c *Chunk) Verify() bool {
	if c.item.Lost {
		return false
	}
	ok := c.intact()
	if !ok {
		c.reportCorrupt()
	}
	return ok
}

// ErrChanged reports that a chunk was not repaired because it has been written or removed meanwhile.
var ErrChanged = errors.New("the chunk has changed")

// Repair replaces the data of a corrupt chunk with those of the same version from elsewhere. The version stays, so the
// chain need not know.
func (c *Chunk) Repair(data []byte) error {
	d := c.d
	w := &write{d: d, key: c.key, item: &item{Record: c.item.Record}}
	w.useNewBlock(data, nil)
	defer (&Chunk{d: d, key: c.key, item: w.item}).Release()
	if c.item.Place != 0 && !slices.Equal(w.item.Sums, c.item.Sums) {
		return errors.New("the other replicas have different data under the same version")
	}
	if w.pages != nil {
		if err := d.blocks.write(w.item.Place, w.pages, 0); err != nil {
			if !errors.Is(err, syscall.ENOSPC) {
				d.life.fail(err)
			}
			return err
		}
	}
	e := d.table.hold(c.key)
	defer d.table.release(e)
	d.log.order.Lock()
	defer d.log.order.Unlock()
	d.mu.Lock()
	r, busy := e.live, d.writing[c.key] != nil
	d.mu.Unlock()
	if busy || r.Pending != nil || r.Committed == nil || r.Committed.Record.Version != c.Version() {
		return ErrChanged
	}
	if r.Committed.Lost { // otherwise another repair was faster
		d.log.insert(e, w.item)
	}
	return nil
}
