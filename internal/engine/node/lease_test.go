package node

import (
	"slices"
	"testing"

	"gopherwood/internal/engine/peer"
)

// leaseTest is a cluster whose clocks move only when the test says so, and whose messages and disks take no time.
type leaseTest struct {
	*cluster
	nowMs int64
}

const leaseWallMs = 1_700_000_000_000

// newLeaseTest returns a cluster whose leader has no lease.
func newLeaseTest(t *testing.T, members int) *leaseTest {
	return idleCluster((&cluster{leases: true}).form(t, members))
}

// idleCluster lets a cluster elect a leader, and become idle.
func idleCluster(formed *cluster) *leaseTest {
	c := &leaseTest{cluster: formed}
	for range 20 {
		c.pass(20)
		c.tick(1)
	}
	c.pass(100)
	return c
}

func (c *leaseTest) pass(ms int64) {
	c.nowMs += ms
	for _, m := range c.members {
		m.node.Now(leaseWallMs+c.nowMs, c.nowMs)
	}
	c.settle()
}

// read requests a read, and reports whether it was served without a message.
func (c *leaseTest) read(m *replica) bool {
	c.t.Helper()
	var r result
	if err := m.node.Barrier(Leased{&r}); err != nil {
		c.t.Fatal(err)
	}
	served := r.times == 1
	c.settle()
	return served
}

func (c *leaseTest) others(m *replica) []*replica {
	return slices.DeleteFunc(slices.Clone(c.members), func(o *replica) bool { return o == m })
}

func TestLeaseFollowsAQuorumRound(t *testing.T) {
	for name, round := range map[string]func(*leaseTest){
		"read":  func(c *leaseTest) { c.read(c.leader()) },
		"write": func(c *leaseTest) { c.leader().submit("x"); c.settle() },
	} {
		t.Run(name, func(t *testing.T) {
			c := newLeaseTest(t, 3)
			round(c)
			if c.read(c.others(c.leader())[0]) {
				t.Error("a follower has a lease")
			}
			c.drop = func(*peer.Message) bool { return true }
			c.pass(ReadLeaseMs - 1)
			if !c.read(c.leader()) {
				t.Error("the leader has no lease")
			}
			c.pass(1)
			if c.read(c.leader()) {
				t.Error("the lease has not ended")
			}
		})
	}
}

func TestLeaseIsExtendedWhileItIsUsed(t *testing.T) {
	c := newLeaseTest(t, 3)
	if c.read(c.leader()) {
		t.Fatal("an idle leader has a lease")
	}
	for ms := range 5 * ReadLeaseMs {
		c.pass(1)
		if !c.read(c.leader()) {
			t.Fatalf("a read waits after %d ms", ms)
		}
	}
}

func TestLeaseCountsFromTheRequest(t *testing.T) {
	c := newLeaseTest(t, 3)
	l := c.leader()
	if err := l.node.Barrier(Leased{&result{}}); err != nil {
		t.Fatal(err)
	}
	l.node.Flush()
	c.pass(ReadLeaseMs) // and only then do the heartbeats arrive
	if c.read(l) {
		t.Error("late answers have given the leader a lease")
	}
}

func TestSuspensionEndsTheLease(t *testing.T) {
	c := newLeaseTest(t, 3)
	l := c.leader()
	c.read(l)
	l.submit("acknowledged before the suspension, and received after it")
	l.node.Flush()
	l.node.Now(leaseWallMs+c.nowMs+5000, c.nowMs)
	c.settle()
	if c.read(l) {
		t.Error("the lease has outlasted a suspension")
	}
}

// The followers lose their connections and elect a leader at once, while the old one notices nothing. Its clock runs
// half as fast as theirs.
func TestNewLeaderWaitsOutTheLease(t *testing.T) {
	c := newLeaseTest(t, 3)
	old := c.leader()
	followers := c.others(old)
	c.read(old)
	c.drop = func(m *peer.Message) bool { return m.From == old.id || m.To == old.id }
	for _, f := range followers {
		f.node.PeerDown(old.id)
	}
	write := followers[0].submit("new")[0]
	for range eagerStartTicks + 2 {
		for _, f := range followers {
			f.node.Tick()
		}
		c.settle()
	}
	if lead := followers[0].node.Leadership().Leader; lead == 0 || lead == old.id {
		t.Fatal("no new leader was elected")
	}
	leased := 0
	for ms := int64(0); ms <= 2*ReadLeaseMs+1; ms++ {
		old.node.Now(leaseWallMs+c.nowMs+ms/2, c.nowMs+ms/2)
		for _, f := range followers {
			f.node.Now(leaseWallMs+c.nowMs+ms, c.nowMs+ms)
		}
		c.settle()
		if !c.read(old) {
			continue
		}
		leased++
		if write.times > 0 {
			t.Fatalf("after %d ms the old leader serves a read that misses an acknowledged write", ms)
		}
	}
	if leased == 0 || write.times != 1 {
		t.Errorf("the old leader has served %d reads, and the write has ended %d times", leased, write.times)
	}
}

func TestLeasedReadWaitsForTheStateMachine(t *testing.T) {
	c := idleCluster((&cluster{leases: true, async: true}).form(t, 3))
	l := c.leader()
	l.applier.hung = true
	write := c.others(l)[0].submit("x")[0]
	c.settle()
	saw := -1
	if err := l.node.Barrier(Leased{Reader(func(error) { saw = len(l.sm.commands) })}); err != nil {
		t.Fatal(err)
	}
	c.drop = func(*peer.Message) bool { return true }
	l.applier.hung = false
	c.settle()
	if write.times != 1 || saw != 1 {
		t.Errorf("the write has ended %d times, and the read saw %d commands", write.times, saw)
	}
}

// refresh reports whether a ticket is served without a message.
func (c *leaseTest) refresh(m *replica, ticket uint64) bool {
	m.node.Refresh(1000, ticket)
	_, served, _ := m.node.FreshAsOf()
	c.settle()
	return served >= ticket
}

func TestTicketsUseTheLeaseOnceAllMembersHaveIt(t *testing.T) {
	c := newLeaseTest(t, 3)
	leader := c.leader()
	if c.refresh(leader, 1) || !c.refresh(leader, 2) {
		t.Fatal("the first ticket has to ask a quorum, and the second to use the lease")
	}
	if c.pass(ReadLeaseMs); c.refresh(leader, 3) {
		t.Fatal("a ticket is served after the lease has ended")
	}
	for id, r := range leader.node.reports.from {
		without := r
		without.readLeases = false
		if leader.node.reports.from[id] = without; c.refresh(leader, leader.node.freshness.ticket+1) {
			t.Errorf("the lease is used although member %v does not support it", id)
		}
		leader.node.reports.from[id] = r
		if leader.node.reports.disconnected(id); c.refresh(leader, leader.node.freshness.ticket+1) {
			t.Errorf("the lease is used although member %v may have restarted", id)
		}
		leader.node.reports.from[id] = r
	}
}
