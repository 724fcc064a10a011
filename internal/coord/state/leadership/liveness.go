package leadership

import (
	"cmp"
	"iter"
	"slices"
)

// entry is the clock of a session.
type entry struct {
	id         int64
	dueMs      int64
	timeoutMs  int64
	sinceMs    int64 // when its timeout began to count
	promisedMs int64 // it does not expire before this time of the monotonic clock
	forgiven   bool  // for a pause of the leader, since it was heard last
	excused    bool  // for the silence of its server, likewise
	expiring   bool  // Tick has reported it as due, so its expiry may be in the log
}

// liveness knows when each session is due. It follows everything that happens only while this server leads.
//
// Invariant: every dueMs is a multiple of the tick and >= nextMs.
type liveness struct {
	opts Options

	leading bool
	nowMs   int64
	nextMs  int64 // the next tick

	byID     map[int64]int // places in sessions
	sessions []entry       // in no order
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
	l.byID = make(map[int64]int)
	l.start(nowMs)
	for id, timeoutMs := range sessions {
		l.Add(id, timeoutMs)
	}
}

// Follow ends: another server leads, or none. Everything is forgotten.
func (l *liveness) Follow() { *l = liveness{opts: l.opts} }

// start puts the clock to nowMs.
func (l *liveness) start(nowMs int64) {
	l.nowMs = nowMs
	l.nextMs = l.roundUp(nowMs)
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
	if !known {
		i, l.sessions = len(l.sessions), append(l.sessions, entry{})
		l.byID[id] = i
	}
	l.sessions[i] = entry{id: id, timeoutMs: max(1, int64(timeoutMs))}
	l.promise(&l.sessions[i])
	l.restart(i)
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
func (l *liveness) restart(i int) {
	e := &l.sessions[i]
	e.sinceMs, e.dueMs = l.nowMs, l.roundUp(l.nowMs+e.timeoutMs)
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
		if e := &l.sessions[i]; !yield(e.id, e.dueMs) {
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
	last := len(l.sessions) - 1
	l.sessions[i], l.byID[l.sessions[last].id] = l.sessions[last], i
	l.sessions = l.sessions[:last]
	delete(l.byID, id)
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

// expire appends the sessions that are due at a tick to dst, and makes them due at a later one.
func (l *liveness) expire(tickMs int64, dst []int64) []int64 {
	for i := range l.sessions {
		switch e := &l.sessions[i]; {
		case e.dueMs > tickMs:
		case l.opts.MonotonicMs != nil && l.opts.MonotonicMs() <= e.promisedMs:
			e.dueMs += l.opts.TickMs
		default:
			dst, e.expiring = append(dst, e.id), true
			e.dueMs += retryTicks * l.opts.TickMs
		}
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
		if e.forgiven {
			e.sinceMs += gap
		} else {
			e.sinceMs, e.forgiven = nowMs, true
		}
		e.dueMs = l.roundUp(max(nowMs, e.sinceMs+e.timeoutMs))
	}
}
