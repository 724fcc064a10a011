package replica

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

// following is what a leader tells a FollowObserver. It belongs to the loop goroutine.
type following struct {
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

func (f *following) init(o Observer) {
	if f.to, _ = o.(FollowObserver); f.to != nil {
		f.known, f.snapped, f.acked = make(map[member.ID]bool), make(map[member.ID]uint64), make(map[member.ID]bool)
	}
}

// logged takes note of what the leader proposes.
func (f *following) logged(r *Replica, rec *raftlog.Record) {
	if f.to == nil || len(rec.Entries) == 0 || f.index != 0 && len(f.acked) < len(f.known) && r.timing.now.Sub(f.since) < ackPatience {
		return
	}
	clear(f.acked)
	f.index, f.since = rec.Entries[len(rec.Entries)-1].GetIndex(), r.timing.now
}

// heard takes note of a message from another member.
func (f *following) heard(r *Replica, m *peer.Message) {
	if f.to == nil || m.Kind != peer.KindRaft || m.Raft.GetType() != pb.MsgAppResp || m.Raft.GetReject() {
		return
	}
	l := r.node.Leadership()
	if l.Leader != r.dir.id.RaftID {
		return
	}
	if l.Term != f.term {
		clear(f.known)
		clear(f.acked)
		f.term, f.index = l.Term, 0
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
		f.to.Acked(m.From.Server(), r.timing.now.Sub(f.since))
	}
}

// gone takes note that a member is not connected any more.
func (f *following) gone(id member.ID) {
	delete(f.known, id)
	delete(f.acked, id)
}

// snapshot takes note that a snapshot begins to be sent to a member.
func (f *following) snapshot(to member.ID, index uint64) {
	if f.sending++; f.to != nil {
		f.gone(to)
		f.snapped[to] = index
		f.to.Sending(f.sending)
	}
}

// sent takes note of how that ended. The member's acknowledgement may have come before.
func (f *following) sent(to member.ID, ok bool) {
	if f.sending--; !ok {
		delete(f.snapped, to)
	}
}
