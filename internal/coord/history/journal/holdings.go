package journal

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"gopherwood/internal/coord/history/timeline"
	"gopherwood/internal/platform/concurrent"
)

// holdings are the blocks that a journal has, in zxid order: stored, queue, tail. The Raft loop, the writer and readers
// share them. No method does I/O or scans held records.
type holdings struct {
	blockBytes, queueBytes int
	work                   chan struct{} // wakes the writer

	mu       sync.Mutex
	stored   []*block   // appended to or replaced, never modified, so that a copy of the slice is a snapshot
	queue    []*pending // sealed blocks
	queued   int        // bytes of the queue's buffers and values
	tail     *pending   // nil until there is a position
	dirty    bool       // the tail says more than its predecessor
	spare    [][]byte
	ensemble string
	unswept  bool   // files may have blocks that were dropped
	epoch    uint64 // advances when history is dropped as wrong, and not merely old or lost
	closed   bool
	stats    Stats
}

// pending is a block in memory.
type pending struct {
	block
	users atomic.Int32 // readers and the writer; it rises only under holdings.mu. The buffer is reused only at 0
}

// memoryBytes is what p keeps in memory.
func (p *pending) memoryBytes() int { return cap(p.records) + p.valueBytes }

func (h *holdings) wake() { concurrent.Notify(h.work) }

func (h *holdings) append(b *Batch) {
	var added block
	for _, v := range b.Values {
		added.values = append(added.values, value{v, place{rawBytes: len(v.Data)}})
		added.valueBytes += len(v.Data)
	}
	lost := len(b.Records)+added.valueBytes > h.queueBytes || len(b.Values) > maxValues || !added.note(b.Records)

	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed {
		return
	}
	if h.tail != nil && b.After < h.tail.through {
		h.stored, h.queue, h.queued, h.tail, h.dirty = nil, nil, 0, nil, false
		h.invalidateLocked()
	}
	after, fromMs, records, stampMs := b.After, b.FromMs, b.Records, cmp.Or(b.StampMs, b.TimeMs)
	if lost {
		after, fromMs, records, added = b.Through, stampMs, nil, block{}
		h.stats.Dropped++
	}
	switch t := h.tail; {
	case t == nil || after > t.through:
		if t != nil {
			h.sealLocked()
			h.stats.Gaps++
		}
		h.tail = &pending{block: block{after: after, through: after, fromMs: fromMs, untilMs: fromMs}}
		h.dirty = true
	case t.rawBytes > 0 && h.overflows(t.rawBytes+len(records), t.valueBytes+added.valueBytes),
		b.Through > t.through && timeline.StepsBack(t.untilMs, stampMs): // so that the headers show the step
		h.sealLocked()
	}
	t := h.tail
	if len(records) > 0 {
		h.addRecordsLocked(&added, records)
	}
	h.dirty = h.dirty || b.Through != t.through || b.Index != t.index
	if b.Through > t.through { // otherwise the time is not the log's
		t.advance(max(added.untilMs, stampMs))
	}
	t.through, t.index, t.timeMs, t.inherited = b.Through, b.Index, b.TimeMs, false
	if h.overflows(t.rawBytes+1, t.valueBytes) || len(t.values) >= maxValues {
		h.sealLocked()
	}
}

// overflows reports whether so many bytes of records and of values are too much for one block.
func (h *holdings) overflows(rawBytes, valueBytes int) bool {
	return rawBytes > h.blockBytes || valueBytes > min(blockValueBytes/blockBytes*h.blockBytes, h.queueBytes/minBlocks)
}

func (h *holdings) addRecordsLocked(added *block, records []byte) {
	t := h.tail
	if t.rawBytes == 0 {
		t.oldestMs = added.oldestMs
		if n := len(h.spare); n > 0 && len(records) <= h.blockBytes {
			t.records = h.spare[n-1]
			h.spare = slices.Delete(h.spare, n-1, n)
		} else {
			t.records = make([]byte, 0, max(h.blockBytes, len(records)))
		}
	}
	t.records, t.resets = append(t.records, records...), append(t.resets, added.resets...)
	t.values, t.valueBytes = append(t.values, added.values...), t.valueBytes+added.valueBytes
	t.rawBytes, t.oldestMs = len(t.records), min(t.oldestMs, added.oldestMs)
	h.dirty = true
}

// seal moves the tail to the queue, unless it has nothing new.
func (h *holdings) seal() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.sealLocked()
}

func (h *holdings) sealLocked() {
	if !h.dirty {
		return
	}
	h.queue, h.queued = append(h.queue, h.tail), h.queued+h.tail.memoryBytes()
	h.tail, h.dirty = &pending{block: h.tail.successor()}, false
	limit := h.queueBytes
	if h.stats.Problem != "" {
		limit = min(limit, failingQueueBytes)
	}
	for h.queued > limit {
		h.dequeueLocked()
		h.stats.Dropped++
		h.stats.Gaps++
	}
	if h.queued >= min(wakeBlocks*h.blockBytes, limit/minBlocks) {
		h.wake()
	}
}

func (h *holdings) dequeueLocked() {
	h.queued -= h.queue[0].memoryBytes()
	h.queue[0] = nil
	h.queue = h.queue[1:]
}

// dropQueued drops the queue up to its last block that is old.
func (h *holdings) dropQueued(isOld func(*block) bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for i, p := range slices.Backward(h.queue) {
		if isOld(&p.block) {
			for range i {
				h.dequeueLocked()
			}
			h.queue[0], h.queued = &pending{block: p.successor()}, h.queued-p.memoryBytes() // it keeps the position
			return
		}
	}
}

func (h *holdings) invalidateLocked() {
	h.epoch++
	h.unswept = true
	h.wake()
}

// keepLocked drops the stored blocks that keep rejects, and returns their number.
func (h *holdings) keepLocked(keep func(*block) bool) int {
	before := len(h.stored)
	h.stored = slices.DeleteFunc(slices.Clone(h.stored), func(b *block) bool { return !keep(b) })
	return before - len(h.stored)
}

// replace substitutes stored blocks; nil drops one. Blocks that have been dropped meanwhile stay so.
func (h *holdings) replace(with map[*block]*block) {
	h.mu.Lock()
	defer h.mu.Unlock()
	stored := make([]*block, 0, len(h.stored))
	for _, b := range h.stored {
		if other, ok := with[b]; ok {
			b = other
		}
		if b != nil {
			stored = append(stored, b)
		}
	}
	h.stored = stored
}

// blocksOf returns the blocks of a segment.
func (h *holdings) blocksOf(s *segment) []*block {
	return slices.DeleteFunc(slices.Clone(h.agenda().stored), func(b *block) bool { return b.segment != s })
}

func (h *holdings) noteEviction(subtrees []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.stats.Evicted = nil
	for _, top := range subtrees {
		h.stats.Evicted = append(h.stats.Evicted, strings.Replace(top, anyNumber, "*", 1))
	}
}

// dropSegment drops the blocks of a segment.
func (h *holdings) dropSegment(s *segment) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.keepLocked(func(b *block) bool { return b.segment != s })
	h.unswept = true
}

// dropDamaged drops a block whose bytes are wrong or gone. It reports false if the block was no longer held.
func (h *holdings) dropDamaged(damaged *block) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.keepLocked(func(b *block) bool { return b != damaged }) == 0 {
		return false
	}
	h.stats.Errors++
	h.stats.Gaps++
	h.unswept = true
	return true
}

func (h *holdings) rewind(index uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.tail == nil || h.tail.index < index {
		return
	}
	h.keepLocked(func(b *block) bool { return b.index < index })
	h.queue, h.queued = nil, 0
	h.resumeLocked()
	h.invalidateLocked()
}

// resumeLocked continues after the last stored block.
func (h *holdings) resumeLocked() {
	h.tail, h.dirty = nil, false
	if n := len(h.stored); n > 0 {
		h.tail = &pending{block: h.stored[n-1].successor()}
	}
}

// identify reports whether it has dropped another ensemble's history.
func (h *holdings) identify(ensemble string) (dropped bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if ensemble == h.ensemble || ensemble == "" {
		return false
	}
	if h.ensemble != "" {
		dropped = h.keepLocked(func(b *block) bool { return !b.inherited }) > 0
		if h.tail != nil && h.tail.inherited {
			h.tail = nil
		}
		h.invalidateLocked()
	}
	h.ensemble = ensemble
	h.wake()
	return dropped
}

func (h *holdings) countError() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.stats.Errors++
}

// agenda is what the writer has to do.
type agenda struct {
	stored   []*block
	queued   int // blocks
	dirty    bool
	unswept  bool
	ensemble string
	epoch    uint64
}

func (h *holdings) agenda() agenda {
	h.mu.Lock()
	defer h.mu.Unlock()
	return agenda{h.stored, len(h.queue), h.dirty, h.unswept, h.ensemble, h.epoch}
}

func (h *holdings) setUnswept(unswept bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.unswept = unswept
}

// head lends the writer the first block of the queue; nil if there is none, or if a sweep has to come first.
func (h *holdings) head() (p *pending, epoch uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.queue) == 0 || h.unswept {
		return nil, 0
	}
	h.queue[0].users.Add(1)
	return h.queue[0], h.epoch
}

// store adds a block that was written, unless history was invalidated since the epoch. It takes the place of p, if any.
func (h *holdings) store(b *block, p *pending, epoch uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if epoch != h.epoch {
		h.unswept = true
		return
	}
	h.stored = append(h.stored, b)
	if len(h.queue) > 0 && h.queue[0] == p {
		h.dequeueLocked()
		if p.users.Load() == 0 && cap(p.records) == h.blockBytes && len(h.spare) < spareBuffers {
			h.spare = append(h.spare, p.records[:0])
		}
	}
}

// dropSpares releases the buffers that still have records which were written.
func (h *holdings) dropSpares() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.spare = nil
}

// report publishes the state of the disk.
func (h *holdings) report(sizeBytes int64, problem string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.stats.Bytes, h.stats.Problem = sizeBytes, problem
}
