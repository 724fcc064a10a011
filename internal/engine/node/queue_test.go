package node

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"gopherwood/internal/engine/peer"
)

// asyncKeepEntries is Config.KeepBytes of an asynchronous cluster, in memoryLog's entries.
const asyncKeepEntries = 20

// testApplier runs a job as soon as the cluster settles, unless it hangs.
type testApplier struct {
	job  *Job
	hung bool
}

func (a *testApplier) Apply(j *Job)             { a.job = j }
func (a *testApplier) LeaderChanged(Leadership) {}
func (a *testApplier) CancelViews()             {}
func (a *testApplier) Export(*Snapshot)         { panic("the state machine is not Durable") }

func (a *testApplier) work(m *replica) bool {
	if a == nil || a.job == nil || a.hung {
		return false
	}
	j := a.job
	a.job = nil
	if err := j.Run(func() bool { return true }); err != nil {
		m.c.t.Fatal(err)
	}
	m.node.ApplyDone(j)
	return true
}

func newAsyncCluster(t *testing.T) (c *cluster, leader, second, third *replica) {
	c = (&cluster{async: true}).form(t, 3)
	c.tick(10)
	if c.leader() != c.members[0] {
		t.Fatal("server 1 does not lead")
	}
	return c, c.members[0], c.members[1], c.members[2]
}

func TestTransferPassesOverASilentMember(t *testing.T) {
	for name, silence := range map[string]func(c *cluster, loading *replica){
		"it has restarted": func(c *cluster, loading *replica) {
			c.kill(loading)
			c.members[0].node.PeerUp(loading.id)
		},
		"its loop is blocked": func(c *cluster, loading *replica) {
			loading.dead = true
			c.tick(20)
		},
	} {
		c := newCluster(t, 3)
		c.tick(20)
		silence(c, c.members[1])
		if !c.members[0].node.Transfer() {
			t.Fatalf("%s: no transfer", name)
		}
		if c.settle(); c.leader() != c.members[2] {
			t.Errorf("%s: server %d leads", name, c.leader().id.Server())
		}
	}
}

func TestHungLeaderYieldsToAMemberThatIsAhead(t *testing.T) {
	c, leader, second, third := newAsyncCluster(t)
	leader.applier.hung, second.applier.hung = true, true
	third.submit("a")
	c.tick(240)
	if c.leader() != leader {
		t.Fatal("it has yielded before the timeout")
	}
	c.tick(20)
	if c.leader() != third || !leader.node.Status().Stalled {
		t.Errorf("server %d leads; %+v", c.leader().id.Server(), leader.node.Status())
	}
	leader.applier.hung, second.applier.hung = false, false
	c.tick(1)
	c.wantJournals([]string{"a"})
}

func TestEqualSlownessCausesNoElection(t *testing.T) {
	c, leader, _, _ := newAsyncCluster(t)
	term := leader.node.Leadership().Term
	for _, m := range c.members {
		m.applier.hung = true
	}
	leader.submit("a")
	c.tick(1000)
	if l := leader.node.Leadership(); l.Mine || l.Leader != leader.id {
		t.Errorf("while all hang: %+v", l)
	}
	for _, m := range c.members {
		m.applier.hung = false
	}
	c.tick(10)
	if l := leader.node.Leadership(); !l.Mine || l.Term != term {
		t.Errorf("afterwards: %+v, want term %d", l, term)
	}
}

func TestSlowFollowerAcceptsABoundedBacklog(t *testing.T) {
	c, leader, slow, _ := newAsyncCluster(t)
	slow.applier.hung = true
	commands := names("c", 5*asyncKeepEntries)
	for _, command := range commands {
		leader.submit(command)
		c.settle()
	}
	if s := slow.node.Status(); s.LastIndex-s.Applied > asyncKeepEntries+2 {
		t.Errorf("its log ends at %d, and it has applied %d", s.LastIndex, s.Applied)
	}
	slow.applier.hung = false
	c.tick(50)
	c.wantJournals(commands)
}

func TestSlowNewLeaderYields(t *testing.T) {
	c, leader, slow, third := newAsyncCluster(t)
	slow.applier.hung = true
	leader.submit("a")
	c.settle()
	leader.node.TransferTo(2)
	for range 300 {
		c.tick(1)
		slow.node.ApplyProgressed()
	}
	if l := c.leader(); l != leader && l != third {
		t.Errorf("server %d leads", l.id.Server())
	}
	if s := slow.node.Status(); s.Stalled || s.LagTicks < 290 || third.node.Status().LagTicks > 1 {
		t.Errorf("%+v", s)
	}
}

func TestBacklogCausesNoSnapshots(t *testing.T) {
	c, leader, slow, _ := newAsyncCluster(t)
	slow.applier.hung = true
	for range asyncKeepEntries {
		leader.submit(strings.Repeat("x", raftMaxApplyBytes/2))
		c.settle()
	}
	if s := slow.node.Status(); s.LastIndex < asyncKeepEntries || slow.node.queue.snapshotDue {
		t.Errorf("a snapshot is due with nothing applied: %+v", s)
	}
}

func TestProbesDoNotPileUpDuringARestore(t *testing.T) {
	c := newCluster(t, 3)
	c.tick(10)
	leader, lagging := c.members[0], c.members[2]
	c.cut[[2]uint16{1, 3}], lagging.slow = true, true
	commands := names("c", 40)
	for _, command := range commands[:39] {
		leader.submit(command)
		c.tick(1)
	}
	clear(c.cut)
	c.tick(20)
	leader.submit(commands[39])
	c.tick(20)
	waiting := len(lagging.node.appending)
	if c.tick(200); !lagging.node.restoring || len(lagging.node.appending) > waiting {
		t.Errorf("restoring: %v; %d responses were waiting, and now %d", lagging.node.restoring, waiting, len(lagging.node.appending))
	}
	lagging.slow = false
	c.tick(20)
	c.wantJournals(commands)
}

func TestStopFailsBarriersInOrder(t *testing.T) {
	c := newCluster(t, 3)
	c.tick(10)
	m := c.members[1]
	c.drop = func(m *peer.Message) bool { return m.Kind == peer.KindOrigin }
	var told []string
	waiter := func(name string) Waiter {
		return waiterFunc(func(_ any, err error) { told = append(told, fmt.Sprint(name, errors.Is(err, ErrClosed))) })
	}
	m.node.Submit(&Chunk{Data: []byte("\x01a\x01b"), Waiters: []Waiter{waiter("a "), waiter("b ")}})
	m.node.BarrierAfter(1, waiter("confirmed "))
	c.settle()
	m.node.BarrierAfter(2, waiter("unconfirmed "))
	m.node.Stop()
	if want := []string{"a true", "confirmed true", "b true", "unconfirmed true"}; !slices.Equal(told, want) {
		t.Errorf("%q", told)
	}
}

type waiterFunc func(result any, err error)

func (f waiterFunc) Done(result any, err error) { f(result, err) }

// Raft silently drops a membership change while it has not heard that the one before is applied.
func TestMembershipChangeWaitsForTheStateMachine(t *testing.T) {
	c, leader, _, _ := newAsyncCluster(t)
	target := func(addr string) []peer.Member {
		return []peer.Member{{ServerID: 1}, {ServerID: 2, PeerAddr: addr}, {ServerID: 3}}
	}
	leader.applier.hung = true
	if err := leader.node.Reconfigure(target("first:1")); err != nil {
		t.Fatal(err)
	}
	c.tick(10)
	if err := leader.node.Reconfigure(target("second:1")); !errors.Is(err, ErrReconfigInProgress) {
		t.Errorf("while the first is queued: %v", err)
	}
	leader.applier.hung = false
	c.tick(10)
	if err := leader.node.Reconfigure(target("second:1")); err != nil {
		t.Fatal(err)
	}
	if c.tick(10); !leader.node.Changed() || leader.node.State().Members()[1].PeerAddr != "second:1" {
		t.Errorf("%+v", leader.node.Status())
	}
}

// recorder is a Durable state machine that notes its calls.
type recorder struct {
	journal
	calls []string
}

func (r *recorder) note(call string) { r.calls = append(r.calls, call) }
func (r *recorder) BeginBatch()      { r.note("begin") }
func (r *recorder) EndBatch()        { r.note("end") }
func (r *recorder) Apply(c Command) any {
	r.note(string(c.Data))
	return nil
}
func (r *recorder) Digest() uint64           { r.note("digest"); return 0 }
func (r *recorder) Commit(mark []byte) error { r.note(fmt.Sprintf("commit %s", mark)); return nil }
func (r *recorder) Flush() error             { return nil }
func (r *recorder) Done(any, error)          { r.note("done") }

func TestDurableDigestFollowsACommit(t *testing.T) {
	r := &recorder{}
	cb := callbacksOf(r, r, false)
	j := &Job{callbacks: &cb, steps: []step{
		{kind: stepCommands, command: Command{Data: []byte("\x01a")}, count: 1}, {kind: stepResult, waiter: r}, {kind: stepEntry, value: []byte("1")},
		{kind: stepCheck, value: &check{}}, {kind: stepEntry, value: []byte("2")},
	}}
	want := []string{"begin", "a", "commit 1", "done", "end", "begin", "digest", "commit 2", "end"}
	if err := j.Run(func() bool { return true }); err != nil || !slices.Equal(r.calls, want) {
		t.Errorf("%q, %v", r.calls, err)
	}
}
