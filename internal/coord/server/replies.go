package server

import (
	"math/bits"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/coord/admission"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// segment is an immutable part of a reply that connections share: a large value, or an encoded listing.
type segment struct {
	// constant
	key     segmentKey
	data    []byte
	version listingVersion    // of a listing
	tail    wire.PageResponse // of a page

	refs    int         // splices, and one for the cache; guarded by replyMemory.mu
	charged atomic.Bool // it counts in replyMemory.total, which a value does not while the tree has it too
}

type segmentKey struct {
	path      string
	listing   bool
	filter    wire.ListFilter
	paged     bool // the listing is a first page of about pageBytes
	pageBytes int
}

// listingVersion changes whenever a znode's children do.
type listingVersion struct {
	czxid, pzxid       int64
	cversion, children int32
}

func listingVersionOf(s *zk.Stat) listingVersion {
	return listingVersion{s.Czxid, s.Pzxid, s.Cversion, s.NumChildren}
}

// replyMemory shares large replies, and accounts for the memory of unsent output (docs/decisions/backpressure.md).
// Its mutex is taken last.
type replyMemory struct {
	// constant
	cfg    *Config
	memory *admission.Memory
	conns  *atomic.Int64 // how many there are

	// atomic
	total    atomic.Int64 // bytes of charged segments, and of connections' own buffers from outLow on
	outdated atomic.Int64 // of those, values that the tree has replaced or deleted
	lent     atomic.Int64 // bytes of replies that were admitted although total was over the budget
	values   atomic.Int32 // how many of current are values
	waiting  atomic.Int32 // readers that wait for total to fall

	mu sync.Mutex
	// guarded by mu
	current     map[segmentKey]*segment // the latest segment of each key, while it has references
	cached      []*segment              // listings, oldest first
	cachedBytes int64
	versions    map[string]int // how many outdated values each path has
}

// budget is the total from which on reads that need much memory wait.
func (m *replyMemory) budget() int64 {
	if room := m.memory.Buffers(); room != 0 {
		return min(replyBuffers*room, m.cfg.MaxOutTotal)
	}
	return m.cfg.MaxOutTotal
}

func (m *replyMemory) isFull() bool { return m.total.Load() > m.budget() }

// isOverrun reports whether output that cannot wait, such as events, has taken the total far beyond the budget.
func (m *replyMemory) isOverrun() bool { return m.total.Load() > overrunFactor*m.budget() }

// shedEvents runs on the loop. It closes the connections with most of the batch's events until the rest fit the budget.
func (m *replyMemory) shedEvents(l *loopState) {
	for l.burstBytes > 0 && int64(l.burstBytes) > m.budget() {
		c := slices.MaxFunc(l.dirty, func(a, b *conn) int { return a.burstBytes - b.burstBytes })
		l.burstBytes -= c.burstBytes
		c.burstBytes = 0
		c.mu.Lock()
		c.killLocked("watch events exceed the memory for output, and it has the largest backlog")
		c.dropOutputLocked() // its reader may be waiting for the end of the batch
		c.mu.Unlock()
	}
}

// isNeeded reports whether the server, or other clients, cannot wait for output that has been stalled for so long.
func (m *replyMemory) isNeeded(stalled time.Duration) bool {
	return m.isFull() &&
		((stalled >= scarceWriteTimeout && m.isScarce()) || (stalled >= awaitedWriteTimeout && m.waiting.Load() > 0))
}

// isScarce reports whether the process is running out of memory.
func (m *replyMemory) isScarce() bool {
	if limit := m.cfg.Memory; limit != nil && limit.Plan().Limit != 0 {
		return limit.Live() >= limit.Plan().Heap
	}
	return m.isOverrun()
}

// readingPace is how fast a client has taken its latest backlog.
type readingPace uint8

const (
	paceUnknown readingPace = iota
	pacePrompt
	paceSlow
)

// borrow reports whether a reply may be admitted beyond the budget, and adds it to lent if so. That keeps slow readers
// from delaying other clients. New clients may turn out to be slow, so they get only half of what can be lent.
func (m *replyMemory) borrow(pace readingPace, size int) bool {
	limit := m.budget() / lendingShare
	switch pace {
	case paceSlow:
		return false
	case paceUnknown:
		limit /= 2
	}
	if m.lent.Add(int64(size))-int64(size) >= limit {
		m.lent.Add(-int64(size))
		return false
	}
	return true
}

// exceedsShare reports whether a connection with such a backlog must stop executing reads. All shares together are
// half of the budget, so that clients that do not read cannot use it up with ordinary replies.
func (m *replyMemory) exceedsShare(backlog int) bool {
	return backlog > outLow && (backlog > outHigh || int64(backlog)*int64(m.conns.Load()) > m.budget()/2)
}

// socketShare is how many bytes the kernel may buffer for one connection. It is a power of two, so it rarely changes.
func (m *replyMemory) socketShare() int {
	all := int64(maxSocketTotal)
	if limit := m.cfg.Memory; limit != nil && limit.Plan().Limit != 0 {
		all = min(all, limit.Plan().Sockets())
	}
	share := max(all/max(int64(m.conns.Load()), minSocketShares), minSocketBytes)
	return 1 << (bits.Len64(uint64(share)) - 1)
}

// value returns a reference to a znode's stable data. The caller holds the tree's lock. In cheap mode the result is nil
// if old values have used up the budget, and this one is likely to become another of them.
func (m *replyMemory) value(path string, data []byte, mode readMode) *segment {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.current[segmentKey{path: path}]
	if s == nil || &s.data[0] != &data[0] {
		if mode == readIfCheap && m.isFull() && m.outdated.Load() > m.budget()/2 && (m.versions[path] > 0 || m.isScarce()) {
			return nil
		}
		m.outdateLocked(s)
		s = &segment{key: segmentKey{path: strings.Clone(path)}, data: data}
		m.current[s.key] = s
		m.values.Add(1)
	}
	s.refs++
	return s
}

// listing returns a reference to that version of a listing, or nil.
func (m *replyMemory) listing(key segmentKey, version listingVersion) *segment {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.current[key]
	if s == nil || s.version != version {
		return nil
	}
	s.refs++
	return s
}

// addListing shares a new listing, and gives the caller a reference. The caller holds the tree's lock.
func (m *replyMemory) addListing(s *segment) {
	m.mu.Lock()
	defer m.mu.Unlock()
	s.key.path = strings.Clone(s.key.path)
	m.outdateLocked(m.current[s.key])
	m.current[s.key], s.refs = s, 1
	s.charged.Store(true)
	m.total.Add(s.cost())
	room := min(m.budget()/listingCacheShare, maxListingCacheBytes)
	if s.cost() <= room {
		s.refs++
		m.cached, m.cachedBytes = append(m.cached, s), m.cachedBytes+s.cost()
	}
	for len(m.cached) > maxCachedListings || m.cachedBytes > room {
		m.uncacheLocked(0)
	}
}

// dropCache frees the listings that no connection is sending.
func (m *replyMemory) dropCache() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for len(m.cached) > 0 {
		m.uncacheLocked(0)
	}
}

// changed charges the values that a command has replaced or deleted while they were being sent.
func (m *replyMemory) changed(events []tree.Event) {
	if m.values.Load() == 0 {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for i := range events {
		if ev := &events[i]; ev.Type != zk.EventNodeChildrenChanged {
			m.outdateLocked(m.current[segmentKey{path: ev.Path}])
		}
	}
}

// reset forgets all segments when the tree is replaced, since versions may then repeat.
func (m *replyMemory) reset() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, s := range m.current {
		m.outdateLocked(s)
	}
}

// partOf is the part of the total that splices have. A segment is divided among those that refer to it.
func (m *replyMemory) partOf(splices []splice) (bytes int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, s := range splices {
		if s.charged.Load() {
			bytes += int(s.cost()) / max(s.refs, 1)
		}
	}
	return bytes
}

// release drops the references of splices.
func (m *replyMemory) release(splices []splice) {
	if len(splices) == 0 {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, s := range splices {
		m.releaseLocked(s.segment)
	}
}

func (m *replyMemory) releaseLocked(s *segment) {
	if s.refs--; s.refs > 0 {
		return
	}
	if m.current[s.key] == s {
		delete(m.current, s.key)
	}
	if !s.charged.Load() {
		m.values.Add(-1)
		return
	}
	m.total.Add(-s.cost())
	if !s.key.listing {
		m.outdated.Add(-s.cost())
		if m.versions[s.key.path]--; m.versions[s.key.path] == 0 {
			delete(m.versions, s.key.path)
		}
	}
}

// outdateLocked stops handing out a current segment. s may be nil.
func (m *replyMemory) outdateLocked(s *segment) {
	if s == nil {
		return
	}
	delete(m.current, s.key)
	if !s.key.listing {
		s.charged.Store(true)
		m.values.Add(-1)
		m.total.Add(s.cost())
		m.outdated.Add(s.cost())
		m.versions[s.key.path]++
	} else if i := slices.Index(m.cached, s); i >= 0 {
		m.uncacheLocked(i)
	}
}

func (m *replyMemory) uncacheLocked(i int) {
	s := m.cached[i]
	m.cached, m.cachedBytes = slices.Delete(m.cached, i, i+1), m.cachedBytes-s.cost()
	m.releaseLocked(s)
}

func (s *segment) cost() int64 { return int64(cap(s.data)) }
