package node

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/engine/peer"
)

// Slow disks, narrow links, and links that work one way.

// handOver begins a transfer to the second member, whose vote the first has by then, with slow disks everywhere else.
func handOver(t *testing.T) (c *cluster, old, successor, third *replica) {
	t.Helper()
	c = newCluster(t, 3)
	c.tick(10)
	old, successor, third = c.members[0], c.members[1], c.members[2]
	if c.leader() != old || !old.node.Transfer() {
		t.Fatal("server 1 does not hand over")
	}
	old.stall, third.stall = true, true
	c.settle()
	return c, old, successor, third
}

func TestSlowHandOverIsNotUndone(t *testing.T) {
	for slow := 1; slow <= 30; slow += 3 {
		c, old, successor, third := handOver(t)
		c.tick(slow)
		old.stall, third.stall = false, false
		c.tick(20)
		if l := c.leader(); l != successor {
			t.Errorf("votes took %d ticks, and server %d leads", slow, l.id.Server())
		}
	}
}

func TestSuccessorDiesInTheHandOver(t *testing.T) {
	c, old, successor, third := handOver(t)
	c.tick(3)
	c.kill(successor)
	old.stall, third.stall = false, false
	c.tick(eagerStartTicks)
	c.leader()
}

// TestChangeOfMembersNeedsNoWrite: leadership is being handed over when the first half of a change is applied, so raft
// can't propose the second, and then nobody writes.
func TestChangeOfMembersNeedsNoWrite(t *testing.T) {
	c := newCluster(t, 3)
	c.tick(10)
	l := c.leader()
	target := []peer.Member{{ServerID: 1}, {ServerID: 2, PeerAddr: "x:1"}, {ServerID: 3, Observer: true}}
	if err := l.node.Reconfigure(target); err != nil {
		t.Fatal(err)
	}
	l.node.Transfer()
	c.drop = func(m *peer.Message) bool { return m.Kind == peer.KindRaft && m.Raft.GetType() == pb.MsgTimeoutNow }
	c.tick(60)
	c.drop = nil
	c.tick(100)
	if st := c.leader().node.Status(); st.Joint || !c.leader().node.Changed() {
		t.Error("the change is not complete")
	}
}

// TestMuteFollowerHasNoLeader: server 3 hears the leader and can't answer.
func TestMuteFollowerHasNoLeader(t *testing.T) {
	c := newCluster(t, 3)
	c.tick(10)
	l, mute := c.leader(), c.members[2]
	way := [2]uint16{mute.id.Server(), l.id.Server()}
	c.cut[way] = true
	c.tick(200)
	if got := mute.node.Leadership(); got.Leader != 0 {
		t.Errorf("it says that %d leads", got.Leader.Server())
	}
	c.cut[way] = false
	mute.submit("a")
	c.tick(50)
	if got := mute.node.Leadership(); got.Leader != l.id {
		t.Errorf("with the way free it says that %d leads", got.Leader.Server())
	}
	c.wantJournals([]string{"a"})
}

// TestOriginLeavesRoom: this server's votes and acknowledgements go behind what it sends to the leader, so that is
// bounded, and sent again more and more seldom.
func TestOriginLeavesRoom(t *testing.T) {
	c := newCluster(t, 3)
	c.tick(10)
	f := c.members[2]
	sent, biggest := 0, 0
	c.drop = func(m *peer.Message) bool {
		if m.Kind == peer.KindOrigin {
			sent += len(m.Origin.Data)
		}
		return m.Kind == peer.KindOrigin
	}
	var want []string
	for i := range 8 {
		want = append(want, fmt.Sprint(i)+strings.Repeat("x", originWindowBytes/4))
		f.submit(want[i])
	}
	times := 0
	for range 20 * retransmitTicks {
		sent = 0
		c.tick(1)
		if biggest = max(biggest, sent); sent > 0 {
			times++
		}
	}
	if biggest == 0 || biggest > originWindowBytes {
		t.Errorf("%d bytes at a time", biggest)
	}
	if times > 6 {
		t.Errorf("sent %d times", times)
	}
	c.drop = nil
	c.tick(retransmitTicks<<maxPatience + 1)
	if !slices.Equal(f.sm.commands, want) {
		t.Errorf("%d commands arrived, want %d", len(f.sm.commands), len(want))
	}
}

// TestSnapshotInACalm: a restart after a calm has hardly any log to apply, and while there is load the members write no
// more snapshots than before.
func TestSnapshotInACalm(t *testing.T) {
	c := newCluster(t, 3)
	for _, m := range c.members {
		m.node.cfg.SnapshotBytes = 100 * 100 // of the log's entries, which count 100 bytes
	}
	c.tick(10)
	for i := range 10 {
		c.leader().submit(names(fmt.Sprintf("busy%d ", i), calmCommands+1)...)
		c.tick(calmTicks)
	}
	for _, m := range c.members {
		if index, _, _ := m.node.SnapshotStatus(); index > BootstrapIndex || m.node.Calm() {
			t.Errorf("server %d has a snapshot at %d under load, calm: %v", m.id.Server(), index, m.node.Calm())
		}
	}
	c.tick(2 * calmTicks)
	for _, m := range c.members {
		applied, _ := m.node.Applied()
		if index, _, _ := m.node.SnapshotStatus(); index != applied || !m.node.Calm() {
			t.Errorf("server %d has a snapshot at %d and has applied %d, calm: %v", m.id.Server(), index, applied, m.node.Calm())
		}
	}
	c.leader().submit("little") // not worth one
	c.tick(2 * calmTicks)
	for _, m := range c.members {
		applied, _ := m.node.Applied()
		if index, _, _ := m.node.SnapshotStatus(); index == applied {
			t.Errorf("server %d wrote a snapshot for one command", m.id.Server())
		}
	}
}
