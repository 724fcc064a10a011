package server

import (
	"log/slog"
	"sync/atomic"
	"time"

	"gopherwood/internal/coord/state"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// sequenceMonitor warns of high sequence counters.
type sequenceMonitor struct {
	high atomic.Bool // some counter is high

	// owned by the chores
	checkAt, warnAt time.Duration   // the server's age at the next check, and when the warnings are repeated
	warned          map[string]bool // paths that were logged since then, and whether as exhausted
}

// warn logs a counter when it becomes high, when it is exhausted, and again every sequenceWarnInterval.
func (g *sequenceMonitor) warn(store *state.Store, log *slog.Logger, age time.Duration) {
	if !g.high.Load() || age < g.checkAt {
		return
	}
	g.checkAt = age + sequenceCheckInterval
	if age >= g.warnAt {
		g.warnAt, g.warned = age+sequenceWarnInterval, make(map[string]bool)
	}
	var highest []tree.Sequence
	store.Read(func(t *tree.Tree) { highest = tree.SequencesOf(t).Highest(MaxReportedSequences) })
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
