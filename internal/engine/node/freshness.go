package node

// freshness is how recent the state machine's state is known to be. Every answer to a ReadIndex says that an index covers all
// that was committed when the request was sent. Times are on the monotonic clock.
type freshness struct {
	known   bool
	reached readPoint   // the last that the state machine has reached
	pending []readPoint // ascending; the state machine has not reached them
	wanted  bool        // the next ReadIndex is due, although no barrier may wait
	ticket  uint64      // of the last Refresh
}

type readPoint struct {
	index  uint64
	sentMs int64
	ticket uint64
}

// join returns a point that stands for both. One under the lease may precede the answer to an earlier request.
func (p readPoint) join(o readPoint) readPoint {
	return readPoint{max(p.index, o.index), max(p.sentMs, o.sentMs), max(p.ticket, o.ticket)}
}

func (f *freshness) confirmed(p readPoint) {
	if last := len(f.pending) - 1; last >= 0 && (p.index <= f.pending[last].index || last+1 >= maxBarrierRequests) {
		f.pending[last] = f.pending[last].join(p)
		return
	}
	f.pending = append(f.pending, p)
}

// Refresh asks for a ReadIndex if none was sent within that time, or ticket is higher than the last one. Unlike a
// barrier, it needs no batch and no memory. Under a lease it needs no message either, so the ticket must be from before
// the clocks of the last Now were read.
func (n *Node) Refresh(withinMs int64, ticket uint64) {
	b, f := &n.barriers, &n.freshness
	if left := n.LeaseLeftMs(); left > 0 && ticket > f.ticket {
		f.confirmed(readPoint{n.KnownCommit(), n.clock.monoMs, ticket})
		f.ticket, f.wanted = ticket, f.wanted || left <= ReadLeaseMs/2 && len(b.inflight) == 0
	} else if b.number == 0 || n.clock.monoMs-b.sentMs >= withinMs || ticket > f.ticket {
		f.ticket, f.wanted = ticket, true
	}
}

// FreshAsOf returns a time on the monotonic clock, and the ticket of a Refresh. The state machine has applied all
// that was committed anywhere before either.
func (n *Node) FreshAsOf() (monoMs int64, ticket uint64, known bool) {
	f, reached, whole := &n.freshness, 0, !n.restoring && !n.interrupted
	for ; whole && reached < len(f.pending) && f.pending[reached].index <= n.Finished(); reached++ {
		f.known, f.reached = true, f.reached.join(f.pending[reached])
	}
	if reached > 0 {
		f.pending = f.pending[:copy(f.pending, f.pending[reached:])]
	}
	return f.reached.sentMs, f.reached.ticket, f.known
}
