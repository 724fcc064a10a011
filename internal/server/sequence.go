package server

import (
	"log/slog"
	"sync/atomic"
	"time"

	"gopherwood/internal/state/tree"
	"gopherwood/internal/wire"
	"gopherwood/zk"
)

// sequenceGuard warns of high sequence counters, and prevents negative sequential names until the ensemble has reached
// tree.LevelSequence, from which on the state machine does that itself.
//
// The guard judges by this server's state, which lacks the creates in flight here and elsewhere. So it refuses the last
// sequenceMargin numbers too.
type sequenceGuard struct {
	srv *Server // constant

	// atomic
	high       atomic.Bool  // some counter is high
	needsLevel atomic.Bool  // and the level is not active
	deadlineNs atomic.Int64 // end of the wait for the level, shared so that a pipeline waits once; 0: not begun

	// owned by the chores
	checkAt, warnAt time.Duration   // the server's age at the next check, and when the warnings are repeated
	warned          map[string]bool // paths that were logged since then, and whether as exhausted
}

// update is called under the tree's write lock after it has changed.
func (g *sequenceGuard) update(t *tree.Tree) {
	high := tree.SequencesOf(t).AnyHigh()
	if !high && !g.high.Load() {
		return
	}
	g.high.Store(high)
	if needs := high && t.Level() < tree.LevelSequence; g.needsLevel.Swap(needs) != needs {
		g.deadlineNs.Store(0)
	}
}

// wantedLevel is the level to request, given the one that the configuration needs. That one goes first, since older
// members may support it. Only a leader requests tree.LevelSequence: an older leader would respond by activating the
// highest level that it supports, which prevents a downgrade and protects nothing.
func (g *sequenceGuard) wantedLevel(configured int) int {
	if g.needsLevel.Load() && g.srv.IsLeading() && g.srv.levelNow() >= min(configured, tree.LevelFollow) {
		return tree.LevelSequence
	}
	return configured
}

// check returns the index of the operation for which a write must be refused, or -1. It may first wait for the level,
// for up to levelPatience. The caller holds no lock.
func (g *sequenceGuard) check(ops []tree.Op) int {
	s := g.srv
	for g.needsLevel.Load() {
		i, parent := g.firstAtRisk(ops)
		if i < 0 {
			break
		}
		g.deadlineNs.CompareAndSwap(0, s.now()+int64(levelPatience))
		if s.now() >= g.deadlineNs.Load() && g.needsLevel.Load() || !s.pause(levelRetry) {
			s.noisy.warn("refused a sequential create: the parent's sequence counter may overflow, and some servers are down or "+
				"too old to prevent that; upgrade and start all servers, or delete and recreate the parent",
				"path", truncatePath(parent.Path), "counter", parent.Used)
			return i
		}
	}
	return -1
}

// firstAtRisk finds the first sequential create whose parent's counter is within sequenceMargin of its limit.
func (g *sequenceGuard) firstAtRisk(ops []tree.Op) (int, tree.Sequence) {
	if g.srv.migration.following.on.Load() { // ZooKeeper chooses the names
		return -1, tree.Sequence{}
	}
	for i := range ops {
		if op := &ops[i]; (isCreate(op.Code) || op.Code == zk.OpCreateTTL) && op.Mode.IsSequential() {
			var parent tree.Sequence
			g.srv.Read(func(t *tree.Tree) { parent = tree.SequencesOf(t).OfParent(op.Path) })
			if parent.Used >= tree.SequenceLimit-sequenceMargin {
				return i, parent
			}
		}
	}
	return -1, tree.Sequence{}
}

// refuse answers the write that r has just encoded if it must not be proposed, and reports whether it did.
func (g *sequenceGuard) refuse(r *run, h *wire.RequestHeader) bool {
	if !g.needsLevel.Load() {
		return false
	}
	r.release()
	failed := g.check(r.enc.cmd.Ops)
	if failed >= 0 {
		r.refuseOp(h, failed, zk.ErrNodeExists)
	}
	return failed >= 0
}

// refuseForwarded is refuse for a write from a standby ZooKeeper, which needs a transaction even for a failure. It
// replaces the create by one of the root, which fails in every release, and reports whether it changed cmd.
func (g *sequenceGuard) refuseForwarded(cmd *tree.Command) bool {
	failed := g.check(cmd.Ops)
	if failed >= 0 {
		cmd.Ops[failed] = tree.Op{Code: zk.OpCreate, Path: zk.Root, ACL: zk.OpenACL()}
	}
	return failed >= 0
}

// warn logs a counter when it becomes high, when it is exhausted, and again every sequenceWarnInterval.
func (g *sequenceGuard) warn(log *slog.Logger, age time.Duration) {
	if !g.high.Load() || age < g.checkAt {
		return
	}
	g.checkAt = age + sequenceCheckInterval
	if age >= g.warnAt {
		g.warnAt, g.warned = age+sequenceWarnInterval, make(map[string]bool)
	}
	var highest []tree.Sequence
	g.srv.Read(func(t *tree.Tree) { highest = tree.SequencesOf(t).Highest(MaxReportedSequences) })
	for _, seq := range highest {
		if exhausted, ok := g.warned[seq.Path]; !seq.IsHigh() || ok && exhausted == seq.IsExhausted() {
			continue
		}
		g.warned[seq.Path] = seq.IsExhausted()
		msg := "a znode's sequence counter is running out, and sequential creates under it will then fail"
		if seq.IsExhausted() {
			msg = "a znode's sequence counter is exhausted, so sequential creates under it fail"
		}
		log.Warn(msg+"; move its clients to a new parent, or stop them and recreate it",
			"path", truncatePath(seq.Path), "counter", seq.Used, "remaining", tree.SequenceLimit-seq.Used)
	}
}

// failedMulti is the reply record of a multi of n operations, of which the one at index failed has failed with code.
func failedMulti(n, failed int, code zk.Code) (b []byte) {
	for i := range n {
		m := wire.MultiResult{Type: zk.OpError}
		if i == failed {
			m.Err = code
		} else if i > failed {
			m.Err = zk.ErrRuntimeInconsistency
		}
		b = m.Append(b)
	}
	return wire.AppendMultiEnd(b)
}

func truncatePath(path string) string { return path[:min(len(path), maxLoggedPath)] }
