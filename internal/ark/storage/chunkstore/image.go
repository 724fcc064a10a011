package chunkstore

import (
	"slices"
	"sync"
	"sync/atomic"

	"gopherwood/internal/ark/common/sum"
)

// image is the data of a version: the first length bytes of a block, overlaid with patches. Its contents never change.
//
// It is in use, and in its block's images, as long as a reader, a writer or a table that a crash could leave refers to
// it. Guarded by Disk.mu, except that patches, and fields that are constant while it is in use, may be read without.
type image struct {
	block   *block
	length  int64
	patches atomic.Pointer[patches] // the list only loses those that have been merged
	uses    int
	small   bool // its data are in imageSet.small

	// Images of a block that have the same stamp for a part have the same data there.
	stamp  uint32   // of all parts, if there are no stamps
	stamps []uint32 // by part
}

func newImage(length int64, list patches) *image {
	im := &image{length: length}
	if len(list) > 0 {
		im.patches.Store(&list)
	}
	return im
}

// unmerged returns the patches that the block does not have. im may be nil.
func (im *image) unmerged() patches {
	if im != nil {
		if list := im.patches.Load(); list != nil {
			return *list
		}
	}
	return nil
}

func (im *image) stampOf(part int64) uint32 {
	if im.stamps == nil {
		return im.stamp
	}
	return im.stamps[part]
}

// partEnd is where the data of a part end.
func (im *image) partEnd(part int64) int64 { return min((part+1)*sum.PartBytes, im.length) }

// add makes an image one of the block's.
func (b *block) add(im *image) {
	b.stamp++
	im.block, im.stamp = b, b.stamp
	b.images, b.end = append(b.images, im), max(b.end, im.length)
}

// awaitsSmall reports whether small data have yet to be flushed to the block, which overwrites all of it.
func (b *block) awaitsSmall() bool {
	return slices.ContainsFunc(b.images, func(im *image) bool { return im.small })
}

// imageSet counts the uses of a disk's images, and frees their blocks. It holds the data that those blocks lack so far.
type imageSet struct {
	life  *lifetime
	pages pageSumCache

	mu      *sync.Mutex      // Disk.mu; guards what follows, and the images and their blocks
	blocks  *blocks          // nil until the log has been replayed, and constant from then on
	inUse   map[place]*block // those of the table's entries, and those that readers and writes still use
	small   small
	patches patchBudget
}

func newImageSet(life *lifetime, mu *sync.Mutex) *imageSet {
	s := &imageSet{life: life, mu: mu, inUse: make(map[place]*block)}
	s.small.more.L, s.patches.changed.L, s.pages.parts.Limit = mu, mu, maxPages
	return s
}

// reset forgets all images. s.mu is held.
func (s *imageSet) reset() {
	clear(s.inUse)
	s.small.data, s.small.bytes, s.patches.dirty, s.patches.count = nil, 0, nil, 0
}

// wake makes the goroutines that wait notice that the disk is being closed.
func (s *imageSet) wake() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.small.more.Broadcast()
	s.patches.changed.Broadcast()
}

// deriveLocked returns an image, used once, that is base with another length and more patches. It returns nil if the
// block has no room for that length.
func (s *imageSet) deriveLocked(base *image, length int64, more patches) *image {
	b := base.block
	if length > b.end && !s.blocks.extend(b.place, length) {
		return nil
	}
	im := newImage(length, base.unmerged().with(more, length))
	im.uses = 1
	b.add(im)
	s.patches.hold(im)
	im.stamps = make([]uint32, roundUp(length, sum.PartBytes)/sum.PartBytes)
	for part := range int64(len(im.stamps)) {
		if im.stamps[part] = im.stamp; im.partEnd(part) == base.partEnd(part) {
			im.stamps[part] = base.stampOf(part)
		}
	}
	for _, p := range more {
		im.stamps[p.page/sum.PartPages] = im.stamp
	}
	return im
}

// use adjusts the reference count of an item's image; s.mu is held.
func (s *imageSet) use(i *item, by int) {
	if i != nil && i.image != nil && s.useImage(i.image, by) {
		s.small.forget(i)
	}
}

// useImage adjusts the reference count of an image, and reports whether it has dropped to zero; s.mu is held. The part
// of a block that no image covers is freed.
func (s *imageSet) useImage(im *image, by int) (last bool) {
	if im.uses += by; im.uses > 0 {
		return false
	}
	b := im.block
	b.images = slices.DeleteFunc(b.images, func(other *image) bool { return other == im })
	s.patches.release(im.unmerged()...)
	var end int64
	for _, other := range b.images {
		end = max(end, other.length)
	}
	if end == 0 {
		delete(s.inUse, b.place)
	}
	switch {
	case s.blocks == nil: // see blocks.claim
	case end == 0:
		s.blocks.release(b.place)
	case end < b.end:
		s.blocks.shorten(b.place, end)
	}
	s.pages.forget(b, end)
	b.end = end
	return true
}

// adopt gives a decoded item its image, which is not in use yet. i may be nil. s.mu is held.
func (s *imageSet) adopt(i *item, small []byte, saved []savedPatch, committed *item) {
	if i.restore(saved, committed); i == nil || i.image == nil {
		return
	}
	b := s.blockAt(i.Place)
	if len(b.images) > 0 && b.version != i.Record.Version { // versions share a block only once its small data are flushed
		for flushed := range s.small.data {
			if flushed.image.block == b {
				s.small.forget(flushed)
			}
		}
		small = nil
	}
	b.version = i.Record.Version
	b.add(i.image)
	s.patches.hold(i.image)
	s.small.take(i, small)
}

// blockAt returns a block that is about to get an image. s.mu is held.
func (s *imageSet) blockAt(p place) *block {
	b := s.inUse[p]
	if b == nil {
		b = &block{place: p}
		s.inUse[p] = b
	}
	return b
}
