package node

import (
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/member"
)

// A node that is held (Config.Hold) is the only voter of an ensemble that is meant to have others. It leads as far as it
// takes to let them join, but it proposes no command, confirms no barrier, and tells its state machine of no leader. The
// hold ends for good with the first configuration that has another voter, which Populate proposes.

// placeholderIncarnation stands for a voter that has not joined yet. Real incarnations are odd, so nobody answers for it,
// and its server replaces it in the same way as after the loss of a disk.
const placeholderIncarnation = 2

// Held reports whether the node still waits for other voters (Config.Hold).
func (n *Node) Held() bool { return n.held }

// reviewHold ends the hold if another member votes.
func (n *Node) reviewHold() {
	n.held = n.held && !slices.ContainsFunc(n.confState.GetVoters(), func(id uint64) bool { return id != n.own })
}

// Populate makes all of voters vote, in one change, if a majority of them has joined and caught up; otherwise it returns a
// *NotSyncedError. Those that have not joined get a placeholder, so that they count towards the size of a quorum from the
// start. Of each voter ServerID and PeerAddr count. No member leaves or loses its vote.
func (n *Node) Populate(voters []peer.Member) error {
	if n.lead != n.cfg.RaftID || !n.intake.ready {
		return ErrNotLeader
	}
	cc := &pb.ConfChangeV2{}
	var behind []uint16
	for _, v := range voters {
		m, synced := n.voterFor(v.ServerID)
		if !synced {
			behind = append(behind, v.ServerID)
		}
		m.PeerAddr, m.Learner, m.Observer = v.PeerAddr, false, false
		cc.Changes = append(cc.Changes, change(pb.ConfChangeAddNode, m.RaftID))
		cc.Context = appendMember(cc.Context, m)
	}
	if len(voters)-len(behind) <= len(voters)/2 {
		return &NotSyncedError{Servers: behind}
	}
	if !n.proposeConfChange(cc) {
		return ErrReconfigInProgress
	}
	return nil
}

// voterFor returns the incarnation that is to vote for a server, and whether it has caught up.
func (n *Node) voterFor(server uint16) (m peer.Member, synced bool) {
	if m, ok := n.present(server, true); ok {
		return m, true
	}
	if m, ok := n.present(server, false); ok {
		return m, false
	}
	return peer.Member{RaftID: member.MakeID(server, placeholderIncarnation), ServerID: server}, false
}
