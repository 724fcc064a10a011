package server

import (
	"context"
	"sync/atomic"
	"time"
)

// replayGuard takes a snapshot after a burst of multis, so that a restart has little to replay: replaying an operation
// costs several times as much as loading a znode. The replica does the same after a burst of single writes, but it counts
// commands and cannot see what they contain.
type replayGuard struct {
	// atomic
	ops     atomic.Int64 // in multis applied since the start
	covered atomic.Int64 // those that the last snapshot contains
	busy    atomic.Bool  // a snapshot is being taken

	// owned by the chores
	checkAt time.Duration // the server's age at the next check
	seen    int64         // ops at the last one
}

// isDue reports whether the burst is over and was large, relative to a tree of so many nodes.
func (g *replayGuard) isDue(age time.Duration, nodes func() int) bool {
	if age < g.checkAt {
		return false
	}
	ops := g.ops.Load()
	recent, pending := ops-g.seen, ops-g.covered.Load()
	g.checkAt, g.seen = age+replayCheckInterval, ops
	return recent <= replayCalmOps && pending >= replayMinOps && pending >= int64(nodes()/replayShare) && !g.busy.Load()
}

func (g *replayGuard) housekeep(s *Server, age time.Duration) {
	nodes := func() int {
		s.Mu.RLock()
		defer s.Mu.RUnlock()
		return s.Tree.NodeCount()
	}
	if !s.Attached.Load() || !s.IsServing() || !g.isDue(age, nodes) {
		return
	}
	g.busy.Store(true)
	g.covered.Store(g.seen) // also if it fails: the replica reports that, and tries again
	s.Go(func() {
		defer g.busy.Store(false)
		_ = s.rep.Snapshot(context.Background())
	})
}

// cover notes a snapshot that contains so many operations.
func (g *replayGuard) cover(ops int64) {
	if ops > g.covered.Load() {
		g.covered.Store(ops)
	}
}
