package store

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
	places := make([]place, 0, len(used))
	for p := range used {
		places = append(places, p)
	}
	d.blocks.claim(places)
	d.live = d.durable.clone()
	d.running = true
}

// Free is how many bytes of data there is room for.
func (d *Disk) Free() (uint64, error) {
	n, err := d.fs.Free(d.cfg.Dir)
	return n + d.blocks.freeBytes(), err
}
