package node

import (
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/platform/member"
)

// exports are full snapshots of a Durable machine. They are written on demand, for members that are behind the log and
// for backups, and are not kept. One is written at a time, and serves everybody who has asked before it began. Other
// machines are exported only for a backup, when no snapshot can be stored.
type exports struct {
	requested bool          // by RequestExport
	receivers []*pb.Message // Raft's MsgSnap for each member that waits for the next one
	writing   *Snapshot     // nil: none
	bytes     int64         // size of the last one; 0: unknown
	err       error         // of the last one
	retryTick uint64        // members get none before this tick
}

// RequestExport has Applier.Export called with the present state, or a later one. Without an Applier it returns the
// export instead, for the owner to write before it calls Exported; after nil, the owner asks again later.
func (n *Node) RequestExport() *Snapshot {
	n.exports.requested = true
	if n.queue != nil || n.nextExport() == nil {
		return nil
	}
	s := n.exports.writing
	s.view, s.err = n.sm.View()
	return s
}

// exportTo queues Raft's request for a snapshot. The log after the checkpoint that m names is kept from now on.
func (n *Node) exportTo(m *pb.Message) {
	o := outgoingOf(m)
	if n.ticks < max(n.exports.retryTick, n.linkTo(o.to).exportTick) || n.reports.from[o.to].busy {
		n.raw.ReportSnapshot(m.GetTo(), raft.SnapshotFailure) // Raft asks again
		return
	}
	n.snap.out = append(n.snap.out, o)
	n.exports.receivers = append(n.exports.receivers, m)
}

// nextExport returns the export that is to be taken at the present position, if any.
func (n *Node) nextExport() *Snapshot {
	e := &n.exports
	if e.writing != nil || n.restoring || !e.requested && len(e.receivers) == 0 {
		return nil
	}
	s := n.newSnapshot()
	for _, m := range e.receivers {
		if m.GetTerm() != n.term || !inConfState(n.confState, m.GetTo()) {
			n.snapshotEnded(outgoingOf(m), raft.SnapshotFailure)
			continue
		}
		m.Snapshot = &pb.Snapshot{Metadata: s.Meta} // Raft accepts a newer one than it asked for
		s.Receivers = append(s.Receivers, m)
	}
	if e.requested || len(s.Receivers) > 0 {
		e.writing = s
	}
	e.requested, e.receivers = false, nil
	return e.writing
}

// Exported says how the writing of an export ended; bytes is the size of its payload. After an error its receivers need
// no SnapshotSent.
func (n *Node) Exported(s *Snapshot, bytes int64, err error) {
	n.snap.ended = append(n.snap.ended, s)
	if !n.restoring {
		n.closeViews()
	}
	e := &n.exports
	if e.writing, e.err = nil, nil; err == nil {
		e.bytes = bytes
		return
	}
	for _, m := range s.Receivers {
		n.snapshotEnded(outgoingOf(m), raft.SnapshotFailure)
	}
	if len(s.Receivers) > 0 && s.Receivers[0].GetTerm() == n.term && !n.restoring { // a backup's error goes to its caller
		e.retryTick = n.ticks + snapshotRetryTicks
		e.err = err
		n.log.Error("a member needs a copy of the state, but it could not be written", "index", s.Meta.GetIndex(), "error", err)
	}
}

// ExportRefused follows SnapshotSent if the receiver has said that it can't store the export. That is unlikely to change
// soon, and each attempt reads the whole database.
func (n *Node) ExportRefused(by member.ID, err error) {
	n.linkTo(by).exportTick = n.ticks + exportRefusedTicks
	n.exports.err = err
}

// neededByMembers lowers a compaction index to what the other members have reported as applied, within limits. Followers
// keep that log too: one of them may be the next leader, and the alternative is to transfer a whole database.
func (n *Node) neededByMembers(to uint64) uint64 {
	first, _ := n.storage.FirstIndex()
	for _, m := range n.state.members {
		from, keep := n.reports.from[m.RaftID].applied.index, n.cfg.KeepBytes
		if n.measured.connected[m.RaftID] {
			keep = max(keep, 2*n.exports.bytes) // it may be catching up on what was written during its transfer
		}
		if m.RaftID != n.cfg.RaftID && from+1 >= first && from < to && n.storage.BytesSince(from) <= keep {
			to = from
		}
	}
	return to
}
