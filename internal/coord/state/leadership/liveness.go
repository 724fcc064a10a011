package leadership

import (
	"cmp"
	"iter"
	"slices"
)

// none ends a list; index 0 of sessions is not used.
const none = 0

// entry is a session in its bucket. A free entry links by next.
type entry struct {
	id         int64
	dueMs      int64
	timeoutMs  int64
	sinceMs    int64 // when its timeout began to count
	promisedMs int64 // it does not expire before this time of the monotonic clock
	forgiven   bool  // for a pause of the leader, since it was heard last
	excused    bool  // for the silence of its server, likewise
	expiring   bool  // Tick has reported it as due, so its expiry may be in the log
	next, prev uint32
}

// liveness knows when each session is due. It follows everything that happens only while this server leads.
//
// Invariants: a session is in the bucket of its dueMs; dueMs is a multiple of the tick and >= nextMs.
type liveness struct {
	opts Options

	leading bool
	nowMs   int64
	nextMs  int64 // the bucket that is due next

	byID     map[int64]uint32
	sessions []entry
	free     uint32
	buckets  map[int64]uint32 // dueMs ─▶ first session
}

// New is a liveness that does not lead.
func newLiveness(o Options) *liveness {
	o.TickMs = cmp.Or(o.TickMs, DefaultTickMs)
	o.PauseMs = cmp.Or(o.PauseMs, o.TickMs/2)
	return &liveness{opts: o}
}

// Lead begins: sessions are all that exist, as (id, timeout in ms), and each of them has its full timeout from now on.
func (l *liveness) Lead(nowMs int64, sessions iter.Seq2[int64, int32]) {
	l.Follow()
	l.leading = true
	l.byID = make(map[int64]uint32)
	l.sessions = make([]entry, 1)
	l.start(nowMs)
	for id, timeoutMs := range sessions {
		l.Add(id, timeoutMs)
	}
}

// Follow ends: another server leads, or none. Everything is forgotten.
func (l *liveness) Follow() { *l = liveness{opts: l.opts} }

// start empties the buckets and puts the clock to nowMs.
func (l *liveness) start(nowMs int64) {
	l.nowMs = nowMs
	l.nextMs = l.roundUp(nowMs)
	l.buckets = make(map[int64]uint32)
}

// roundUp is the first tick after ms.
func (l *liveness) roundUp(ms int64) int64 { return (ms/l.opts.TickMs + 1) * l.opts.TickMs }

// Add watches over a session that was created; one that is known already gets the new timeout. Nothing happens on a
// follower.
func (l *liveness) Add(id int64, timeoutMs int32) {
	if !l.leading {
		return
	}
	i, known := l.byID[id]
	if known && l.sessions[i].expiring {
		return
	}
	if known {
		l.unlink(i)
	} else {
		i = l.alloc()
		l.byID[id] = i
	}
	e := entry{id: id, timeoutMs: max(1, int64(timeoutMs)), sinceMs: l.nowMs} // 0 marks a free entry
	l.promise(&e)
	l.sessions[i] = e
	l.link(i, l.roundUp(l.nowMs+e.timeoutMs))
}

// Touch is a sign of life: the session has its full timeout again. An unknown one is ignored. So is one that is
// expiring: it can never be revalidated, so it has to become due again if its expiry was lost.
func (l *liveness) Touch(id int64) {
	i, ok := l.byID[id]
	if !ok || l.sessions[i].expiring {
		return
	}
	l.sessions[i].forgiven, l.sessions[i].excused = false, false
	l.restart(i)
}

// Excuse gives a session whose server is silent its full timeout, once for each sign of life, and reports whether it
// has. Otherwise a dead client's session would last for as long as its server keeps failing.
func (l *liveness) Excuse(id int64) bool {
	i, ok := l.byID[id]
	if !ok || l.sessions[i].expiring || l.sessions[i].excused {
		return false
	}
	l.sessions[i].excused = true
	l.restart(i)
	return true
}

// restart makes a session's timeout count from now.
func (l *liveness) restart(i uint32) {
	e := &l.sessions[i]
	e.sinceMs = l.nowMs
	if due := l.roundUp(l.nowMs + e.timeoutMs); due != e.dueMs {
		l.unlink(i)
		l.link(i, due)
	}
}

// Revalidate is Touch, and reports whether the session is sure to have its full timeout.
func (l *liveness) Revalidate(id int64) bool {
	l.Touch(id)
	i, known := l.byID[id]
	if !known || l.sessions[i].expiring {
		return false
	}
	l.promise(&l.sessions[i])
	return true
}

// promise keeps a session for its timeout from this instant on, because servers answer its client on that assumption.
func (l *liveness) promise(e *entry) {
	if l.opts.MonotonicMs != nil {
		e.promisedMs = l.opts.MonotonicMs() + e.timeoutMs + e.timeoutMs/promiseMarginDivisor
	}
}

// Walk yields every session and when it is due, in no particular order, until yield returns false.
func (l *liveness) Walk(yield func(id, dueMs int64) bool) {
	for i := range l.sessions {
		if e := &l.sessions[i]; e.timeoutMs > 0 && !yield(e.id, e.dueMs) {
			return
		}
	}
}

// Remove forgets a session that was closed or has expired.
func (l *liveness) Remove(id int64) {
	i, ok := l.byID[id]
	if !ok {
		return
	}
	l.unlink(i)
	delete(l.byID, id)
	l.sessions[i] = entry{next: l.free}
	l.free = i
}

// Tick says that it is nowMs and appends to dst the sessions that are due, in the order of their ids. They stay known
// until Remove, and are due again some ticks later. It should be called several times per tick.
func (l *liveness) Tick(nowMs int64, dst []int64) []int64 {
	if !l.leading {
		return dst
	}
	gap := nowMs - l.nowMs
	if gap < 0 || gap > l.opts.PauseMs {
		l.forgive(nowMs)
		return dst
	}
	l.nowMs = nowMs
	before := len(dst)
	for ; l.nextMs <= nowMs; l.nextMs += l.opts.TickMs {
		dst = l.expire(l.nextMs, dst)
	}
	slices.Sort(dst[before:])
	return dst
}

// expire empties a bucket into dst and puts its sessions into a later one.
func (l *liveness) expire(bucket int64, dst []int64) []int64 {
	i := l.buckets[bucket]
	delete(l.buckets, bucket)
	for i != none {
		next := l.sessions[i].next
		if e := &l.sessions[i]; l.opts.MonotonicMs != nil && l.opts.MonotonicMs() <= e.promisedMs {
			l.link(i, bucket+l.opts.TickMs)
		} else {
			dst, e.expiring = append(dst, e.id), true
			l.link(i, bucket+retryTicks*l.opts.TickMs)
		}
		i = next
	}
	return dst
}

// forgive gives everyone who was heard before this pause the full timeout from nowMs on: nobody was heard while the
// leader stood still. Who was not, since an earlier pause, gets what was left and the length of this one, or it would
// live for as long as there is a pause in every timeout.
func (l *liveness) forgive(nowMs int64) {
	gap := nowMs - l.nowMs
	l.start(nowMs)
	for i := range l.sessions {
		e := &l.sessions[i]
		if e.timeoutMs == 0 {
			continue
		}
		if e.forgiven {
			e.sinceMs += gap
		} else {
			e.sinceMs, e.forgiven = nowMs, true
		}
		l.link(uint32(i), l.roundUp(max(nowMs, e.sinceMs+e.timeoutMs)))
	}
}

func (l *liveness) alloc() uint32 {
	i := l.free
	if i == none {
		l.sessions = append(l.sessions, entry{})
		return uint32(len(l.sessions) - 1)
	}
	l.free = l.sessions[i].next
	return i
}

// link puts a session at the head of the bucket of dueMs.
func (l *liveness) link(i uint32, dueMs int64) {
	e := &l.sessions[i]
	e.dueMs = dueMs
	e.prev, e.next = none, l.buckets[dueMs]
	if e.next != none {
		l.sessions[e.next].prev = i
	}
	l.buckets[dueMs] = i
}

// unlink takes a session out of its bucket.
func (l *liveness) unlink(i uint32) {
	e := &l.sessions[i]
	if e.next != none {
		l.sessions[e.next].prev = e.prev
	}
	switch {
	case e.prev != none:
		l.sessions[e.prev].next = e.next
	case e.next != none:
		l.buckets[e.dueMs] = e.next
	default:
		delete(l.buckets, e.dueMs)
	}
}
