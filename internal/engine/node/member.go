package node

import (
	"cmp"
	"fmt"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/member"
)

// A member whose disk was lost or condemned comes back under the same server id with a new incarnation, so a new raft
// id. It asks the leader to join; the leader adds it as a learner, waits until its log has caught up, and then swaps it
// for the server's earlier incarnation in one joint change. Under its old id it could forget what it had acknowledged.
//
// An earlier incarnation that is still heard of was not lost: then two servers have been given the same id, and the one
// that the ensemble knows keeps its place.
//
// A server that the ensemble does not know is let in as a learner too: an observer stays one, any other is a guest that
// follows along until Reconfigure makes it a voter. A guest that is gone is forgotten.

// receiveJoin is the leader's side of a request to join.
func (n *Node) receiveJoin(m *peer.Message) {
	reply := peer.Message{Kind: peer.KindJoinReply, From: n.cfg.RaftID, To: m.From}
	want := m.Join.Member
	switch {
	case n.lead != n.cfg.RaftID || !n.intake.ready:
		reply.Join.Reason = joinNoLeader
	case n.forks.inConflict(want.RaftID):
		reply.Join.Reason = "its log has diverged from the leader's; one of them was started from an old copy of its data directory"
	case n.roster().isMember(want.RaftID):
		reply.Join.OK = true
	case !n.roster().hasRoomFor(want.RaftID.Server()):
		reply.Join.Reason = fmt.Sprintf("the ensemble is full: it takes %d members, %d of them without a role; remove those that are no longer used", maxMembers, maxGuests)
		n.forgetSilentObserver()
	case slices.ContainsFunc(n.roster().votersOf(want.RaftID.Server()), n.heardOf):
		reply.Join.Reason = "a server with this id is already running; give each server a unique id, or wait a moment if it has just crashed"
	default:
		want.Learner = true
		want.Observer = n.roster().observes(&want)
		for _, earlier := range n.state.members {
			if earlier.ServerID == want.RaftID.Server() {
				want.ClientAddr = cmp.Or(want.ClientAddr, earlier.ClientAddr)
			}
		}
		reply.Join.Reason = joinUnderWay
		n.addLearner(want)
	}
	n.host.Send(&reply)
}

// forgetSilentObserver makes room in a full ensemble, if an observer has been gone for as long as a guest may be.
func (n *Node) forgetSilentObserver() {
	i := slices.IndexFunc(n.state.members, func(m peer.Member) bool { return m.Observer && n.isGone(m.RaftID) })
	if i < 0 || len(n.state.members) < maxMembers {
		return
	}
	id := n.state.members[i].RaftID
	if n.proposeConfChange(&pb.ConfChangeV2{Changes: []*pb.ConfChangeSingle{change(pb.ConfChangeRemoveNode, id)}}) {
		n.log.Warn("the ensemble is full; removing an observer that is no longer connected", "server", id.Number(), "raft", id.String())
	}
}

func (n *Node) isGone(id member.ID) bool {
	return n.ticks-max(n.active[id], n.leadTick) > guestGoneTicks
}

// superseded reports whether m is a silent observer whose server has come back as another one. addLearner leaves it in
// place if the successor joins at once, or right after an election.
func (n *Node) superseded(m *peer.Member) bool {
	// One that was just added is connected, but has not answered yet.
	gone := !n.heardOf(m.RaftID) && !n.measured.connected[m.RaftID]
	return m.Observer && gone && slices.ContainsFunc(n.state.members, func(k peer.Member) bool {
		return k.ServerID == m.ServerID && k.Observer && n.heardOf(k.RaftID) && n.measured.connected[k.RaftID]
	})
}

// forgetGuests proposes to remove a guest that has not been heard of for long, or a superseded observer.
func (n *Node) forgetGuests() {
	if !n.intake.ready || n.changing() {
		return
	}
	for i := range n.state.members {
		m := &n.state.members[i]
		switch {
		case n.roster().isGuest(m) && n.isGone(m.RaftID):
			n.log.Info("removing a learner that is no longer connected", "server", m.RaftID.Number(), "raft", m.RaftID.String())
		case n.superseded(m):
			n.log.Info("an observer rejoined with a new data directory; removing its previous incarnation", "server", m.RaftID.Number(), "raft", m.RaftID.String())
		default:
			continue
		}
		n.proposeConfChange(&pb.ConfChangeV2{Changes: []*pb.ConfChangeSingle{change(pb.ConfChangeRemoveNode, m.RaftID)}})
		return
	}
}

// joinUnderWay and joinNoLeader are answers that are no reason to worry.
const (
	joinUnderWay = "being added; ask again"
	joinNoLeader = "not the leader"
)

// addLearner proposes a learner in the place of those of the same server that never became voters and are gone: a
// server that loses its disk again and again must not fill the ensemble.
func (n *Node) addLearner(m peer.Member) {
	cc := &pb.ConfChangeV2{
		Changes: []*pb.ConfChangeSingle{change(pb.ConfChangeAddLearnerNode, m.RaftID)},
		Context: appendMember(nil, m),
	}
	for id := range ids(n.confState.GetLearners()) {
		if id.Server() == m.RaftID.Server() && !n.heardOf(id) {
			cc.Changes = append(cc.Changes, change(pb.ConfChangeRemoveNode, id))
		}
	}
	n.proposeConfChange(cc)
}

// noteActive remembers which members answer. Raft forgets it once per election timeout, and knows it again a heartbeat
// later.
func (n *Node) noteActive() {
	n.raw.WithProgress(func(id uint64, _ raft.ProgressType, pr tracker.Progress) {
		if pr.RecentActive {
			n.active[member.ID(id)] = n.ticks
		}
	})
}

// heardOf says whether a member, or this leader itself, may have been heard of within the last election timeout.
func (n *Node) heardOf(id member.ID) bool {
	return n.ticks-max(n.active[id], n.leadTick) <= uint64(n.cfg.ElectionTicks)
}

// refusal is why this server is not let in.
type refusal struct {
	reason string
	since  uint64 // tick
	told   bool
}

// answered reports whether to tell the operator why this server is not let in. That is once per reason, when it is not
// a matter of moments: after a change of leader everybody is taken for alive at first.
func (r *refusal) answered(now instant, j *peer.Join) (tell bool) {
	switch {
	case j.Reason == joinUnderWay, j.Reason == joinNoLeader:
	case j.OK:
		*r = refusal{}
	case j.Reason != r.reason:
		*r = refusal{reason: j.Reason, since: now.tick}
	case !r.told && now.tick-r.since > 3*now.election:
		r.told = true
		return true
	}
	return false
}

// proposeConfChange reports whether raft took the change. It takes one at a time and makes another one an empty entry,
// without a word.
func (n *Node) proposeConfChange(cc *pb.ConfChangeV2) bool {
	if n.changing() {
		return false
	}
	if err := n.raw.ProposeConfChange(cc); err != nil {
		n.log.Info("membership change deferred", "error", err)
		return false
	}
	n.changePending = true
	return true
}

// Changed says whether the last change of members is complete, and is on this replica's disk as complete.
func (n *Node) Changed() bool {
	return !n.changing() && !n.joint() && !slices.ContainsFunc(n.appending, func(j appendJob) bool { return !j.done && j.record.Commit })
}

// changing says whether a change of members is not complete.
func (n *Node) changing() bool {
	unstored := n.intake.ready && n.ahead.stored.term != n.term // Raft accepts none before it has handed out an entry of this term
	return n.changePending || len(n.confState.GetVotersOutgoing()) > 0 || unstored || n.queue != nil && n.queue.reported < n.queue.changeIndex
}

// leaveJoint completes a change of members that raft has not completed by itself: it tries when an entry is applied,
// and not while leadership is being handed over. If that fails, and nobody writes, there is no next entry. A proposal
// too many becomes an empty entry.
func (n *Node) leaveJoint() {
	if n.intake.ready && !n.changePending && len(n.confState.GetVotersOutgoing()) > 0 {
		if err := n.raw.ProposeConfChange(&pb.ConfChangeV2{}); err != nil {
			n.log.Debug("membership change still in progress", "error", err)
		}
	}
}

// promoteLearners swaps a learner that has caught up for the earlier incarnations of its server. One change at a time;
// raft refuses a second one by itself.
func (n *Node) promoteLearners() {
	if !n.intake.ready || n.changing() {
		return
	}
	for id := range ids(n.confState.GetLearners()) {
		m, _ := n.state.member(id)
		old := n.roster().votersOf(id.Server())
		if !m.Learner || len(old) == 0 || !n.caughtUp(id) || slices.ContainsFunc(old, n.heardOf) {
			continue
		}
		rivals, active := n.rivals(id)
		if active {
			continue // which of them is the present one will be seen
		}
		cc := &pb.ConfChangeV2{Changes: []*pb.ConfChangeSingle{change(pb.ConfChangeAddNode, id)}}
		for _, o := range append(old, rivals...) {
			cc.Changes = append(cc.Changes, change(pb.ConfChangeRemoveNode, o))
		}
		m.Learner, m.Observer = false, false
		cc.Context = appendMember(nil, m)
		n.proposeConfChange(cc)
		return
	}
}

// rivals are the other learners of a learner's server: incarnations that lost their disk before they became voters.
// active says that one of them may still be there: it was added or has answered within the last election timeout.
func (n *Node) rivals(of member.ID) (others []member.ID, active bool) {
	progress := n.raw.Status().Progress
	for id := range ids(n.confState.GetLearners()) {
		if id.Server() == of.Server() && id != of {
			others = append(others, id)
			active = active || progress[uint64(id)].RecentActive
		}
	}
	return others, active
}

func (n *Node) caughtUp(id member.ID) bool {
	last, _ := n.storage.LastIndex()
	pr, ok := n.raw.Status().Progress[uint64(id)]
	return ok && pr.State == tracker.StateReplicate && pr.RecentActive && pr.Match+joinCatchUpEntries >= last
}

// membersChanged brings the replicated list of members up to an applied change.
func (n *Node) membersChanged(cc *pb.ConfChangeV2) {
	n.delayer.reset() // while a server that is removed can still be told
	told, err := decodeMembers(cc.GetContext())
	if err != nil {
		n.log.Error("membership change applied, but its address list cannot be decoded", "error", err)
	}
	for _, ch := range cc.GetChanges() {
		id := member.ID(ch.GetNodeId())
		if ch.GetType() == pb.ConfChangeRemoveNode {
			n.state.removeMember(id)
			delete(n.reports.from, id)
			delete(n.measured.links, id)
			delete(n.blockage.passages, id)
			continue
		}
		was, _ := n.state.member(id)
		m := peer.Member{RaftID: id, ServerID: id.Server()}
		if i := slices.IndexFunc(told, func(t peer.Member) bool { return t.RaftID == m.RaftID }); i >= 0 {
			m = told[i]
		}
		if m.Learner = ch.GetType() == pb.ConfChangeAddLearnerNode; ch.GetType() == pb.ConfChangeUpdateNode {
			m.Learner = was.Learner
		}
		n.state.setMember(m)
	}
	n.TellMembers()
}
