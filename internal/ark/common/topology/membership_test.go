package topology

import (
	"fmt"
	"strings"
	"testing"
)

// cluster is one chain on servers 1 to 6, each with two disks. Running targets report every 10 ms.
type cluster struct {
	*testing.T
	j     *Coordinator
	f     Cluster
	now   int64
	up    map[TargetID]*Report
	slow  map[TargetID]bool // their resync does not end
	stale map[TargetID]bool // they get no answers
}

func on(server uint16) TargetID { return TargetOf(0, SlotOf(server, 0)) }

func newCluster(t *testing.T, copies uint16) *cluster {
	c := &cluster{T: t, up: map[TargetID]*Report{}, slow: map[TargetID]bool{}, stale: map[TargetID]bool{}}
	c.f.Level = MinLevel
	c.elect()
	var slots []Slot
	for id := range uint16(6) {
		if _, err := c.f.Join(Server{ID: id + 1, Disks: []uint64{0, 0}, Level: MinLevel}); err != nil {
			t.Fatal(err)
		}
		if id < copies {
			slots = append(slots, SlotOf(id+1, 0))
			c.start(on(id + 1))
		}
	}
	if err := c.f.Bootstrap([][]Slot{slots}); err != nil {
		t.Fatal(err)
	}
	c.run(100)
	return c
}

func (c *cluster) elect() {
	c.j = NewCoordinator(Times{Evict: 100, Gather: 200}, c.now)
	c.j.MinCopies = 2
}

func (c *cluster) chain() *Chain { return &c.f.Chains[0] }

func (c *cluster) start(t TargetID) *Report {
	s, _ := c.f.Server(t.Slot().Server())
	c.up[t] = &Report{Target: t, Disk: s.Disks[t.Slot().Disk()], Incarnation: 1}
	return c.up[t]
}

func (c *cluster) stop(t TargetID) *Report {
	defer delete(c.up, t)
	return c.up[t]
}

func (c *cluster) run(ms int64) {
	for end := c.now + ms; c.now < end; c.now += 10 {
		for t, r := range c.up {
			if m, ok := c.chain().Member(t); !c.stale[t] {
				if r.Chain = c.chain().Version; ok && m.State == Syncing && !c.slow[t] {
					r.SyncedIn = r.Chain
				} else if ok && m.State == Serving && c.chain().Writable() {
					r.Fresh.Served, r.Deleted = r.Chain, 0
				}
			}
			c.j.Observe(c.now, *r)
		}
		c.take(c.j.Decide(c.now, c.chain()))
	}
}

func (c *cluster) take(next Chain, ok bool) {
	if ok && !c.f.UpdateChains([]Chain{next}, 0) {
		c.Fatalf("%+v does not follow %+v", next, c.chain())
	}
}

func (c *cluster) move(from, to TargetID, why Reason) {
	c.Helper()
	next, ok := c.j.Move(&c.f, c.chain(), from.Slot(), to.Slot(), why)
	if c.take(next, ok); !ok {
		c.Fatalf("the move is refused in %+v", c.chain())
	}
	if to != 0 {
		c.start(to)
	}
}

func (c *cluster) want(want string) {
	c.Helper()
	var all []string
	for _, m := range c.chain().Members {
		one := fmt.Sprintf("%d %v", m.Target.Slot().Server(), m.State)
		if m.Fenced {
			one += " fenced"
		}
		all = append(all, one)
	}
	if got := strings.Join(all, ", "); got != want {
		c.Fatalf("at %d ms: %s; want %s", c.now, got, want)
	}
}

func TestOldReplicaGoesWhenItKnowsThatItIsFenced(t *testing.T) {
	c := newCluster(t, 3)
	c.slow[on(4)] = true
	c.move(on(1), on(4), Balance)
	c.run(500)
	c.want("1 serving, 2 serving, 3 serving, 4 syncing")
	c.elect()
	c.slow[on(4)], c.stale[on(1)] = false, true
	c.run(500)
	c.want("1 serving fenced, 2 serving, 3 serving, 4 serving")
	if c.j.ShouldDiscard(c.now, c.chain(), on(1)) {
		t.Error("a member is discarded")
	}
	c.stale[on(1)] = false
	c.run(20)
	c.want("2 serving, 3 serving, 4 serving")
	if !c.j.ShouldDiscard(c.now, c.chain(), on(1)) {
		t.Error("the old replica is kept")
	}
	c.stop(on(2))
	if c.run(200); c.j.ShouldDiscard(c.now, c.chain(), on(1)) {
		t.Error("the old replica of a degraded chain is discarded")
	}
}

func TestOldReplicaStaysWhileItIsNeeded(t *testing.T) {
	for hold, spoil := range map[Hold]func(*cluster){
		HeldDegraded: func(c *cluster) { c.stop(on(3)) },
		HeldCorrupt:  func(c *cluster) { c.up[on(4)].Corrupt = 1 },
		HeldData:     func(c *cluster) { c.up[on(1)].Quarantined = true },
	} {
		c := newCluster(t, 3)
		c.slow[on(4)] = true
		c.move(on(1), on(4), Drain)
		spoil(c)
		c.run(200)
		c.slow[on(4)] = false
		c.run(500)
		if m, ok := c.chain().Member(on(1)); !ok || m.State != Serving || m.Fenced || c.j.HoldReason(c.now, c.chain(), m) != hold {
			t.Errorf("hold %d: %+v", hold, c.chain())
		}
	}
}

func TestReturningMemberComesBeforeAMove(t *testing.T) {
	c := newCluster(t, 3)
	c.slow[on(4)] = true
	c.move(on(1), on(4), Balance)
	away := c.stop(on(2))
	c.run(200)
	c.up[on(2)] = away
	c.run(50)
	c.want("1 serving, 3 serving, 2 serving, 4 syncing")
	c.take(c.j.Cancel(c.chain()))
	c.run(50)
	if c.want("1 serving, 3 serving, 2 serving"); !c.chain().Members[0].Stays() {
		t.Error("the old replica is still to go")
	}
}

func TestOneReplicaStaysWritableWhileItMovesOrGetsMore(t *testing.T) {
	c := newCluster(t, 1)
	for _, from := range []TargetID{on(1), 0, 0} {
		c.move(from, on(uint16(len(c.up)+1)), Replicate)
		for range 10 {
			if c.run(10); !c.chain().Writable() {
				t.Fatalf("%+v", c.chain())
			}
		}
	}
	if c.want("2 serving, 3 serving, 4 serving"); c.chain().Min != 2 || c.chain().ReplicationFactor() != 3 {
		t.Errorf("%+v", c.chain())
	}
}

func TestMoveNeverSharesAServer(t *testing.T) {
	c := newCluster(t, 3)
	if _, ok := c.j.Move(&c.f, c.chain(), SlotOf(1, 0), SlotOf(2, 1), Balance); ok {
		t.Error("two replicas are on server 2")
	}
	c.move(on(1), TargetOf(0, SlotOf(1, 1)), Balance)
	c.run(100)
	c.want("2 serving, 3 serving, 1 serving")
}

func TestTwoReplicasOnAServerCountAsOne(t *testing.T) {
	c := newCluster(t, 3)
	c.stop(on(2))
	c.run(200)
	c.move(on(1), TargetOf(0, SlotOf(1, 1)), Drain)
	c.run(100)
	c.stop(on(3))
	c.run(200)
	if c.want("1 serving, 1 serving, 3 last, 2 out"); c.chain().Writable() {
		t.Error("writes go to one server")
	}
}

func TestQuarantineOutlastsARestart(t *testing.T) {
	c := newCluster(t, 3)
	c.j.Policy.HealAfterMs, c.up[on(1)].Quarantined = 1000, true
	c.move(on(1), on(4), Drain)
	c.run(100)
	c.stop(on(1))
	c.run(900)
	c.want("2 serving, 3 serving, 4 serving, 1 out")
	c.run(200)
	c.want("2 serving, 3 serving, 4 serving")
}

func TestNoReplicaIsDiscardedBelowTheReplicationFactor(t *testing.T) {
	c := newCluster(t, 1)
	c.j.Policy.Copies, c.start(on(2)).Fresh.Served = 3, 1
	if c.run(100); !c.j.IsStray(c.chain(), on(2)) || c.j.ShouldDiscard(c.now, c.chain(), on(2)) {
		t.Errorf("%+v", c.chain())
	}
}

// restoreAfterMoves moves all replicas, deletes the old ones, and goes back to the metadata from before that. It returns
// the new replicas, which are stopped.
func restoreAfterMoves(c *cluster) (moved []*Report) {
	backup := c.f
	for id := range uint16(3) {
		c.move(on(id+1), on(id+4), Drain)
		c.run(100)
		c.stop(on(id + 1))
	}
	for id := range uint16(3) {
		moved = append(moved, c.stop(on(id+4)))
		c.start(on(id + 1)).Deleted = c.chain().Version
	}
	c.f = backup
	c.f.BeginEpoch(1)
	c.elect()
	return moved
}

func TestRestoreFindsReplicasThatHaveMoved(t *testing.T) {
	c := newCluster(t, 3)
	moved := restoreAfterMoves(c)
	for _, r := range moved[:2] {
		if c.run(1000); c.chain().Head() != 0 {
			t.Fatalf("it goes on before enough replicas are found: %+v", c.chain())
		}
		c.up[r.Target] = r
	}
	c.run(100)
	c.want("4 serving, 3 serving, 5 serving") // the third is refilled in its old place
}

// The backup has one replica. A second one has served since, but the first took the last writes alone.
func TestRestoreWaitsForAMemberThatCouldWriteAlone(t *testing.T) {
	c := newCluster(t, 1)
	backup, first := c.f, c.stop(on(1))
	c.start(on(2)).Fresh.Served = c.chain().Version + 1
	first.Fresh.Served = c.chain().Version + 2
	c.f = backup
	c.f.BeginEpoch(1)
	c.elect()
	if c.run(1000); c.chain().Head() != 0 {
		t.Fatalf("it goes on without its member: %+v", c.chain())
	}
	c.up[first.Target] = first
	if c.run(100); c.chain().Head() != first.Target {
		t.Errorf("the source is not the newest replica: %+v", c.chain())
	}
}

func TestStrayFromBeforeAPromotionIsCompared(t *testing.T) {
	c := newCluster(t, 3)
	moved := restoreAfterMoves(c)
	c.run(200)
	next, _ := c.j.Promotion(c.now, c.chain())
	c.take(next, c.j.Propose(c.now, c.chain(), &next))
	c.run(200)
	c.want("1 serving, 2 serving, 3 serving")
	late := moved[0]
	c.up[late.Target], c.slow[late.Target] = late, true
	c.run(100)
	c.want("1 serving, 2 serving, 3 serving, 4 syncing")
	late.Quarantined, c.slow[late.Target] = true, false
	c.run(100)
	c.want("1 serving, 2 serving, 3 serving, 4 serving")
	late.Quarantined = false
	c.run(100)
	c.want("1 serving, 2 serving, 3 serving")
}

func TestReportSets(t *testing.T) {
	c := newCluster(t, 3)
	enroll := func(id TargetID, number uint64) uint64 {
		return c.j.RegisterReportSet(c.now, &c.f, []Report{*c.up[id]}, number)
	}
	for id := range c.up {
		if enroll(id, 7) != 7 || enroll(id, 8) != 7 {
			t.Fatal("a steady disk has no lasting roster")
		}
	}
	idle := func(ms int64, servers ...uint16) {
		for end := c.now + ms; c.now < end; c.now += 10 {
			for _, id := range servers {
				c.j.RenewReportSet(c.now, SlotOf(id, 0), 7)
			}
			c.j.ExpireReportSets(c.now)
			c.take(c.j.Decide(c.now, c.chain()))
		}
	}
	idle(1000, 1, 2, 3)
	if c.want("1 serving, 2 serving, 3 serving"); !c.j.Steady(0) {
		t.Error("the chain is still looked at")
	}
	idle(100, 1, 2)
	c.want("1 serving, 2 serving, 3 serving")
	idle(10, 1, 2)
	c.want("1 serving, 2 serving, 3 out")
	if c.j.HasReportSet(SlotOf(1, 0), 7) || enroll(on(1), 9) != 0 {
		t.Error("a lease is renewed for an old version of the chain")
	}
}

func TestModesOutlastRestarts(t *testing.T) {
	c := newCluster(t, 1)
	c.f.Apply(&Edit{Racks: map[uint16]string{5: "r"}, Modes: map[Slot]Mode{SlotOf(5, 0): Draining, SlotOf(5, 1): Draining, SlotOf(6, 0): Removed, SlotOf(6, 1): Removed}})
	for id, want := range map[uint16]string{
		5: "r [{draining false false false} {draining false false false} {draining false false false}]",
		6: " [{removed false false false} {active false false false} {active false false false}]",
	} {
		s, _ := c.f.Server(id)
		if _, err := c.f.Join(Server{ID: id, Disks: []uint64{s.Disks[0], 0, 0}, Level: MinLevel}); err != nil {
			t.Fatal(err)
		}
		if s, _ = c.f.Server(id); fmt.Sprint(s.Rack, " ", s.Usage) != want {
			t.Errorf("server %d: %+v, want %s", id, s, want)
		}
	}
}

func TestTableThatIsMadeAgainKeepsItsNumber(t *testing.T) {
	c := newCluster(t, 1)
	backup, client := c.f, Cluster{}
	extend := func() {
		if err := c.f.Extend([][]Slot{{SlotOf(2, 0)}}, 5, false); err != nil {
			t.Fatal(err)
		}
		client.Merge(c.f.ChangesSince(client.Rev))
	}
	extend()
	c.f = backup
	c.f.BeginEpoch(1)
	extend()
	extend()
	if len(client.Tables) != 3 || client.Tables[2].Chains[0] != 2 {
		t.Errorf("%+v", client.Tables)
	}
}
