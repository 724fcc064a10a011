package historyserver

import (
	"fmt"
	"sync/atomic"

	"gopherwood/internal/coord/history/journal"
	"gopherwood/internal/coord/state"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/replica"
)

// Recording passes the tree's changes to the journal, in batches of whole log entries. After a restart it is paused while
// the log repeats what the journal has. Its fields and methods are guarded by the tree's write lock, unless noted.
type Recording struct {
	cfg      *Config          // constant
	journal  *journal.Journal // constant; nil: history is disabled
	held     journal.Position // the journal's end at the start; written only before started
	started  atomic.Bool
	recorder tree.Recorder

	after   int64  // the zxid up to which the journal has been given everything
	index   uint64 // of the last entry
	timeMs  int64  // the log's time at that entry, which identifies it
	stampMs int64  // of its changes
	fromMs  int64  // since when the state at after is known to be current, if it follows a gap
}

// init returns the options of the tree to be recorded.
func (r *Recording) init(cfg *Config) tree.Options {
	o := state.TreeOptions
	r.cfg, r.journal = cfg, cfg.Journal
	if r.journal != nil {
		r.held, r.recorder = r.journal.Position(), tree.Recorder{Exclude: cfg.Exclude, Paused: true, Detach: tree.IsStable}
		o.Recorder = &r.recorder
	}
	return o
}

// Next is called before each command is applied, with the stamp that its changes get.
func (r *Recording) Next(c *replica.Command, stampMs int64) {
	if r.journal == nil || c.Index == r.index {
		r.stampMs = stampMs // the stamp changes within the entry that raises the feature level
		return
	}
	switch {
	case !r.recorder.Paused:
		if r.recorder.Len() >= historyBatchBytes || stampMs < r.stampMs {
			r.Flush()
		}
	case c.Index > r.held.Index:
		r.start(c.TimeMs, stampMs)
	case !r.wasRecorded(c, stampMs):
		r.rewind(c.Index)
		r.start(c.TimeMs, stampMs)
	}
	r.index, r.timeMs, r.stampMs = c.Index, c.TimeMs, stampMs
	if limit := r.cfg.Limit; limit != nil {
		// Records copy old values and ACLs, so a short multi could otherwise get every server killed, and again at each
		// restart. The journal's queue has the same bound, and would drop more anyway.
		r.recorder.Room = limit.Plan().Buffer()
	}
}

// wasRecorded reports whether an entry can be the one that the journal has at its index: it is not later than the journal's
// end. While the log's time stands still, only the stamps tell.
func (r *Recording) wasRecorded(c *replica.Command, stampMs int64) bool {
	return c.TimeMs <= r.held.TimeMs && (stampMs >= c.TimeMs || stampMs <= r.held.StampMs+maxLogAheadMs)
}

// rewind drops what the journal has and the log has lost.
func (r *Recording) rewind(index uint64) {
	r.cfg.Log.Warn("the history contains writes that the log has lost (forceSync=no, or an old copy of the log); discarding its newest part", "index", index)
	r.journal.Rewind(index)
	r.held = r.journal.Position()
}

// start ends the pause. The state is current at stampMs, when the log's time is at most timeMs.
func (r *Recording) start(timeMs, stampMs int64) {
	r.recorder.Paused = false
	r.index, r.timeMs = max(r.index, r.held.Index), max(r.timeMs, r.held.TimeMs, timeMs)
	r.jump(stampMs)
	r.started.Store(true)
}

// jump continues from the tree's state, which is current at timeMs. If the journal ends earlier, that is a gap.
func (r *Recording) jump(timeMs int64) {
	r.after, r.fromMs = r.cfg.Store.Tree.LastZxid(), timeMs
	if r.after == 0 {
		r.fromMs = 0
	}
	r.journal.Append(journal.Batch{After: r.after, Through: r.after, Index: r.index, FromMs: r.fromMs, TimeMs: max(r.timeMs, timeMs), StampMs: timeMs})
}

// Restored is called after a snapshot has replaced the state.
func (r *Recording) Restored() {
	if r.journal != nil && !r.recorder.Paused {
		r.jump(r.cfg.Runner.Now().UnixMilli())
	}
}

// Flush passes on what was recorded. It is called between entries.
func (r *Recording) Flush() {
	if r.journal == nil || r.recorder.Paused {
		return
	}
	taken := r.recorder.Take()
	b := journal.Batch{After: r.after, Through: r.cfg.Store.Tree.LastZxid(), Index: r.index, FromMs: r.fromMs, TimeMs: r.timeMs, StampMs: r.stampMs, Records: taken.Records}
	b.Values = taken.Values
	if taken.Restart != 0 {
		b.After, b.FromMs = taken.Restart-1, r.stampMs
	}
	if taken.Lost {
		r.cfg.Log.Warn("a transaction changed too much data to be recorded, so the history has a gap",
			"after", fmt.Sprintf("%#x", b.After), "through", fmt.Sprintf("%#x", b.Through), "room_under_memory_limit", r.recorder.Room)
	}
	if taken.Lost || b.Through < b.After { // the latter: an empty tree was loaded from ZooKeeper
		r.jump(r.stampMs)
	} else if b.Through > b.After {
		r.journal.Append(b)
		r.after, r.fromMs = b.Through, r.stampMs
	}
}

// CaughtUp ends the pause once the server has applied everything that was committed before it started. The caller holds no
// lock.
func (r *Recording) CaughtUp() {
	if r.journal == nil || r.started.Load() {
		return
	}
	r.cfg.Store.Mu.Lock()
	defer r.cfg.Store.Mu.Unlock()
	if !r.recorder.Paused {
		return
	}
	if r.cfg.Store.Tree.LastZxid() < r.held.Zxid {
		r.rewind(min(r.index+1, r.held.Index))
	}
	nowMs := r.cfg.Runner.Now().UnixMilli()
	r.start(nowMs, nowMs)
}

// IsReadable reports whether the tree, whose ACLs protect the journal, is not behind it. The caller holds no lock.
func (r *Recording) IsReadable() (readable bool) {
	if r.journal == nil || r.started.Load() {
		return true
	}
	r.cfg.Store.Read(func(t *tree.Tree) { readable = t.LastZxid() >= r.held.Zxid && r.held.Zxid > 0 })
	return readable
}

// Sync makes the journal durable before a snapshot allows the log to be truncated. The caller holds no lock.
func (r *Recording) Sync() {
	if r.journal != nil {
		_ = r.journal.Sync() // it logs failures, which leave a gap at worst
	}
}
