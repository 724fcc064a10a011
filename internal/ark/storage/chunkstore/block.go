package chunkstore

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/bits"
	"path"
	"slices"
	"sync"

	"github.com/tidwall/btree"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/vfs"
)

// place is the address of a block: its size class, and its number in that class. 0 is none.
type place uint64

func placeOf(class int, number uint64) place { return place(uint64(class+1)<<56 | number) }
func (p place) class() int                   { return int(p>>56) - 1 }
func (p place) number() uint64               { return uint64(p) << 8 >> 8 }

// block is a place that is in use. The fields are guarded by Disk.mu.
type block struct {
	place   place         // constant
	images  []*image      // in use, the oldest first
	end     int64         // the length of the longest
	stamp   uint32        // the last one given to an image
	durable int           // items of the durable table
	version chain.Version // of the last item that was decoded
}

// classOf returns the class of the smallest blocks that hold n bytes.
func classOf(n int64) int { return max(0, bits.Len64(uint64(n-1))-bits.Len64(smallestBlock-1)) }

// blocks is the block allocator of a disk. Guarded by mu, except for the files, which have their own locks. mu is never
// held during I/O, because Disk.mu is held while waiting for it.
type blocks struct {
	fs     vfs.FS
	dir    string
	budget *semaphore.Weighted // see Config.Handles

	reclaim func()        // closes allowed
	allowed chan struct{} // closed when space may be returned to the file system
	full    chan struct{} // a write has found the disk full, or it is nearly so

	mu       sync.Mutex
	class    [classes]class
	slack    btree.Map[place, int64] // used blocks that may have space after their data, and where the data end
	trimming place                   // whose slack is being punched
	freed    bool                    // that block has been freed meanwhile
}

// class is the blocks of one size. Each block below next is in use, in free, in holes, or being punched.
type class struct {
	size     int64
	next     uint64
	free     bitmap // free blocks that still have disk space, which makes them faster to write
	holes    bitmap // free ones that have been punched
	unused   int    // the fewest blocks in free during this round of reclaimEvery
	surplus  int    // blocks in free that are to be punched
	punching int    // blocks that are being punched
	stuck    bool   // the last punch has failed
	shrink   bool   // the files may reach beyond next
	atOpen   int64  // bytes that the files took when the disk was opened
	stranded int64  // bytes that holes still take, on a file system that cannot punch

	filesMu concurrent.Semaphore
	files   []*blockFile
}

// openBlocks opens the files that exist. It changes none.
func openBlocks(fs vfs.FS, dir string, budget *semaphore.Weighted) (*blocks, error) {
	if err := fs.MkdirAll(dir); err != nil {
		return nil, err
	}
	names, err := fs.List(dir)
	if err != nil {
		return nil, err
	}
	b := &blocks{
		fs: fs, dir: dir, budget: cmp.Or(budget, semaphore.NewWeighted(math.MaxInt64)),
		allowed: make(chan struct{}), full: make(chan struct{}, 1),
	}
	b.reclaim = sync.OnceFunc(func() { close(b.allowed) })
	for i := range b.class {
		c := &b.class[i]
		*c = class{size: smallestBlock << i, filesMu: make(concurrent.Semaphore, 1)}
		for err == nil && slices.Contains(names, c.fileName(len(c.files))) {
			err = b.addFile(c)
		}
		if err == nil {
			c.atOpen, err = c.allocated()
		}
		if err != nil {
			return nil, errors.Join(err, b.close())
		}
		c.shrink = len(c.files) > 0
	}
	return b, nil
}

// claim marks the blocks that are in use; all others are free. It must be called before any other method.
//
// Which parts of the files have space is not recorded. If a class takes more than the bytes that it needs, all its free
// blocks are punched again. claim returns the classes whose slack has to be, too.
func (b *blocks) claim(used *usedBlocks, needed [classes]int64) (slack [classes]bool) {
	for i := range b.class {
		c := &b.class[i]
		if last, ok := used.class[i].max(); ok {
			c.next = last + 1
		}
		if c.atOpen > needed[i]+needed[i]/slackShare {
			c.free, slack[i] = used.class[i].gaps(), c.size > zeroedBlock && c.next > 0
		} else {
			c.holes = used.class[i].gaps()
		}
	}
	return slack
}

// allocate returns a free block for n bytes.
func (b *blocks) allocate(n int64) place {
	i := classOf(n)
	b.mu.Lock()
	defer b.mu.Unlock()
	c := &b.class[i]
	number, hasSpace := c.free.popMin()
	c.unused, c.surplus = min(c.unused, c.free.count), min(c.surplus, c.free.count)
	if !hasSpace {
		var ok bool
		if number, ok = c.holes.popMin(); !ok {
			number, hasSpace = c.next, c.shrink
			c.next++
		}
	}
	p := placeOf(i, number)
	if hasSpace {
		b.noteSlackLocked(p, n)
	}
	return p
}

// extend reports whether a block's data may grow to end, and if so keeps those bytes from being punched.
func (b *blocks) extend(p place, end int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if p == b.trimming || end > b.class[p.class()].size {
		return false
	}
	if _, ok := b.slack.Delete(p); ok {
		b.noteSlackLocked(p, end)
	}
	return true
}

// shorten notes that a block's data now end earlier.
func (b *blocks) shorten(p place, end int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.noteSlackLocked(p, end)
}

func (b *blocks) noteSlackLocked(p place, end int64) {
	if hasSlack(p, end) {
		b.slack.Set(p, roundUp(end, vfs.BlockSize))
	}
}

// hasSlack reports whether a block has enough space after the end of its data for a punch.
func hasSlack(p place, end int64) bool {
	size, end := int64(smallestBlock)<<p.class(), roundUp(end, vfs.BlockSize)
	return size > zeroedBlock && size-end > end/slackShare
}

// release frees a block.
func (b *blocks) release(p place) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.slack.Delete(p)
	if p == b.trimming {
		b.freed = true
		return
	}
	b.class[p.class()].free.set(p.number())
}

func (c *class) fileOf(number uint64) int { return int(number / uint64(fileBytes/c.size)) }

func (c *class) fileName(n int) string {
	if c.size >= 1<<20 {
		return fmt.Sprintf("%dm.%d", c.size>>20, n)
	}
	return fmt.Sprintf("%dk.%d", c.size>>10, n)
}

func (c *class) openFiles() []*blockFile {
	c.filesMu.Lock()
	defer c.filesMu.Unlock()
	return c.files
}

// allocated returns the disk space that the files take.
func (c *class) allocated() (total int64, err error) {
	for _, f := range c.openFiles() {
		err = errors.Join(err, f.with(func(h vfs.File) error {
			n, err := vfs.Allocated(h)
			total += n
			return err
		}))
	}
	return total, err
}

// file returns where a block is.
func (b *blocks) file(p place) (f *blockFile, off int64, err error) {
	c := &b.class[p.class()]
	n := c.fileOf(p.number())
	off = int64(p.number()%uint64(fileBytes/c.size)) * c.size
	c.filesMu.Lock()
	defer c.filesMu.Unlock()
	for len(c.files) <= n {
		if err := b.addFile(c); err != nil {
			return nil, 0, err
		}
	}
	return c.files[n], off, nil
}

func (b *blocks) addFile(c *class) error {
	return vfs.AwaitDescriptor(func() error {
		f, err := openBlockFile(b.fs, path.Join(b.dir, c.fileName(len(c.files))), c.size, b.budget)
		if err == nil {
			c.files = append(c.files, f)
		}
		return err
	})
}

// follows reports whether next comes directly after p, in the same file.
func (b *blocks) follows(p, next place) bool {
	c := &b.class[p.class()]
	return next == p+1 && c.fileOf(p.number()) == c.fileOf(next.number())
}

// write writes to a block durably. data and off are in whole pages.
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

// close closes the files. No block may be used afterward.
func (b *blocks) close() error {
	var g errgroup.Group
	for i := range b.class {
		for _, f := range b.class[i].files {
			g.Go(f.close)
		}
	}
	return g.Wait()
}

// slackBlocks returns how many blocks wait for their slack to be punched.
func (b *blocks) slackBlocks() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.slack.Len()
}
