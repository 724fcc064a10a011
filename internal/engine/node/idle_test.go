package node

import (
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/engine/peer"
)

// count drops no message, and counts those of a type.
func (c *cluster) count(t pb.MessageType) *int {
	n := new(int)
	c.drop = func(m *peer.Message) bool {
		if m.Kind == peer.KindRaft && m.Raft.GetType() == t {
			*n++
		}
		return false
	}
	return n
}

func sleepyCluster(t *testing.T, mayIdle *bool) *leaseTest {
	c := idleCluster(newCluster(t, 3))
	for _, m := range c.members {
		m.node.idler.mayIdle = func() bool { return *mayIdle }
	}
	c.tick(20)
	return c
}

func TestIdleLeaderWakesOnlyForHeartbeats(t *testing.T) {
	mayIdle := true
	c := sleepyCluster(t, &mayIdle)
	l, heartbeats := c.leader(), c.count(pb.MsgHeartbeat)
	for range 10 {
		before := *heartbeats
		c.tick(l.node.IdleTicks())
		if *heartbeats != before {
			t.Fatal("a heartbeat was due in a tick that may be put off")
		}
		c.tick(1)
		if *heartbeats != before+2 || l.node.IdleTicks() != 9 {
			t.Fatalf("%d heartbeats, and %d ticks until the next", *heartbeats-before, l.node.IdleTicks())
		}
	}
	mayIdle = false
	if l.node.IdleTicks() != 0 {
		t.Error("the state machine needs its ticks, and does not get them")
	}
}

func TestWriteEndsIdleness(t *testing.T) {
	c := sleepyCluster(t, new(true))
	c.leader().submit("x")
	c.settle()
	for range c.leader().node.cfg.HeartbeatTicks {
		for _, m := range c.members {
			if m.node.IdleTicks() != 0 {
				t.Fatalf("server %d is idle right after a write", m.id.Server())
			}
		}
		c.tick(1)
	}
	c.tick(20)
	if c.leader().node.IdleTicks() == 0 && c.others(c.leader())[0].node.IdleTicks() == 0 {
		t.Error("the members stay awake")
	}
}

func TestFollowerWakesWhenAHeartbeatIsOverdue(t *testing.T) {
	c := sleepyCluster(t, new(true))
	f := c.others(c.leader())[0]
	c.tick(c.leader().node.IdleTicks() + 1)
	c.drop = func(*peer.Message) bool { return true }
	idle := f.node.IdleTicks()
	if idle < 10 || idle >= f.node.cfg.ElectionTicks/2 {
		t.Fatalf("a follower sleeps for %d ticks", idle)
	}
	c.tick(idle)
	for range 3 * f.node.cfg.ElectionTicks {
		if f.node.IdleTicks() != 0 {
			t.Fatal("a follower sleeps although its leader is silent")
		}
		c.tick(1)
	}
}

func TestFollowersReadNeedsHeartbeatsOnlyBeyondThreeVoters(t *testing.T) {
	for voters, want := range map[int]int{3: 0, 5: 4} {
		c := idleCluster(newCluster(t, voters))
		heartbeats := c.count(pb.MsgHeartbeat)
		var r result
		if err := c.others(c.leader())[0].node.Barrier(&r); err != nil {
			t.Fatal(err)
		}
		c.settle()
		if r.times != 1 || r.err != nil || *heartbeats != want {
			t.Errorf("with %d voters: %+v after %d heartbeats, want %d", voters, r, *heartbeats, want)
		}
	}
}

// A follower asks its leader, and the request is delayed until the follower has helped to replace that leader.
func TestDeposedLeadersAnswerDoesNotConfirmARead(t *testing.T) {
	c := idleCluster(newCluster(t, 3))
	old := c.leader()
	f := c.others(old)[0]
	c.drop = func(m *peer.Message) bool { return m.From == old.id || m.To.Server() == old.id.Server() }
	for _, m := range c.others(old) {
		m.node.PeerDown(old.id)
	}
	c.tick(10)
	if f.node.term == old.node.term || !old.node.Leadership().Mine {
		t.Fatal("the old leader is not deposed unawares")
	}
	c.drop = func(m *peer.Message) bool { return m.From != old.id }
	var r result
	if err := f.node.Barrier(&r); err != nil {
		t.Fatal(err)
	}
	c.settle()
	answers := 0
	c.drop = func(m *peer.Message) bool {
		if m.Kind == peer.KindRaft && m.Raft.GetType() == pb.MsgReadIndexResp {
			answers++
		}
		return m.From != old.id
	}
	old.node.Deliver(&peer.Message{Kind: peer.KindRaft, From: f.id, To: old.id, Raft: &pb.Message{
		Type: pb.MsgReadIndex.Enum(), From: new(uint64(f.id)), To: new(uint64(old.id)),
		Entries: []*pb.Entry{{Data: f.node.barrierContext()}},
	}})
	c.settle()
	if answers != 1 || r.times != 0 {
		t.Errorf("after %d answers of the old leader, the read has %+v", answers, r)
	}
}

func TestCommitIndexAloneIsNotAcknowledged(t *testing.T) {
	c := idleCluster(newCluster(t, 3))
	acks := c.count(pb.MsgAppResp)
	c.leader().submit("x")
	c.settle()
	c.wantJournals([]string{"x"})
	if *acks != 2 {
		t.Errorf("%d acknowledgments for one entry on two followers", *acks)
	}
}
