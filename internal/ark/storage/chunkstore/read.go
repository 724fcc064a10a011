package chunkstore

import (
	"errors"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/sum"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/platform/buffer"
)

// ErrLost reports that a chunk's data are corrupt on this disk.
var ErrLost = errors.New("the data on disk is corrupt")

// Chunk is a reference to a version of a chunk. It stays readable until it is released, whatever happens to the chunk.
type Chunk struct {
	d    *Disk
	key  key
	item *item

	// Unverified makes reads of whole parts return the stored checksum without comparing it with the data.
	Unverified bool
}

// Committed returns a chunk's committed version, or nil if there is no chunk.
func (d *Disk) Committed(t topology.TargetID, id chain.ChunkID) *Chunk {
	k := key{t, id}
	e := d.table.lock(k)
	defer d.table.unlock(e)
	i := e.live.Committed
	if i == nil || i.Record.Removed {
		return nil
	}
	d.images.use(i, 1)
	return &Chunk{d: d, key: k, item: i}
}

// Version returns a given version of a chunk, committed or pending. It returns nil if that version is absent or still
// being written.
func (d *Disk) Version(t topology.TargetID, id chain.ChunkID, v chain.Version) *Chunk {
	k := key{t, id}
	e := d.table.lock(k)
	defer d.table.unlock(e)
	r := e.live
	if w := d.writing[k]; w != nil && w.record.Version == v {
		r.Pending = nil
	}
	for _, i := range []*item{r.Pending, r.Committed} {
		if i != nil && i.Record.Version == v {
			d.images.use(i, 1)
			return &Chunk{d: d, key: k, item: i}
		}
	}
	return nil
}

// Written returns a channel that is closed when the chunk's current write, if any, has ended.
func (d *Disk) Written(t topology.TargetID, id chain.ChunkID) <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	if w := d.writing[key{t, id}]; w != nil {
		return w.finished
	}
	return closedChan
}

var closedChan = func() chan struct{} { c := make(chan struct{}); close(c); return c }()

// Release releases the reference.
func (c *Chunk) Release() {
	c.d.mu.Lock()
	defer c.d.mu.Unlock()
	c.d.images.use(c.item, -1)
}

// Length returns the chunk's size in bytes.
func (c *Chunk) Length() int64 { return c.item.Length }

// Version returns the version that c refers to.
func (c *Chunk) Version() chain.Version { return c.item.Record.Version }

// Lost reports whether the data are known to be corrupt.
func (c *Chunk) Lost() bool { return c.item.Lost }

// WrittenAt returns the cluster time of the version's write.
func (c *Chunk) WrittenAt() int64 { return c.item.Record.At }

// Data are bytes with their checksum. The memory comes from package buffer.
type Data struct {
	Bytes []byte
	Sum   uint32
}

// Read returns up to n bytes at off, fewer if the chunk ends before. It returns ErrLost if they are corrupt; they must
// then be read from another replica.
func (c *Chunk) Read(off int64, n int) (Data, error) { return c.readInto(buffer.Get, off, n) }

// ReadBorrowed is a faster Read for a caller that always returns the memory; see buffer.Borrow.
func (c *Chunk) ReadBorrowed(off int64, n int) (Data, error) {
	return c.readInto(buffer.Borrow, off, n)
}

func (c *Chunk) readInto(allocate func(int) []byte, off int64, n int) (Data, error) {
	if c.item.Lost && c.item.Place == 0 { // otherwise the checksums tell which parts are intact
		return Data{}, ErrLost
	}
	n = int(min(int64(n), c.item.Length-off))
	if n <= 0 {
		return Data{}, nil
	}
	if all := c.d.images.smallOf(c.item); all != nil {
		b := buffer.Get(n)
		copy(b, all[off:])
		return Data{b, sum.Of(b)}, nil
	}
	for _, s := range []span{c.pagesOf(off, n), c.partsOf(off, n)} { // the second attempt relies only on the table
		if data, err := c.read(s, allocate(s.bytes())); err == nil {
			return data, nil
		}
	}
	c.reportCorrupt()
	return Data{}, ErrLost
}

// reportCorrupt marks the data as corrupt, and calls Config.Lost.
func (c *Chunk) reportCorrupt() {
	if c.item.Lost {
		return
	}
	c.mark()
	if c.d.cfg.Lost != nil && c.key.target&quarantineBit == 0 {
		c.d.cfg.Lost(c.key.target, c.key.chunk)
	}
}

func (c *Chunk) mark() {
	e := c.d.table.hold(c.key)
	defer c.d.table.release(e)
	c.d.log.lockAndAdd(e.change(damage, c.item.Record.Version), nil)
}

// read reads and verifies a range within the chunk, once. It takes over b, the span's buffer.
func (c *Chunk) read(s span, b []byte) (Data, error) {
	if err := c.readPages(b, s.from); err != nil {
		return Data{}, err // the kernel may still use the buffer
	}
	checksum, ok := c.verify(&s, b)
	if !ok {
		buffer.Put(b)
		return Data{}, ErrLost
	}
	return Data{b[:copy(b, s.wanted(b))], checksum}, nil
}

// readPages reads whole pages without checking them. It takes the patches first: they may be merged during the read.
func (c *Chunk) readPages(pages []byte, off int64) error {
	list := c.item.unmerged()
	if from, to := list.uncovered(off, off+int64(len(pages))); from < to {
		if err := c.d.blocks.read(c.item.Place, pages[from-off:to-off], from); err != nil {
			return err
		}
	}
	list.copyTo(pages, off)
	return nil
}
