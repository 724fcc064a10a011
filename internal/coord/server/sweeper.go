package server

import (
	"sync/atomic"

	"gopherwood/internal/engine/replica"
)

// runSweeper deletes container and TTL nodes between the replica's ticks. It runs only if Config.ReapInterval is
// shorter than a tick, as it is in the tests of many applications. It reaches the loop goroutine through a barrier, so
// a leader without a quorum does not queue deletions.
func (s *Server) runSweeper() {
	var pending atomic.Bool // a barrier has not completed yet
	sweep := replica.WaiterFunc(func(_ any, err error) {
		if err == nil { // this is the loop goroutine
			// This server's clock may be ahead of the majority's, which the ticks follow.
			s.lead.Sweep(min(s.Now().UnixMilli(), s.LogTime().NowMs()+replicaTick.Milliseconds()))
		}
		pending.Store(false)
	})
	for s.Sleep(s.cfg.ReapInterval) {
		if s.IsLeading() && pending.CompareAndSwap(false, true) {
			s.rep.ReadIndex(sweep)
		}
	}
}
