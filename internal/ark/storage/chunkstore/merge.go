package chunkstore

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"

	"gopherwood/internal/ark/common/sum"
	"gopherwood/internal/platform/buffer"
	"gopherwood/internal/platform/concurrent"
)

// patchBudget bounds the patches of a disk. Guarded by Disk.mu.
type patchBudget struct {
	dirty   map[*block]struct{} // that may have patches
	count   int                 // of patches in use, and reserved
	idle    int                 // rounds in a row that have merged nothing
	changed sync.Cond           // on Disk.mu: one of these has changed, or the disk is being closed
}

// hold counts the patches of an image that comes into use.
func (c *patchBudget) hold(im *image) {
	list := im.unmerged()
	if len(list) == 0 {
		return
	}
	for _, p := range list {
		if p.uses++; p.uses == 1 {
			c.count++
		}
	}
	if len(c.dirty) == 0 {
		c.dirty = make(map[*block]struct{})
		c.changed.Broadcast()
	}
	c.dirty[im.block] = struct{}{}
}

// release counts patches that an image no longer needs.
func (c *patchBudget) release(list ...*patch) {
	for _, p := range list {
		if p.uses--; p.uses == 0 {
			c.unreserve(1)
		}
	}
}

// reserve waits until there is room for n more patches. It returns false if merging makes no room, because older
// versions are in use or the disk is full. Unlike the other bookkeeping methods it takes Disk.mu.
func (c *patchBudget) reserve(life *lifetime, n int) bool {
	c.changed.L.Lock()
	defer c.changed.L.Unlock()
	for c.count+n > diskPatches {
		if c.idle >= maxIdleMergeRounds || life.isClosed() {
			return false
		}
		c.changed.Wait()
	}
	c.count += n
	return true
}

func (c *patchBudget) unreserve(n int) {
	if c.count > diskPatches-chunkPatches { // otherwise no writer waits
		c.changed.Broadcast()
	}
	c.count -= n
}

// merger writes patches to their blocks, in place.
//
// A page is written only while every image of the block that covers it has a patch for it. Nobody reads that page from
// the block then, now or after a crash, so the write may be torn. An image that is derived meanwhile inherits a patch
// for the page, or brings its own.
type merger struct{ *imageSet }

// run merges until the disk is closed. The pause between rounds lets versions be committed and patches be replaced.
func (m merger) run() {
	for hurry := false; m.await(); hurry = m.round() {
		if !hurry && !concurrent.Sleep(m.life.ctx, mergeInterval) {
			return
		}
	}
}

// await waits for patches. It returns false if the disk is being closed.
func (m merger) await() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for len(m.patches.dirty) == 0 && !m.life.isClosed() {
		m.patches.changed.Wait()
	}
	return !m.life.isClosed()
}

// round merges what it can, and reports whether the next round should follow at once.
func (m merger) round() (hurry bool) {
	m.mu.Lock()
	blocks := slices.Collect(maps.Keys(m.patches.dirty))
	m.mu.Unlock()
	slices.SortFunc(blocks, func(a, b *block) int { return cmp.Compare(a.place, b.place) })
	var merged atomic.Bool
	concurrent.Each(len(blocks), mergesAtOnce, func(i int) {
		if m.merge(blocks[i]) { // it reports its errors
			merged.Store(true)
		}
	})
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.patches.idle++; merged.Load() || len(m.patches.dirty) == 0 {
		m.patches.idle = 0
	}
	m.patches.changed.Broadcast()
	return merged.Load() && m.patches.count > diskPatches/2
}

// merge writes the patches of a block that may be merged, and reports whether there were any.
func (m merger) merge(b *block) (merged bool) {
	im, list := m.choose(b)
	if im == nil {
		return false
	}
	for len(list) > 0 && !m.life.isClosed() {
		n := 1
		for n < len(list) && list[n].page == list[n-1].page+1 {
			n++
		}
		if !m.write(b, list[:n]) {
			break
		}
		merged, list = true, list[n:]
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.useImage(im, -1)
	return merged
}

// choose returns the newest image of a block that has patches, and those of them that may be merged. The caller
// releases the image.
func (m merger) choose(b *block) (*image, patches) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, im := range slices.Backward(b.images) {
		if list := im.unmerged(); len(list) > 0 {
			m.useImage(im, 1)
			return im, slices.DeleteFunc(slices.Clone(list), b.isNeeded)
		}
	}
	delete(m.patches.dirty, b)
	return nil, nil
}

// isNeeded reports whether an image reads the page under a patch from the block.
func (b *block) isNeeded(p *patch) bool {
	return slices.ContainsFunc(b.images, func(im *image) bool { return im.length > p.offset() && im.unmerged().of(p.page) == nil })
}

// write writes patches of adjacent pages, and takes them out of all images. On a full disk they stay for another round.
func (m merger) write(b *block, run patches) bool {
	pages := buffer.Get(len(run) * sum.PageBytes)
	run.copyTo(pages, run[0].offset())
	if err := m.blocks.write(b.place, pages, run[0].offset()); errors.Is(err, syscall.ENOSPC) {
		m.blocks.reclaimNow()
		return false
	} else if err != nil {
		m.life.fail(err)
		return false
	}
	buffer.Put(pages) // after an error the kernel may still use it
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, im := range b.images {
		var left patches
		for _, p := range im.unmerged() {
			if run.of(p.page) == p {
				m.patches.release(p)
			} else {
				left = append(left, p)
			}
		}
		im.patches.Store(&left)
	}
	return true
}
