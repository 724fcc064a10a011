package topology

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

var times = Times{Evict: 100}

// rig is a chain and its coordinator. Processes report every 10 ms, as long as they are up.
type rig struct {
	*testing.T
	j     *Coordinator
	c     Chain
	now   int64
	up    map[TargetID]*Report
	asked map[TargetID]bool // whether the last report may be answered
}

func newRig(t *testing.T, targets int) *rig {
	r := &rig{T: t, j: NewCoordinator(times, 0), c: Chain{ID: 7, Version: 1}, up: map[TargetID]*Report{}, asked: map[TargetID]bool{}}
	for i := range targets {
		id := TargetID(i + 1)
		r.c.Members = append(r.c.Members, Member{Target: id, Disk: 1, Incarnation: 1})
		r.up[id] = &Report{Target: id, Disk: 1, Incarnation: 1}
	}
	return r
}

// run lets time pass.
func (r *rig) run(ms int64) {
	for end := r.now + ms; r.now < end; r.now += 10 {
		for id := TargetID(1); int(id) <= len(r.c.Members); id++ {
			if p := r.up[id]; p != nil {
				p.Chain = r.c.Version
				r.asked[id] = r.j.Observe(r.now, *p)
			}
		}
		if next, changed := r.j.Decide(r.now, &r.c); changed && !r.c.Advance(next) {
			r.Fatalf("%v does not follow %v", next, r.c)
		}
	}
}

func (r *rig) want(want string) {
	r.Helper()
	var b strings.Builder
	for _, m := range r.c.Members {
		fmt.Fprintf(&b, "%d %v, ", m.Target, m.State)
	}
	if got := strings.TrimSuffix(b.String(), ", "); got != want {
		r.Errorf("at %d ms: %s; want %s", r.now, got, want)
	}
}

// TestEvictAndResync: a silent target is evicted, and serves again once it reports a resync in the current chain
// version.
func TestEvictAndResync(t *testing.T) {
	r := newRig(t, 3)
	r.run(50)
	gone := r.up[1]
	delete(r.up, 1)
	r.run(90)
	r.want("1 serving, 2 serving, 3 serving")
	r.run(30)
	r.want("2 serving, 3 serving, 1 out")
	r.up[1] = gone
	r.run(20)
	r.want("2 serving, 3 serving, 1 syncing")
	gone.SyncedIn = r.c.Version - 1
	r.run(20)
	r.want("2 serving, 3 serving, 1 syncing")
	gone.SyncedIn = r.c.Version
	r.run(20)
	r.want("2 serving, 3 serving, 1 serving")
}

// TestNewProcess: a restarted target is evicted at once, and gets no lease before that.
func TestNewProcess(t *testing.T) {
	r := newRig(t, 2)
	r.run(50)
	r.up[1].Incarnation = 2
	r.j.Observe(r.now, *r.up[1])
	if r.j.MayGrantLease(&r.c, 1) || !r.j.MayGrantLease(&r.c, 2) {
		t.Error("the new process is taken for the old one, or the other is not answered")
	}
	r.run(20)
	r.want("2 serving, 1 syncing")
	if r.j.Observe(r.now, Report{Target: 1, Disk: 1, Incarnation: 1}) {
		t.Error("a late report of the old process is heard")
	}
}

// TestAllFailTogether: if all members fail at once, any of them may resume the chain, but not with an empty disk.
func TestAllFailTogether(t *testing.T) {
	r := newRig(t, 3)
	r.run(50)
	all := r.up
	r.up = map[TargetID]*Report{}
	r.run(300)
	r.want("1 last, 2 last, 3 last")
	all[1].Disk, all[1].Incarnation = 2, 1
	r.up[1] = all[1]
	r.run(100)
	r.want("1 last, 2 last, 3 last")
	all[3].Incarnation = 2
	r.up[3] = all[3]
	r.run(20)
	r.want("3 serving, 1 syncing, 2 out")
}

// TestChainWaitsForLastMember: if members fail one by one, the chain waits for the last.
func TestChainWaitsForLastMember(t *testing.T) {
	r := newRig(t, 2)
	r.run(50)
	first, second := r.up[1], r.up[2]
	delete(r.up, 1)
	r.run(200)
	delete(r.up, 2)
	r.run(200)
	r.want("2 last, 1 out")
	r.up[1] = first
	r.run(200)
	r.want("2 last, 1 out")
	r.up[2] = second
	r.run(20)
	r.want("2 serving, 1 syncing")
}

// TestNewLeaderGracePeriod: a new leader evicts no member in favor of others that have not reported.
func TestNewLeaderGracePeriod(t *testing.T) {
	r := newRig(t, 2)
	r.up[1].Incarnation = 2
	whole := r.up[1]
	delete(r.up, 2)
	r.run(300)
	r.want("1 serving, 2 out")
	if whole.Incarnation != r.c.Members[0].Incarnation {
		t.Errorf("%v does not have the new process", r.c)
	}
}

// TestOneAtATime: two returning members are resynced one after the other.
func TestOneAtATime(t *testing.T) {
	r := newRig(t, 3)
	r.run(50)
	back := []*Report{r.up[2], r.up[3]}
	delete(r.up, 2)
	delete(r.up, 3)
	r.run(200)
	r.up[2], r.up[3] = back[0], back[1]
	r.run(50)
	r.want("1 serving, 2 syncing, 3 out")
	back[0].SyncedIn = r.c.Version
	r.run(30)
	r.want("1 serving, 2 serving, 3 syncing")
}

// TestNoLeaseWhileChangeIsPending: the old version is not confirmed while a change is proposed.
func TestNoLeaseWhileChangeIsPending(t *testing.T) {
	r := newRig(t, 2)
	r.run(50)
	delete(r.up, 1)
	var next Chain
	for changed := false; !changed; r.now += 10 {
		r.j.Observe(r.now, *r.up[2])
		next, changed = r.j.Decide(r.now, &r.c)
	}
	if r.j.MayGrantLease(&r.c, 2) {
		t.Error("it is answered with the old version")
	}
	if _, again := r.j.Decide(r.now, &r.c); again {
		t.Error("a second change is proposed")
	}
	if !r.c.Advance(next) || r.c.Advance(next) || !r.j.MayGrantLease(&r.c, 2) {
		t.Error("the change is not made once, or nobody is answered after it")
	}
}

func TestNeighbours(t *testing.T) {
	c := Chain{Members: []Member{{Target: 5}, {Target: 2}, {Target: 9, State: Syncing}, {Target: 4, State: Out}}}
	for _, tt := range []struct {
		target, before, after TargetID
		behind                int
		writes                bool
	}{{5, 0, 2, 2, true}, {2, 5, 9, 1, true}, {9, 2, 0, 0, true}, {4, 0, 0, 0, false}, {1, 0, 0, 0, false}} {
		if before, after := c.Predecessor(tt.target), c.Successor(tt.target).Target; before != tt.before || after != tt.after || c.Downstream(tt.target) != tt.behind || c.ReceivesWrites(tt.target) != tt.writes {
			t.Errorf("%d is between %d and %d, with %d behind; want %+v", tt.target, before, after, c.Downstream(tt.target), tt)
		}
	}
	if c.Head() != 5 {
		t.Errorf("the head is %d", c.Head())
	}
	if c.Members = slices.Delete(c.Members, 0, 2); c.Head() != 0 {
		t.Errorf("the head is %d, and nobody serves", c.Head())
	}
}
