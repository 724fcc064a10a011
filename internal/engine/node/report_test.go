package node

import (
	"errors"
	"math"
	"reflect"
	"slices"
	"testing"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/engine/peer"
	"gopherwood/internal/engine/raftlog"
)

func (c *cluster) followers() (all []*replica) {
	for _, m := range c.members {
		if !m.dead && m != c.leader() {
			all = append(all, m)
		}
	}
	return all
}

func (c *cluster) write(command string, ticks int) {
	c.leader().submit(command)
	c.settle()
	for range ticks {
		c.tick(1)
		for _, m := range c.members {
			if !m.dead && (m.diverged != nil || m.node.Fault() != nil) {
				c.kill(m)
			}
		}
	}
}

// copyOfLog is a member's log as of now. It must not have a snapshot yet.
func (m *replica) copyOfLog() *memoryLog {
	hard, _, _ := m.log.InitialState()
	snap, _ := m.log.Snapshot()
	last, _ := m.log.LastIndex()
	entries, err := m.log.Entries(BootstrapIndex+1, last+1, math.MaxUint64)
	if err != nil {
		m.c.t.Fatal(err)
	}
	l := &memoryLog{MemoryStorage: raft.NewMemoryStorage(), snapshots: map[uint64][]byte{}}
	l.Stable(&raftlog.Record{Snapshot: snap.GetMetadata(), Entries: entries, HardState: hard})
	return l
}

func (m *replica) restartWith(log *memoryLog) {
	m.log, m.sm, m.dead, m.diverged, m.pending = log, &journal{}, false, nil, nil
	n, err := New(Config{RaftID: m.id, Origin: m.node.cfg.Origin + 1}, log, nil, m.sm, m)
	if err != nil {
		m.c.t.Fatal(err)
	}
	m.node = n
	m.c.connect()
}

// threeWithoutSnapshots is a cluster with one command, whose logs can be copied.
func threeWithoutSnapshots(t *testing.T) (c *cluster, leader, a, b *replica) {
	c = newCluster(t, 3)
	for _, m := range c.members {
		m.node.cfg.SnapshotBytes = math.MaxInt32
	}
	c.tick(10)
	c.write("first", 1)
	return c, c.leader(), c.followers()[0], c.followers()[1]
}

func isReport(m *peer.Message) bool {
	_, ok := m.Notice(peer.TopicProgress)
	return ok
}

func TestDivergedLeaderIsOutvoted(t *testing.T) {
	c, leader, a, b := threeWithoutSnapshots(t)
	leader.sm.commands[0] = "bit rot"
	for range 3 {
		c.write("more", digestTicks)
	}
	if leader.diverged == nil || a.dead || b.dead {
		t.Fatalf("leader: %v; followers: %v, %v", leader.diverged, a.diverged, b.diverged)
	}
	c.wantJournals([]string{"first", "more", "more", "more"})
}

// The wrong digest stays in the log, and must not stop those who replay it.
func TestDisputeIsSettledWhenTheThirdVoterReturns(t *testing.T) {
	c, leader, a, b := threeWithoutSnapshots(t)
	c.kill(b)
	leader.sm.commands[0] = "bit rot"
	c.write("more", 2*digestTicks)
	if a.dead || leader.dead || !a.node.Status().Disputed {
		t.Fatalf("without a majority: follower %v, leader %v", a.diverged, leader.diverged)
	}
	b.restartWith(b.copyOfLog())
	c.tick(200)
	c.write("again", 3*digestTicks)
	if !leader.dead || a.dead || b.dead || a.node.Status().Disputed {
		t.Errorf("with a majority: leader %v; followers %v, %v", leader.diverged, a.diverged, b.diverged)
	}
}

// A digest that depends on more than the commands differs on every server.
func TestDigestsThatAllDifferStopNoServer(t *testing.T) {
	c, leader, a, b := threeWithoutSnapshots(t)
	a.sm.commands[0], b.sm.commands[0] = "one", "another"
	c.write("more", 3*digestTicks)
	for _, m := range c.members {
		if m.dead || m.node.Status().Disputed != (m != leader) {
			t.Fatalf("server %d: %v, %+v", m.id.Server(), m.diverged, m.node.Status())
		}
	}
	before := leader.node.applied
	if c.tick(digestTicks); leader.node.applied != before {
		t.Error("checks that settle nothing are repeated while there are no writes")
	}
}

func TestFollowersReportALeaderWithoutReportsThatDiffers(t *testing.T) {
	c, leader, a, b := threeWithoutSnapshots(t)
	c.drop = func(m *peer.Message) bool {
		return isReport(m) && (m.From == leader.id || m.To.Server() == leader.id.Server())
	}
	for _, m := range c.members {
		clear(m.node.reports.from)
	}
	leader.sm.commands[0] = "bit rot"
	c.write("more", digestTicks)
	c.write("more", 2*digestTicks)
	if a.dead || b.dead || !a.node.Status().Disputed || !b.node.Status().Disputed {
		t.Errorf("followers: %v, %v", a.diverged, b.diverged)
	}
}

func TestOldCopyOfALogIsDetected(t *testing.T) {
	for _, witness := range []string{"heartbeat", "report"} {
		c, leader, a, b := threeWithoutSnapshots(t)
		old := a.copyOfLog()
		c.drop = func(m *peer.Message) bool { return m.To == b.id && m.Raft.GetType() == pb.MsgApp }
		c.write("acknowledged by the leader and a", 60)
		c.kill(a)
		if c.drop = isReport; witness == "report" {
			c.drop = nil
			c.kill(leader)
		}
		a.restartWith(old)
		c.tick(300)
		if _, ok := errors.AsType[*RolledBackError](a.node.Fault()); !ok || witness == "report" && b.node.Leadership().Leader != 0 {
			t.Errorf("by %s: fault %v, leader %v", witness, a.node.Fault(), b.node.Leadership())
		}
	}
}

func TestNobodyIsElectedWithoutAReportedEntry(t *testing.T) {
	c, leader, a, b := threeWithoutSnapshots(t)
	old := a.copyOfLog()
	c.drop = func(m *peer.Message) bool { // b hears of the entry from the leader alone
		return m.To == b.id && m.Raft.GetType() == pb.MsgApp || m.From == a.id && isReport(m)
	}
	c.write("acknowledged by the leader and a", 60)
	c.kill(a)
	c.kill(leader)
	c.drop = nil
	a.restartWith(old)
	c.tick(500)
	if l := b.node.Leadership(); l.Leader != 0 {
		t.Errorf("%v was elected", l.Leader)
	}
}

func TestMemberKeepsEntriesThatTheLeaderLacks(t *testing.T) {
	c, leader, a, b := threeWithoutSnapshots(t)
	old := a.copyOfLog()
	c.kill(b)
	c.write("lost by the others", 1)
	c.write("and this", 1)
	c.kill(a)
	c.kill(leader)
	a.restartWith(old)
	b.restartWith(b.copyOfLog())
	c.tick(200)
	c.write("another history", 1)
	leader.restartWith(leader.copyOfLog())
	c.tick(20)
	if _, ok := errors.AsType[*ForkedError](leader.node.Fault()); !ok || !slices.Contains(leader.sm.commands, "lost by the others") {
		t.Errorf("fault %v with %q", leader.node.Fault(), leader.sm.commands)
	}
}

// The only old voter's messages stop at every possible point. If it has reported the change as complete by then, the
// others go on without it.
func TestGrownEnsembleSurvivesItsFirstVoter(t *testing.T) {
	completed := 0
	for budget := range 30 {
		c := newCluster(t, 1)
		c.tick(1)
		first := c.leader()
		c.knock(false, 2, 3)
		c.tick(20)
		c.drop = func(m *peer.Message) bool {
			if m.From == first.id {
				budget--
			}
			return m.From == first.id && budget < 0
		}
		if err := first.node.Reconfigure(servers([]uint16{1, 2, 3})); err != nil {
			t.Fatal(err)
		}
		if c.settle(); first.node.Changed() {
			completed++
			c.kill(first)
			c.tick(300)
			c.wantVoters(1, 2, 3)
		}
	}
	if completed == 0 || completed == 30 {
		t.Errorf("%d of 30 changes were completed", completed)
	}
}

func FuzzReport(f *testing.F) {
	f.Add((&report{to: 7, applied: position{9, 2}, commit: 8, witnessed: 5, wantsCheck: true, digests: []digest{{3, 4}}}).append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		if r, ok := decodeReport(b); ok {
			if again, ok := decodeReport(append(r.append(nil), "from a later version"...)); !ok || !reflect.DeepEqual(r, again) {
				t.Errorf("%+v became %+v", r, again)
			}
		}
	})
}
