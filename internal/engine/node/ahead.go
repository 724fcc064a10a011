package node

import (
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
)

// Raft hands out a committed entry only when it is on this member's disk too, so one slow disk would slow down all
// clients of its member. A committed entry is on a majority of the disks already, so such a member applies it from
// memory:
//
//	stored <= applied <= committed
//
// What assumes this member's own disk goes by stored: reports, refusals, and the writing of snapshots. Changes of
// membership wait for the disk, and so does a state machine with an Applier, which may store its position, unless it
// has Config.Background.
type ahead struct {
	unstable []*pb.Entry // the end of Raft's log that is not durable yet; consecutive
	stored   position    // the last entry that is applied and durable here
	ackTick  uint64      // of the last acknowledgeStored
}

// appended mirrors what a record does to Raft's log.
func (a *ahead) appended(entries []*pb.Entry, replacesLog bool) {
	keep := len(a.unstable)
	for keep > 0 && (replacesLog || len(entries) > 0 && a.unstable[keep-1].GetIndex() >= entries[0].GetIndex()) {
		keep--
	}
	a.unstable = append(slices.Delete(a.unstable, keep, len(a.unstable)), entries...)
}

// persisted drops a record's entries, except those that were overwritten meanwhile.
func (a *ahead) persisted(entries []*pb.Entry) {
	for _, e := range entries {
		if len(a.unstable) == 0 || a.unstable[0] != e {
			continue
		}
		if a.unstable[0] = nil; len(a.unstable) == 1 {
			a.unstable = a.unstable[:0] // keeps the memory
		} else {
			a.unstable = a.unstable[1:]
		}
	}
}

// lastEntry is the end of Raft's log, durable or not.
func (n *Node) lastEntry() position {
	if u := n.ahead.unstable; len(u) > 0 {
		return position{u[len(u)-1].GetIndex(), u[len(u)-1].GetTerm()}
	}
	last, _ := n.storage.LastIndex() // Raft meets the same errors
	term, _ := n.storage.Term(last)
	return position{last, term}
}

// Logged returns an index up to which the log on disk is Raft's.
func (n *Node) Logged() uint64 {
	if slices.ContainsFunc(n.appending, func(j appendJob) bool { return !j.done && j.record.Snapshot != nil }) {
		return n.ahead.stored.index // unstable has forgotten the entries that the snapshot replaces
	}
	if u := n.ahead.unstable; len(u) > 0 {
		return u[0].GetIndex() - 1
	}
	return n.lastEntry().index
}

// outrunsDisk reports whether this member does not wait for its own disk now.
func (n *Node) outrunsDisk() bool {
	d := &n.measured.disk
	return (n.queue == nil || n.cfg.Background) && d.records > 0 && d.latencyMs(n.now()) >= slowDiskMs && !n.restoring
}

// applyAhead applies the committed entries that are not durable here, and reports whether there were any. Raft has no
// Ready, so unstable is current.
func (n *Node) applyAhead() bool {
	u, next := n.ahead.unstable, n.applied.index+1
	if len(u) == 0 || next < u[0].GetIndex() || next > n.hard.GetCommit() || !n.outrunsDisk() {
		return false
	}
	u = u[min(next-u[0].GetIndex(), uint64(len(u))):]
	if end := slices.IndexFunc(u, func(e *pb.Entry) bool { return e.GetIndex() > n.hard.GetCommit() || e.GetType() != pb.EntryNormal }); end >= 0 {
		u = u[:end]
	}
	if len(u) > 0 {
		n.apply(u)
	}
	return len(u) > 0
}

// applyStored takes the entries that Raft hands out, and applies those that applyAhead has not.
func (n *Node) applyStored(entries []*pb.Entry) {
	done := min(n.applied.index-n.ahead.stored.index, uint64(len(entries)))
	if rest := entries[done:]; len(rest) > 0 {
		n.apply(rest)
		n.ahead.stored = n.applied
	} else if done > 0 {
		n.ahead.stored = position{entries[done-1].GetIndex(), entries[done-1].GetTerm()}
	}
	n.writeSnapshotIfStored()
}

// acknowledgeStored answers a leader's MsgApp while the real response waits for a stalled disk. Until it has some
// acknowledgement, a new leader sends nothing but the same first entries. This one is of a committed entry, and so
// promises nothing new.
func (n *Node) acknowledgeStored(m *pb.Message) {
	a, heartbeat := &n.ahead, uint64(n.cfg.HeartbeatTicks)
	if !n.outrunsDisk() || a.stored.index == 0 || n.ticks-max(n.measured.disk.beganTick, a.ackTick) < heartbeat {
		return
	}
	if s := n.raw.BasicStatus(); s.Lead == m.GetFrom() && s.GetTerm() == m.GetTerm() {
		a.ackTick = n.ticks
		n.send(&pb.Message{Type: pb.MsgAppResp.Enum(), From: &n.own, To: m.From, Term: m.Term, Index: new(a.stored.index)})
	}
}

// skipCommitted removes from a MsgApp the entries that are committed here. Raft would ignore the whole message, and
// ask for the rest in a response that waits for the disk.
func (n *Node) skipCommitted(m *pb.Message) {
	entries := m.GetEntries()
	if len(entries) == 0 || !n.outrunsDisk() {
		return
	}
	s := n.raw.BasicStatus()
	if commit := s.GetCommit(); m.GetIndex() < commit && commit < entries[len(entries)-1].GetIndex() {
		skip := commit - m.GetIndex()
		m.Index, m.LogTerm, m.Entries = &commit, entries[skip-1].Term, entries[skip:]
	}
}
