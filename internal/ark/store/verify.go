package store

import (
	"errors"
	"slices"

	"gopherwood/internal/ark/buffer"
	"gopherwood/internal/ark/sum"
	"gopherwood/internal/vfs"
)

// validate refuses a table whose log could not be replayed in full.
func (d *Disk) validate() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.unreadable
}

// dropTorn drops uncommitted versions whose data had not all been written when the power failed. It comes first.
func (d *Disk) dropTorn() {
	d.mu.Lock()
	all := d.live.clone()
	d.mu.Unlock()
	all.rows.Scan(func(r row) bool {
		if r.New == nil || r.New.Place == 0 || r.New.Lost {
			return true
		}
		if c := (&Chunk{d, key{r.Target, r.Chunk}, r.New}); !c.intact() {
			d.torn[r.Target] = true
			d.forget(drop, c.key)
		}
		return true
	})
}

// intact reads all data and compares them with their checksums. Unlike Read it leaves the cache of checksums alone.
func (c *Chunk) intact() bool {
	if c.item.Place == 0 || c.d.smallOf(c.item) != nil {
		return true
	}
	for range readAgain {
		b := buffer.Get(int((c.item.Length + vfs.BlockSize - 1) / vfs.BlockSize * vfs.BlockSize))
		if c.d.blocks.read(c.item.Place, b, 0) != nil {
			continue // the system may still have the buffer
		}
		right := c.right(0, sum.Pages(0, b[:c.item.Length]), nil)
		buffer.Put(b)
		if right {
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
		c.lose()
	}
	return ok
}

// ErrChanged says that a chunk was not repaired because it has been written or removed meanwhile.
var ErrChanged = errors.New("the chunk has changed")

// Repair replaces the data of a corrupt chunk with those of the same version from elsewhere. The version stays, so the
// chain need not know.
func (c *Chunk) Repair(data []byte) error {
	d := c.d
	w := &write{d: d, key: c.key, item: &item{Record: c.item.Record}}
	w.fresh(data, nil)
	defer (&Chunk{d, c.key, w.item}).Release()
	if c.item.Place != 0 && !slices.Equal(w.item.Sums, c.item.Sums) {
		return errors.New("the other replicas have different data under the same version")
	}
	if w.pages != nil {
		if err := d.blocks.write(w.item.Place, w.pages, 0); err != nil {
			return err
		}
	}
	d.order.Lock()
	defer d.order.Unlock()
	d.mu.Lock()
	r, busy := d.live.get(c.key), d.writing[c.key] != nil
	d.mu.Unlock()
	if busy || r.New != nil || r.InEffect == nil || r.InEffect.Record.Version != c.Version() {
		return ErrChanged
	}
	d.insert(c.key, w.item)
	return nil
}

// insert puts an item into effect whose data are durable already. d.order is held.
func (d *Disk) insert(k key, i *item) {
	d.stage(&change{Kind: keep, Target: k.target, Chunk: k.chunk, Item: i, Small: d.smallOf(i)})
	d.log(&change{Kind: commit, Target: k.target, Chunk: k.chunk, Version: i.Record.Version}, nil)
}
