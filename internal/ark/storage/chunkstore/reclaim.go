package chunkstore

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/vfs"
)

// punch returns unused space to the file system, from reclaim until ctx ends. A free block keeps its space while it is
// likely to be reused: each round punches as many as were not needed during the round before. It also closes
// spare handles.
//
// After an error the space stays where it is until the next round. A write that meets the same error reports it.
func (b *blocks) punch(ctx context.Context) {
	if concurrent.Await(ctx, b.allowed) != nil {
		return
	}
	round := time.NewTicker(reclaimEvery)
	defer round.Stop()
	spareHandles := time.NewTicker(spareHandlesEvery)
	defer spareHandles.Stop()
	b.beginRound(true)
	for {
		var more <-chan time.Time
		if start := time.Now(); b.releaseSome() {
			more = time.After(time.Since(start)) // a punch blocks other I/O on its file
		} else if b.trimOne() {
			more = time.After(trimPause * time.Since(start))
		}
		select {
		case <-more:
		case <-round.C:
			b.beginRound(false)
		case <-spareHandles.C:
			b.closeSpareHandles()
		case <-b.full:
			b.beginRound(true)
		case <-ctx.Done():
			return
		}
	}
}

// closeSpareHandles ignores errors: an idle handle has no writes that are not durable.
func (b *blocks) closeSpareHandles() {
	var g errgroup.Group
	for i := range b.class {
		for _, f := range b.class[i].openFiles() {
			f.handles.closeSpare(&g)
		}
	}
	_ = g.Wait()
}

// reclaimNow has all free blocks punched now: the disk is full, and blocks of another size need the space.
func (b *blocks) reclaimNow() { concurrent.Notify(b.full) }

// beginRound has the blocks punched that the last round did not need, or else all free ones.
func (b *blocks) beginRound(all bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := range b.class {
		c := &b.class[i]
		if all {
			c.unused = c.free.count
		}
		c.surplus, c.unused = c.unused, c.free.count
	}
}

// releaseSome returns some free space of each class, and reports whether there was any.
func (b *blocks) releaseSome() (released bool) {
	for i := range b.class {
		if c := &b.class[i]; b.punchRun(i) || b.shrinkFiles(c) {
			b.measureStranded(c)
			released = true
		}
	}
	return released
}

// punchRun punches the highest run of surplus blocks of a class, and reports whether it did.
func (b *blocks) punchRun(i int) bool {
	c := &b.class[i]
	b.mu.Lock()
	first, count := c.takeRun()
	c.punching = int(count)
	b.mu.Unlock()
	if count == 0 {
		return false
	}
	err := b.punchRange(placeOf(i, first), 0, int64(count)*c.size)
	b.mu.Lock()
	defer b.mu.Unlock()
	c.punching, c.stuck = 0, err != nil
	to := &c.holes
	if err != nil {
		to, c.surplus = &c.free, 0
	}
	for n := range count {
		to.set(first + n)
	}
	for last, ok := c.holes.max(); ok && last == c.next-1; last, ok = c.holes.max() {
		c.holes.clear(last)
		c.next, c.shrink = last, true
	}
	return err == nil
}

// takeRun takes adjacent surplus blocks out of free.
func (c *class) takeRun() (first, count uint64) {
	for c.surplus > 0 && int64(count)*c.size < releaseBytes {
		n, _ := c.free.max()
		if count > 0 && (n != first-1 || c.fileOf(n) != c.fileOf(first)) {
			break
		}
		c.free.clear(n)
		first, count, c.surplus = n, count+1, c.surplus-1
	}
	c.unused = max(0, c.unused-int(count))
	return first, count
}

// shrinkFiles truncates some of what lies beyond the last block of a class, and reports whether it has made progress.
func (b *blocks) shrinkFiles(c *class) bool {
	b.mu.Lock()
	wanted := c.shrink
	b.mu.Unlock()
	if !wanted {
		return false
	}
	for n, f := range c.openFiles() {
		done, err := f.shrink(func() int64 {
			b.mu.Lock()
			defer b.mu.Unlock()
			return max(0, int64(c.next)*c.size-int64(n)*fileBytes)
		})
		if err != nil || !done {
			return err == nil
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	c.shrink = false
	return true
}

// trimOne punches the slack of one block that is in use, and reports whether it did.
func (b *blocks) trimOne() bool {
	b.mu.Lock()
	p, end, ok := b.slack.PopMax()
	b.trimming = p
	b.mu.Unlock()
	if !ok {
		return false
	}
	c := &b.class[p.class()]
	err := b.punchRange(p, end, c.size-end)
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.freed {
		c.free.set(p.number())
	} else if err != nil {
		b.slack.Set(p, end)
	}
	b.trimming, b.freed = 0, false
	return err == nil
}

func (b *blocks) punchRange(p place, off, n int64) error {
	f, at, err := b.file(p)
	if err != nil {
		return err
	}
	return f.with(func(h vfs.File) error { return vfs.Punch(h, at+off, n) })
}

// measureStranded finds out how much space punching has failed to return.
func (b *blocks) measureStranded(c *class) {
	allocated, err := c.allocated()
	b.mu.Lock()
	defer b.mu.Unlock()
	if err == nil && !c.shrink {
		c.stranded = max(0, allocated-(int64(c.next)-int64(c.holes.count))*c.size)
	}
}

// releasingBytes is the size of the free blocks that punch has yet to get to.
func (b *blocks) releasingBytes() (n uint64) {
	if !concurrent.IsClosed(b.allowed) {
		return 0
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := range b.class {
		if c := &b.class[i]; !c.stuck {
			n += uint64(int64(c.free.count+c.punching) * c.size)
		}
	}
	return n
}

// strandedBytes is the space in free blocks that the file system will not take back.
func (b *blocks) strandedBytes() (n uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := range b.class {
		c := &b.class[i]
		n += uint64(min(c.stranded, int64(c.holes.count)*c.size))
	}
	return n
}
