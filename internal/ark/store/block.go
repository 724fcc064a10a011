package store

import (
	"cmp"
	"errors"
	"fmt"
	"math/bits"
	"path"
	"slices"
	"sync"

	"github.com/tidwall/btree"

	"gopherwood/internal/vfs"
)

// place names a block: its class, and its number there. 0 is none.
type place uint64

func placeOf(class int, number uint64) place { return place(uint64(class+1)<<56 | number) }
func (p place) class() int                   { return int(p>>56) - 1 }
func (p place) number() uint64               { return uint64(p) << 8 >> 8 }

// block is a place that is in use. The fields are guarded by Disk.mu.
type block struct {
	place place
	uses  int   // by the tables, by readers and by writers
	end   int64 // so many bytes have been written to it, for any item
}

// classOf is the class of the smallest blocks that take so many bytes.
func classOf(n int64) int { return max(0, bits.Len64(uint64(n-1))-bits.Len64(smallestBlock-1)) }

// blocks are all blocks of a disk. Guarded by mu, but for the files, which guard themselves. mu is never held during
// I/O, because Disk.mu is held while waiting for it.
type blocks struct {
	fs  vfs.FS
	dir string

	mu     sync.Mutex
	idle   sync.Cond // some class has too many free blocks, or closed
	closed bool
	keep   int64 // bytes of free blocks in each class whose space is not given back
	class  [classes]class
}

// class is the blocks of one size.
type class struct {
	size  int64
	next  uint64 // no block from here on has been used
	free  *btree.BTreeG[uint64]
	holes *btree.BTreeG[uint64] // free ones without space

	filesMu sync.Mutex // held while a file is opened
	files   []*blockFile
}

func openBlocks(fs vfs.FS, dir string) (*blocks, error) {
	if err := fs.MkdirAll(dir); err != nil {
		return nil, err
	}
	b := &blocks{fs: fs, dir: dir, keep: idleBytes}
	b.idle.L = &b.mu
	for i := range b.class {
		numbers := func() *btree.BTreeG[uint64] {
			return btree.NewBTreeGOptions(cmp.Less[uint64], btree.Options{NoLocks: true})
		}
		b.class[i] = class{size: smallestBlock << i, free: numbers(), holes: numbers()}
	}
	return b, nil
}

// claim notes the blocks that are in use; all others are free. It comes before all else.
func (b *blocks) claim(used []place) {
	slices.Sort(used)
	for _, p := range used {
		c := &b.class[p.class()]
		for ; c.next < p.number(); c.next++ {
			c.free.Set(c.next)
		}
		c.next = p.number() + 1
	}
}

// take returns a free block for so many bytes.
func (b *blocks) take(n int64) place {
	i := classOf(n)
	b.mu.Lock()
	defer b.mu.Unlock()
	c := &b.class[i]
	for _, free := range []*btree.BTreeG[uint64]{c.free, c.holes} {
		if number, ok := free.PopMin(); ok {
			return placeOf(i, number)
		}
	}
	c.next++
	return placeOf(i, c.next-1)
}

// give takes a block back.
func (b *blocks) give(p place) {
	b.mu.Lock()
	defer b.mu.Unlock()
	c := &b.class[p.class()]
	c.free.Set(p.number())
	if b.tooMany(c) {
		b.idle.Signal()
	}
}

func (b *blocks) tooMany(c *class) bool { return int64(c.free.Len())*c.size > b.keep }

// squeeze gives back the space of all free blocks: the disk is full, and blocks of another size need it.
func (b *blocks) squeeze() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.keep = 0
	b.idle.Signal()
}

// freeBytes is the space in free blocks.
func (b *blocks) freeBytes() (n uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := range b.class {
		n += uint64(int64(b.class[i].free.Len()) * b.class[i].size)
	}
	return n
}

// punch gives back the space of free blocks where there are too many, until close.
func (b *blocks) punch() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for !b.closed {
		i := 0
		for i < classes && !b.tooMany(&b.class[i]) {
			i++
		}
		if i == classes {
			b.keep = idleBytes
			b.idle.Wait()
			continue
		}
		c := &b.class[i]
		last, _ := c.free.PopMax()
		first := last
		for b.tooMany(c) && last-first+1 < punchAtOnce && first > 0 && c.fileOf(first-1) == c.fileOf(first) {
			if _, ok := c.free.Delete(first - 1); !ok {
				break
			}
			first--
		}
		b.mu.Unlock()
		f, off, err := b.file(placeOf(i, first))
		if err == nil {
			err = f.with(func(f vfs.File) error { return vfs.Punch(f, off, int64(last-first+1)*c.size) })
		}
		b.mu.Lock() // an error leaves the space where it is; a write that meets it says so
		_ = err
		for n := first; n <= last; n++ {
			c.holes.Set(n)
		}
	}
}

func (c *class) fileOf(number uint64) int { return int(number / uint64(fileBytes/c.size)) }

// file returns where a block is.
func (b *blocks) file(p place) (f *blockFile, off int64, err error) {
	c := &b.class[p.class()]
	n := c.fileOf(p.number())
	off = int64(p.number()%uint64(fileBytes/c.size)) * c.size
	c.filesMu.Lock()
	defer c.filesMu.Unlock()
	for len(c.files) <= n {
		name := fmt.Sprintf("%dk.%d", c.size>>10, len(c.files))
		if c.size >= 1<<20 {
			name = fmt.Sprintf("%dm.%d", c.size>>20, len(c.files))
		}
		f, err := openBlockFile(b.fs, path.Join(b.dir, name), c.size)
		if err != nil {
			return nil, 0, err
		}
		c.files = append(c.files, f)
	}
	return c.files[n], off, nil
}

// follows says whether a block is right behind another one, in the same file.
func (b *blocks) follows(p, next place) bool {
	c := &b.class[p.class()]
	return next == p+1 && c.fileOf(p.number()) == c.fileOf(next.number())
}

// write writes to a block. What it has written is durable. data and off are in whole pages.
func (b *blocks) write(p place, data []byte, off int64) error {
	f, at, err := b.file(p)
	if err != nil {
		return err
	}
	return f.write(data, at+off)
}

func (b *blocks) read(p place, data []byte, off int64) error {
	f, at, err := b.file(p)
	if err != nil {
		return err
	}
	return f.read(data, at+off)
}

// stop ends punch.
func (b *blocks) stop() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closed = true
	b.idle.Broadcast()
}

// close closes the files. Nobody may use a block any more.
func (b *blocks) close() error {
	var errs []error
	for i := range b.class {
		for _, f := range b.class[i].files {
			errs = append(errs, f.close())
		}
	}
	return errors.Join(errs...)
}
