package node

import (
	"slices"
	"testing"

	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/member"
)

func (c *cluster) askToJoin(id member.ID) {
	c.wire = append(c.wire, peer.AppendMessage(nil, &peer.Message{
		Kind: peer.KindJoin, From: id, Join: peer.Join{Member: peer.Member{RaftID: id, ServerID: id.Server()}},
	}))
}

// A second server with the id of a live one, a wrong myid, must not take the live one's place.
func TestLiveMemberIsNotReplaced(t *testing.T) {
	c := newCluster(t, 3)
	c.tick(10)
	f := c.follower()
	twin := c.start(member.MakeID(f.id.Server(), 8), 2, nil)
	c.connect()
	for range 150 {
		c.askToJoin(twin.id)
		c.tick(1)
	}
	conf := c.leader().node.confState
	if !slices.Contains(conf.GetVoters(), f.node.own) || slices.Contains(conf.GetVoters(), twin.node.own) || slices.Contains(conf.GetLearners(), twin.node.own) {
		t.Errorf("voters %x, learners %x after %x came beside %x", conf.GetVoters(), conf.GetLearners(), twin.node.own, f.node.own)
	}
}

// A server that loses its disk again before it is a voter leaves no learners behind, also if none of them ever becomes
// a voter.
func TestLearnersThatWereLostAreRemoved(t *testing.T) {
	c := newCluster(t, 3)
	c.tick(10)
	lost := c.follower()
	c.kill(lost)
	c.tick(120)
	for i := range uint64(5) {
		id := member.MakeID(lost.id.Server(), 100-i) // nobody is there
		for range 60 {
			c.askToJoin(id)
			c.tick(1)
		}
	}
	if n := len(c.leader().node.confState.GetLearners()); n > 2 {
		t.Errorf("%d learners while the server is lost again and again, want no more than the last two", n)
	}
	again := c.start(member.MakeID(lost.id.Server(), 8), 2, nil)
	c.connect()
	for range 120 {
		c.askToJoin(again.id)
		c.tick(1)
	}
	l := c.leader()
	if conf := l.node.confState; len(conf.GetLearners()) > 0 || len(conf.GetVoters()) != 3 || !slices.Contains(conf.GetVoters(), again.node.own) {
		t.Errorf("voters %x, learners %x, want %v in the place of %v and no learner", conf.GetVoters(), conf.GetLearners(), again.id, lost.id)
	}
	if m := l.node.State().Members(); len(m) != 3 {
		t.Errorf("members %+v, want 3", m)
	}
}

func TestDeadObserversKeepNobodyOut(t *testing.T) {
	c := newCluster(t, 3)
	c.tick(100)
	join := func(m *replica, observer bool) bool {
		for range 5 {
			c.leader().node.Deliver(&peer.Message{Kind: peer.KindJoin, From: m.id, Join: peer.Join{Member: peer.Member{ServerID: m.id.Server(), RaftID: m.id, Observer: observer}}})
			c.tick(5)
		}
		return c.leader().node.roster().isMember(m.id)
	}
	for server := uint16(4); server <= maxMembers; server++ {
		if !join(&replica{id: member.MakeID(server, 1)}, true) {
			t.Fatalf("observer %d was refused", server)
		}
	}
	newcomer := &replica{id: member.MakeID(100, 1)}
	if join(newcomer, false) {
		t.Fatal("a full ensemble has grown")
	}
	c.tick(guestGoneTicks)
	if !join(newcomer, false) {
		t.Fatal("no observer has made room")
	}
	lost := c.members[slices.IndexFunc(c.members, func(m *replica) bool { return m != c.leader() })]
	c.kill(lost)
	c.tick(200)
	successor := c.start(member.MakeID(lost.id.Server(), 0x77), 2, nil)
	c.connect()
	join(successor, false)
	if c.tick(200); !successor.node.roster().isVoter() {
		t.Error("a voter with a new disk has not returned")
	}
}

// The quorum check clears Raft's flags, which must not show in the status.
func TestActiveBetweenHeartbeats(t *testing.T) {
	c := newCluster(t, 3)
	timeout := c.members[0].node.cfg.ElectionTicks
	c.tick(3 * timeout)
	leader := c.leader()
	active := func() (count int) {
		for _, m := range leader.node.Status().Members {
			if m.Active {
				count++
			}
		}
		return count
	}
	for tick := range 2 * timeout {
		for _, m := range c.members {
			m.node.Tick()
		}
		if got := active(); got != 3 {
			t.Fatalf("tick %d: %d active members before the responses, want 3", tick, got)
		}
		c.settle()
	}
	c.kill(c.members[slices.IndexFunc(c.members, func(m *replica) bool { return m != leader })])
	c.tick(timeout + 1)
	if got := active(); got != 2 {
		t.Errorf("%d active members an election timeout after a kill, want 2", got)
	}
}
