package sim

import (
	"context"
	"errors"
	"slices"

	"gopherwood/history/change"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/sim/engine"
	"gopherwood/zk"
)

// HistoryStats count what happened to the history.
type HistoryStats struct {
	Pages, Transactions, Gaps, Bridged, Resolved, Faults, Revivals int
}

func (s *HistoryStats) fields() []engine.StatField {
	return []engine.StatField{
		{Name: "history pages", N: &s.Pages}, {Name: "transactions read", N: &s.Transactions},
		{Name: "history gaps", N: &s.Gaps}, {Name: "gaps bridged", N: &s.Bridged},
		{Name: "times resolved", N: &s.Resolved}, {Name: "journal faults", N: &s.Faults},
		{Name: "revivals", N: &s.Revivals},
	}
}

// feed follows the history with one cursor, and asks a different server nearly every time.
type feed struct {
	filter   change.Filter
	cursor   int64
	refusals int // since the last page
}

var wholeTree = change.Filter{Path: zk.Root, Scope: change.ScopeSubtree}

func newFeeds(r engine.Random) []*feed {
	some := change.Filter{Path: zkNames[r.IntN(len(zkNames))], Scope: change.Scope(r.IntN(3)), Op: change.Op(r.IntN(3))}
	return []*feed{{filter: wholeTree}, {filter: some}}
}

// Ticked is what happens to a server's history at a tick. It schedules no events, unless it starts an undo.
func (sv *service) Ticked() {
	s, h := sv.sim, sv.history
	h.tick()
	if !h.rand.Chance(0.1) {
		return
	}
	if _, err := sv.srv.History().Ensemble(); err != nil {
		return
	}
	h.follow(s.swarm.feeds[h.rand.IntN(len(s.swarm.feeds))])
	if last := s.swarm.chronicle.history.lastZxid(); h.rand.Chance(0.2) {
		h.read(h.rand.Between(0, last), wholeTree)
		h.resolve()
	}
	if s.sp.history.revives && !s.Calm && !sv.reviving && h.rand.Chance(0.5) {
		sv.revive()
	}
}

// follow advances a feed. At a gap it waits for another server, and gives that interval up if none has it.
func (h *historyVolume) follow(f *feed) {
	through, gap := h.read(f.cursor, f.filter)
	switch {
	case !gap && through > f.cursor:
		if f.refusals > 0 {
			h.sim.swarmStats.History.Bridged++
		}
	case gap && f.refusals < maxFeedRefusals:
		f.refusals++
		return
	case !gap:
		return
	}
	f.cursor, f.refusals = through, 0
}

// read checks one page, and returns the next cursor. At a gap, that is where the journal continues.
func (h *historyVolume) read(after int64, f change.Filter) (through int64, atGap bool) {
	s, id := h.sim, h.srv.ID
	stats := &s.swarmStats.History
	p, err := h.journal.Read(context.Background(), after, 0, f)
	if gap, ok := errors.AsType[*change.GapError](err); ok {
		if !h.mayLack(after) {
			s.Fail("history: server %d has a gap after zxid %x, and no snapshot or disk fault explains one after %x: %+v", id, after, h.complete, gap.Intervals)
		}
		stats.Gaps++
		if i := slices.IndexFunc(gap.Intervals, func(i change.Interval) bool { return i.After > after }); i >= 0 {
			return gap.Intervals[i].After, true
		}
		return after, true
	}
	if err == nil {
		err = s.swarm.chronicle.history.compare(&p, f)
	}
	if err != nil {
		s.Fail("history: server %d answers a read of %+v after zxid %x wrongly: %v", id, f, after, err)
	}
	stats.Pages++
	stats.Transactions += len(p.Transactions)
	return p.Through, false
}

// resolve checks the zxid of a time that the server has passed.
func (h *historyVolume) resolve() {
	s := h.sim
	r := &s.swarm.chronicle.history
	known := r.txns[:r.first(h.journal.Position().Zxid)]
	if len(known) == 0 {
		return
	}
	timeMs := known[h.rand.IntN(len(known))].TimeMs - h.rand.Between(0, 1)
	zxid, err := h.journal.ResolveAt(timeMs, h.srv.ClockMs())
	if err != nil || timeMs >= known[len(known)-1].TimeMs {
		return
	}
	if slices.ContainsFunc(h.journal.Intervals(change.Filter{}), func(i change.Interval) bool { return i.After == zxid }) {
		return // an interval that begins with a snapshot has its first time from the server's clock, which may be off
	}
	s.swarmStats.History.Resolved++
	i := r.first(zxid)
	// The zxid may have no changes, and be the first after the clock has stepped back. Its own stamp then counts.
	stampMs, isStamped := r.stamps[zxid]
	steppedBack := isStamped && stampMs <= timeMs
	// An evicted record takes its time with it. Its readers get a gap, and to the others it makes no difference.
	whole := h.journal.Intervals(change.Everything)
	mayBeEvicted := len(whole) == 0 || zxid < whole[0].After
	isLast := r.stamps[zxid+1] > timeMs // the next zxid may have no changes, and be the last before a step back
	if i > 0 && r.txns[i-1].TimeMs > timeMs && !steppedBack ||
		i < len(r.txns) && r.txns[i].TimeMs <= timeMs && !mayBeEvicted && !isLast {
		s.Fail("history: server %d resolves the time %d to zxid %x, whose time is %d; it holds %+v", h.srv.ID, timeMs, zxid, r.txns[max(i-1, 0)].TimeMs, h.journal.Intervals(change.Filter{}))
	}
}

// auditHistory reads every journal from end to end. It must have what its server has applied.
func (s *world) auditHistory() {
	for _, v := range s.Servers {
		if v.Process == nil {
			continue
		}
		sv := serviceOf(v.Process)
		if _, err := sv.srv.History().Ensemble(); err != nil {
			continue
		}
		cursor := int64(0)
		for {
			through, _ := sv.history.read(cursor, wholeTree)
			if through == cursor {
				break
			}
			cursor = through
		}
		// A server that has installed a snapshot while starting notes that only with its next write or housekeeping.
		if applied := s.swarm.chronicle.history.zxids[v.Process.Commands()]; cursor < applied && applied > sv.history.complete {
			s.Fail("history: server %d has applied zxid %x, but its journal ends at %x", v.ID, applied, cursor)
		}
	}
}

// revive undoes a few recent changes, as far as the tree still allows.
func (sv *service) revive() {
	s, r := sv.sim, sv.history.rand
	txns := s.swarm.chronicle.history.txns
	var batch []change.Revival
	for i := max(0, len(txns)-1-r.IntN(40)); i < len(txns) && len(batch) < 4; i++ {
		for _, c := range slices.Backward(txns[i].Changes) {
			if w, ok := revivalOf(&c); ok && c.Path != lockPath && slices.Contains(zkNames[:], c.Path) {
				batch = append(batch, w)
			}
		}
	}
	if len(batch) == 0 {
		return
	}
	sv.reviving = true
	sv.tasks.Go(func() {
		// The chronicle sees the outcome, whatever the caller is told.
		_, _ = sv.srv.History().Revive(context.Background(), []zk.ID{{Scheme: "ip", ID: "10.0.1.1"}}, batch)
		sv.reviving = false
	})
}

// revivalOf returns the write that undoes a change.
func revivalOf(c *change.Change) (w change.Revival, ok bool) {
	n := c.Before
	switch c.Op {
	case change.OpCreate:
		return change.Revival{Action: change.ActionDelete, Path: c.Path, Guard: c.After.Stat.Mzxid}, true
	case change.OpSetData:
		return change.Revival{Action: change.ActionSetData, Path: c.Path, Data: n.Data, Guard: c.After.Stat.Mzxid}, true
	case change.OpDelete:
		return change.Revival{
			Action: change.ActionCreate, Path: c.Path, Data: n.Data, ACL: n.ACL, Kind: n.Kind, TTLMs: n.TTLMs,
			Version: n.Stat.Version, Aversion: n.Stat.Aversion, Ctime: n.Stat.Ctime, Sequence: n.Sequence,
		}, n.Kind != change.Ephemeral
	}
	return change.Revival{Action: change.ActionSetSequence, Path: c.Path, Sequence: n.Sequence + 2}, true
}

// revived counts the writes of an undo that succeeded.
func (s *HistoryStats) revived(res *tree.Result) {
	for i := range res.Ops {
		if res.Ops[i].Code == zk.OK {
			s.Revivals++
		}
	}
}
