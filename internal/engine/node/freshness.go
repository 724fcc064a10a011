package node

// freshness is how recent the state machine's state is known to be. Every answer to a ReadIndex says that an index covers all
// that was committed when the request was sent. Times are on the monotonic clock.
type freshness struct {
	known   bool
	asOfMs  int64
	pending []readPoint // ascending; the state machine has not reached them
	wanted  bool        // the next ReadIndex is due, although no barrier may wait
}

type readPoint struct {
	index  uint64
	sentMs int64
}

func (f *freshness) confirmed(p readPoint) {
	if last := len(f.pending) - 1; last >= 0 && (p.index <= f.pending[last].index || last+1 >= maxBarrierRequests) {
		f.pending[last] = readPoint{max(p.index, f.pending[last].index), p.sentMs}
		return
	}
	f.pending = append(f.pending, p)
}

// Refresh asks for a ReadIndex, unless one was sent within that time. It does not call the state machine.
func (n *Node) Refresh(withinMs int64) {
	if b := &n.barriers; b.number == 0 || n.clock.monoMs-b.sentMs >= withinMs {
		n.freshness.wanted = true
	}
}

// FreshAsOf is a time on the monotonic clock such that the state machine has applied all that was committed anywhere before it.
func (n *Node) FreshAsOf() (monoMs int64, known bool) {
	f, reached := &n.freshness, 0
	for ; reached < len(f.pending) && f.pending[reached].index <= n.Finished() && !n.restoring; reached++ {
		f.known, f.asOfMs = true, f.pending[reached].sentMs
	}
	if reached > 0 {
		f.pending = f.pending[:copy(f.pending, f.pending[reached:])]
	}
	return f.asOfMs, f.known
}
