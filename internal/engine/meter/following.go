package meter

import (
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/engine/peer"
	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/platform/member"
)

// FollowObserver may be implemented by an Observer that wants to know how the other members follow while this one
// leads. Its methods are called by the loop goroutine and must not block.
type FollowObserver interface {
	// Followed says that a member follows from now on, and whether it got a snapshot for that. Otherwise the log was
	// enough.
	Followed(server uint16, snapshot bool)
	// Sending says that a snapshot begins to be sent, with which so many are under way.
	Sending(snapshots int)
	// Acked says that a member has an entry on its disk, and how long after this one proposed it. One entry in many is
	// looked at.
	Acked(server uint16, d time.Duration)
}

// FollowerTracker is what a leader tells a FollowObserver. It belongs to the loop goroutine.
type FollowerTracker struct {
	to      FollowObserver // constant; nil: nobody wants to know
	term    uint64
	known   map[member.ID]bool   // who follows in this term, and whether that was said
	snapped map[member.ID]uint64 // who is sent a snapshot or was, and has not acknowledged its index yet
	sending int

	// the entry that is looked at; index 0: none
	index uint64
	since time.Time
	acked map[member.ID]bool
}

// ackPatience is how long an entry is looked at if not all members acknowledge it.
const ackPatience = 10 * time.Second

// Init makes the tracker report to o, if that is a FollowObserver.
func (f *FollowerTracker) Init(o Observer) {
	if f.to, _ = o.(FollowObserver); f.to != nil {
		f.known, f.snapped, f.acked = make(map[member.ID]bool), make(map[member.ID]uint64), make(map[member.ID]bool)
	}
}

// Logged takes note of what the leader proposes.
func (f *FollowerTracker) Logged(rec *raftlog.Record, now time.Time) {
	if f.to == nil || len(rec.Entries) == 0 || f.index != 0 && len(f.acked) < len(f.known) && now.Sub(f.since) < ackPatience {
		return
	}
	clear(f.acked)
	f.index, f.since = rec.Entries[len(rec.Entries)-1].GetIndex(), now
}

// Wants reports whether a message from another member is an acknowledgement for Received.
func (f *FollowerTracker) Wants(m *peer.Message) bool {
	return f.to != nil && m.Kind == peer.KindRaft && m.Raft.GetType() == pb.MsgAppResp && !m.Raft.GetReject()
}

// Received takes note of an acknowledgement, while this member leads in a term.
func (f *FollowerTracker) Received(m *peer.Message, term uint64, now time.Time) {
	if term != f.term {
		clear(f.known)
		clear(f.acked)
		f.term, f.index = term, 0
	}
	index, snapped := f.snapped[m.From]
	if snapped && m.Raft.GetIndex() < index {
		return // from before the snapshot
	}
	if !f.known[m.From] {
		f.known[m.From] = true
		f.to.Followed(m.From.Server(), snapped)
		delete(f.snapped, m.From)
	}
	if f.index != 0 && m.Raft.GetIndex() >= f.index && !f.acked[m.From] {
		f.acked[m.From] = true
		f.to.Acked(m.From.Server(), now.Sub(f.since))
	}
}

// Disconnected takes note that a member is not connected any more.
func (f *FollowerTracker) Disconnected(id member.ID) {
	delete(f.known, id)
	delete(f.acked, id)
}

// Snapshot takes note that a snapshot begins to be sent to a member.
func (f *FollowerTracker) Snapshot(to member.ID, index uint64) {
	f.sending++
	if f.to != nil {
		f.Disconnected(to)
		f.snapped[to] = index
		f.to.Sending(f.sending)
	}
}

// Sent takes note of how that ended. The member's acknowledgement may have come before.
func (f *FollowerTracker) Sent(to member.ID, ok bool) {
	f.sending--
	if !ok {
		delete(f.snapped, to)
	}
}
