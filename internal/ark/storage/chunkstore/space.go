package chunkstore

import (
	"slices"

	"gopherwood/internal/platform/concurrent"
)

// recoverBlocks tells the allocator which blocks are in use, after the log has been replayed; see blocks.claim.
func (d *Disk) recoverBlocks() (slack [classes]bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, e := range d.table.opening {
		d.table.releaseLocked(e)
	}
	d.table.opening, d.table.running, d.images.blocks = nil, true, d.blocks
	return d.blocks.claim(&d.table.rows.used, d.table.durable.Needed)
}

// findSlack has the slack of all blocks of some classes punched. It reads all rows, no faster than that happens.
func (d *Disk) findSlack(in [classes]bool) {
	if !slices.Contains(in[:], true) {
		return
	}
	for page := range d.table.rowPages(allKeys) {
		for _, r := range page {
			if i := r.Committed; i != nil && i.Place != 0 && in[i.Place.class()] && hasSlack(i.Place, i.Length) {
				d.noteSlack(r.key())
			}
		}
		for d.blocks.slackBlocks() >= maxSlack && !d.life.isClosed() {
			concurrent.Sleep(d.life.ctx, reclaimEvery)
		}
	}
}

func (d *Disk) noteSlack(k key) {
	e := d.table.lock(k)
	defer d.table.unlock(e)
	if i := e.live.Committed; i != nil && i.image != nil {
		d.blocks.shorten(i.Place, i.image.block.end)
	}
}

// Reclaim lets the disk return unused space to the file system from now on. It does not block, and may be called again.
//
// Until then no block is punched or truncated: if the table was lost or is old, blocks that it does not list may hold
// the only replica of some data.
func (d *Disk) Reclaim() { d.blocks.reclaim() }

// ReleaseNow has the freed blocks returned to the file system without waiting for their reuse. It does not block.
func (d *Disk) ReleaseNow() { d.blocks.reclaimNow() }

// Free returns how many bytes can be written, to blocks of any size or to the table's log. Freed blocks count once the
// file system has their space back, a few seconds later. If it cannot punch holes they count all the same, although
// only chunks of their size fit: a full disk would otherwise stay full.
func (d *Disk) Free() (uint64, error) {
	n, err := d.cfg.FS.Free(d.cfg.Dir)
	return n + d.blocks.strandedBytes(), err
}

// Releasing returns the size of the freed blocks whose space is about to be returned to the file system.
func (d *Disk) Releasing() uint64 { return d.blocks.releasingBytes() }
