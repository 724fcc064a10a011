package node

import pb "go.etcd.io/raft/v3/raftpb"

// startup lets a member vote and accept entries while its state machine loads a snapshot and replays the log
// (Config.Loading). An ensemble that restarts then serves as soon as one member is done, because a leader that is
// still busy hands over to it.
//
// While it loads, the node does not call the state machine. During the replay, each Flush applies only what Raft has
// handed out before it, so that messages are answered in between.
type startup struct {
	active    bool
	loading   bool
	committed []*pb.Message // that Raft has handed out to be applied; it bounds them by raftMaxApplyBytes
}

// defers reports whether it has kept a MsgStorageApply for a later Flush.
func (s *startup) defers(m *pb.Message) bool {
	if s.active {
		s.committed = append(s.committed, m)
	}
	return s.active
}

// take returns the messages that are to be applied now.
func (s *startup) take() (due []*pb.Message) {
	if !s.loading {
		due, s.committed = s.committed, nil
	}
	return due
}

// continues reports, at the end of a Flush, whether there is more to replay at once.
func (s *startup) continues() bool {
	s.active = s.loading || len(s.committed) > 0
	return s.active && !s.loading
}

// Loaded says that the state machine has the state of the snapshot that the node began with, whose payload has so many
// bytes. It is called once, with Config.Loading.
func (n *Node) Loaded(bytes int64) {
	n.restoring, n.startup.loading, n.snap.bytes, n.reports.due = false, false, bytes, true
	n.TellMembers()
	n.leadershipChanged()
	if n.lead == 0 && n.QuorumConnected() {
		n.armEager(0)
	}
	if len(n.barriers.confirmed) > 0 || len(n.origin.passing) > 0 {
		n.beginBatch()
		n.releaseBarriers()
		n.passBarriers()
		n.endBatch()
	}
}
