package server

import "sync/atomic"

// sweeper deletes container and TTL nodes between the replica's ticks. It runs only if Config.ReapInterval is shorter
// than a tick, as it is in the tests of many applications.
type sweeper struct {
	srv     *Server
	pending atomic.Bool // a barrier has not completed yet
}

// run reaches the loop goroutine through a barrier, so a leader without a quorum does not queue deletions.
func (w *sweeper) run() {
	for s := w.srv; s.Sleep(s.cfg.ReapInterval); {
		if s.IsLeading() && w.pending.CompareAndSwap(false, true) {
			s.rep.ReadIndex(w)
		}
	}
}

// Done implements replica.Waiter. Without an error, it is called on the loop goroutine.
func (w *sweeper) Done(_ any, err error) {
	if s := w.srv; err == nil {
		// This server's clock may be ahead of the majority's, which the ticks follow.
		s.lead.Sweep(min(s.Now().UnixMilli(), s.logTime.NowMs()+replicaTick.Milliseconds()))
	}
	w.pending.Store(false)
}
