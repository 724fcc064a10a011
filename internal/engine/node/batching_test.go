package node

import (
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/engine/peer"
)

// batchingTest has a follower that the last commit needed, and a spare one.
type batchingTest struct {
	*leaseTest
	lead, needed, spare *replica
	appends             map[*replica]int
}

func newBatchingTest(t *testing.T) *batchingTest {
	c := &batchingTest{leaseTest: idleCluster((&cluster{batches: true}).form(t, 3)), appends: map[*replica]int{}}
	c.lead = c.leader()
	c.needed, c.spare = c.others(c.lead)[0], c.others(c.lead)[1]
	c.spare.stall = true
	c.write(c.lead)
	c.spare.stall = false
	c.pass(appendDelayMs)
	c.pass(appendDelayMs)
	c.drop = func(m *peer.Message) bool {
		if m.Raft.GetType() == pb.MsgApp {
			c.appends[c.member(m.To)]++
		}
		return false
	}
	return c
}

// write submits a command, and reports whether it has completed without any time passing.
func (c *batchingTest) write(m *replica) bool {
	r := m.submit("x")[0]
	c.settle()
	return r.times == 1
}

func TestAppendsThatNoCommitNeedsAreBatched(t *testing.T) {
	c := newBatchingTest(t)
	const writes = 10
	for range writes {
		if !c.write(c.lead) {
			t.Fatal("a write waits")
		}
	}
	due := c.lead.node.Flush() - c.nowMs
	if c.appends[c.needed] != writes || c.appends[c.spare] != 0 || due != appendDelayMs {
		t.Errorf("%d and %d appends for %d writes, and more are due in %d ms",
			c.appends[c.needed], c.appends[c.spare], writes, due)
	}
	c.pass(appendDelayMs)
	c.wantJournals(c.lead.sm.commands)
	if c.appends[c.needed] != writes+1 || c.appends[c.spare] != 1 {
		t.Errorf("%d and %d appends in the end", c.appends[c.needed], c.appends[c.spare])
	}
}

func TestSpareFollowerReplacesOneThatStalls(t *testing.T) {
	c := newBatchingTest(t)
	c.needed.stall = true
	first := c.lead.submit("x")[0]
	c.settle()
	c.pass(appendDelayMs)
	if first.times != 1 || !c.write(c.lead) {
		t.Errorf("the first write has ended %d times after the delay, or the next one waits", first.times)
	}
}

func TestRequestsOfAFollowerAreNotDelayed(t *testing.T) {
	c := newBatchingTest(t)
	c.write(c.lead)
	var read result
	if err := c.spare.node.Barrier(&read); err != nil {
		t.Fatal(err)
	}
	c.settle()
	if read.times != 1 || len(c.spare.sm.commands) != len(c.lead.sm.commands) {
		t.Errorf("the read has ended %d times, with %d commands", read.times, len(c.spare.sm.commands))
	}
	c.pass(servingMs)
	if !c.write(c.spare) {
		t.Error("the write waits")
	}
}

// The spare follower lacks the last entries, which must not delay the election.
func TestFailoverWithDelayedAppends(t *testing.T) {
	c := newBatchingTest(t)
	c.write(c.lead)
	want := c.lead.sm.commands
	c.drop = nil
	c.kill(c.lead)
	c.settle()
	c.tick(2)
	c.pass(appendDelayMs)
	c.leader()
	c.wantJournals(want)
}

func TestSpareFollowerCompetesAgain(t *testing.T) {
	c := newBatchingTest(t)
	c.tick(c.lead.node.cfg.HeartbeatTicks)
	c.needed.stall = true
	if !c.write(c.lead) {
		t.Error("the write waits for the slower follower")
	}
}

func TestRemovedFollowerIsTold(t *testing.T) {
	c := newBatchingTest(t)
	if err := c.reconfigure(servers([]uint16{c.lead.id.Server(), c.needed.id.Server()})); err != nil {
		t.Fatal(err)
	}
	if c.spare.node.roster().isMember(c.spare.id) {
		t.Error("it takes itself for a member")
	}
}
