package chunkstore

// settle finds out which blocks are in use, when the log has been read.
func (d *Disk) settle() {
	d.mu.Lock()
	defer d.mu.Unlock()
	used := make(map[place]*block)
	d.durable.rows.Scan(func(r row) bool {
		for _, i := range []*item{r.InEffect, r.New} {
			if i == nil || i.Place == 0 {
				continue
			}
			b := used[i.Place]
			if b == nil {
				b = &block{place: i.Place}
				used[i.Place] = b
			}
			i.block = b
			b.uses += 2 // by both tables
			b.end = max(b.end, i.Length)
		}
		return true
	})
	for i := range d.small.data {
		if i.block == nil || i.block.end > i.Length { // it has been replaced, or others went behind it when it had landed
			d.small.forget(i)
		}
	}
	d.blocks.claim(used)
	d.live = d.durable.clone()
	d.running = true
}

// Reclaim lets the disk return unused space to the file system from now on. It does not block, and may be called again.
//
// Until then no block is punched or truncated: if the table was lost or is old, blocks that it does not list may hold
// the only replica of some data.
func (d *Disk) Reclaim() { d.blocks.reclaim() }

// Free is how many bytes can be written, to blocks of any size or to the table's log. Freed blocks count once the file
// system has their space back, a few seconds later. If it cannot punch holes they count all the same, although only
// chunks of their size fit: a full disk would otherwise stay full.
func (d *Disk) Free() (uint64, error) {
	n, err := d.fs.Free(d.cfg.Dir)
	return n + d.blocks.strandedBytes(), err
}
