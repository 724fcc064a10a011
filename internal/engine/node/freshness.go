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

func (f *freshness) confirmed(p readPoint) {
	if last := len(f.pending) - 1; last >= 0 && (p.index <= f.pending[last].index || last+1 >= maxBarrierRequests) {
		f.pending[last] = readPoint{max(p.index, f.pending[last].index), p.sentMs, p.ticket}
		return
	}
	f.pending = append(f.pending, p)
}

// Refresh asks for a ReadIndex if none was sent within that time, or ticket is higher than the last one. Unlike a
// barrier, it needs no batch and no memory.
func (n *Node) Refresh(withinMs int64, ticket uint64) {
	if b, f := &n.barriers, &n.freshness; b.number == 0 || n.clock.monoMs-b.sentMs >= withinMs || ticket > f.ticket {
		f.ticket, f.wanted = ticket, true
	}
}

// FreshAsOf returns a time on the monotonic clock, and the ticket of a Refresh. The state machine has applied all
// that was committed anywhere before either.
func (n *Node) FreshAsOf() (monoMs int64, ticket uint64, known bool) {
	f, reached, whole := &n.freshness, 0, !n.restoring && !n.interrupted
	for ; whole && reached < len(f.pending) && f.pending[reached].index <= n.Finished(); reached++ {
		f.known, f.reached = true, f.pending[reached]
	}
	if reached > 0 {
		f.pending = f.pending[:copy(f.pending, f.pending[reached:])]
	}
	return f.reached.sentMs, f.reached.ticket, f.known
}
