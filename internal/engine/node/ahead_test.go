package node

import (
	"errors"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/engine/peer"
)

// newBackgroundCluster has members that apply ahead of their disks although they have an Applier.
func newBackgroundCluster(t *testing.T) *timed {
	c := &timed{cluster: (&cluster{async: true, background: true}).form(t, 3)}
	c.run(2 * secondTicks)
	return c
}

// runStalled runs the jobs of a member whose disk is stalled.
func (c *timed) runStalled(m *replica, ticks int) {
	for range ticks {
		c.run(1)
		m.applier.work(m)
	}
}

// Otherwise the log could be compacted beyond what Raft has handed out.
func TestSnapshotOfAJobWaitsForTheLog(t *testing.T) {
	c := newBackgroundCluster(t)
	m := c.followers()[0]
	m.stall = true
	c.leader().submit("a")
	c.runStalled(m, 3)
	err := m.node.TakeSnapshot()
	if c.runStalled(m, 3); err != nil || len(m.sm.commands) != 1 || len(m.snapshot) != 0 {
		t.Fatalf("%v; applied %q, and %d snapshots are being written", err, m.sm.commands, len(m.snapshot))
	}
	m.stall = false
	c.run(1)
	if index, _, _ := m.node.SnapshotStatus(); index != m.node.Finished() {
		t.Errorf("the snapshot is at %d of %d", index, m.node.Finished())
	}
}

func TestLoggedIgnoresASnapshotThatIsNotDurable(t *testing.T) {
	c := newBackgroundCluster(t)
	m := c.followers()[0]
	m.stall = true
	durable := m.node.Logged()
	c.leader().submit("a")
	c.runStalled(m, 3)
	index, term := durable+10, m.node.term
	m.node.storageAppend(&pb.Message{
		Snapshot: &pb.Snapshot{Metadata: &pb.SnapshotMetadata{Index: &index, Term: &term}},
		Entries:  []*pb.Entry{{Index: new(index + 1), Term: &term}},
	})
	if m.node.Finished() <= durable || m.node.Logged() != durable {
		t.Errorf("applied %d and logged %d, but the log on disk ends at %d", m.node.Finished(), m.node.Logged(), durable)
	}
}

// Raft drops a membership change until it has heard that an entry of the leader's term is applied.
func TestMembershipChangeWaitsUntilRaftKnowsWhatWasAppliedAhead(t *testing.T) {
	c := newBackgroundCluster(t)
	old, m := c.leader(), c.followers()[0]
	if !old.node.Transfer() {
		t.Fatal("no transfer")
	}
	c.drop = func(msg *peer.Message) bool { // its disk stalls once it has been elected
		m.stall = m.stall || msg.From == m.id && msg.Raft.GetType() == pb.MsgApp
		return false
	}
	c.runStalled(m, 3)
	m.submit("a")
	c.runStalled(m, 5)
	if !m.node.Leadership().Mine || m.node.finished().term != m.node.term || m.node.ahead.stored.term == m.node.term {
		t.Fatalf("it does not lead ahead of its disk: %+v", m.node.Status())
	}
	c.drop, m.stall, m.applier.hung = nil, false, true
	c.run(1)
	target := []peer.Member{{ServerID: 1}, {ServerID: 2}, {ServerID: 3, PeerAddr: "other:1"}}
	if err := m.node.Reconfigure(target); !errors.Is(err, ErrReconfigInProgress) {
		t.Errorf("before Raft knows: %v", err)
	}
	m.applier.hung = false
	c.run(1)
	if err := m.node.Reconfigure(target); err != nil {
		t.Fatal(err)
	}
	if c.run(10); m.node.State().Members()[2].PeerAddr != "other:1" {
		t.Errorf("%+v", m.node.Status())
	}
}
