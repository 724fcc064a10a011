package topology

import (
	"slices"
	"testing"
)

func TestOnlyTheLastStallCounts(t *testing.T) {
	c := newCluster(t, 3)
	c.up[on(1)].Unresponsive, c.up[on(2)].Unresponsive = on(2), on(3)
	c.run(50)
	if stalls := slices.Compact(c.j.TakeStalls()); !slices.Equal(stalls, []Stall{{on(2).Slot(), on(3).Slot()}}) {
		t.Errorf("%v", stalls)
	}
	c.want("1 serving, 2 serving, 3 serving")
}

func TestExcludedHeadIsEvictedAfterItsLease(t *testing.T) {
	c := newCluster(t, 3)
	c.run(50)
	c.j.SetPatience(5000)
	c.j.Exclude([]Exclusion{{Server: 1, Disk: AllDisks}})
	c.run(50)
	c.want("1 serving, 2 serving, 3 serving")
	c.run(1000)
	c.want("2 serving, 3 serving, 1 out")
	c.j.Exclude(nil)
	c.run(200)
	c.want("2 serving, 3 serving, 1 serving")
}

func TestExclusionIsNoWiderThanItsScope(t *testing.T) {
	for _, e := range []Exclusion{{Server: 1, Disk: 1}, {Server: 1, Disk: AllDisks, Peer: 4}} {
		c := newCluster(t, 3)
		c.j.Exclude([]Exclusion{e})
		c.run(1000)
		c.want("1 serving, 2 serving, 3 serving")
	}
}

func TestReplicaThatWritesNeedIsNotExcluded(t *testing.T) {
	c := newCluster(t, 3)
	c.run(50)
	third := c.stop(on(3))
	c.run(500)
	e := Exclusion{Server: 2, Disk: AllDisks}
	c.j.Exclude([]Exclusion{e})
	c.up[on(1)].Unresponsive = on(2) // it is slow
	c.run(1000)
	c.want("1 serving, 2 serving, 3 out")
	c.up[on(3)], c.slow[on(3)] = third, true
	c.run(1000)
	c.want("1 serving, 2 serving, 3 syncing")
	if c.j.Excludes(e) {
		t.Error("it counts as excluded")
	}
	c.slow[on(3)] = false
	c.run(1000)
	c.want("1 serving, 3 serving, 2 out")
	if !c.j.Excludes(e) {
		t.Error("it does not count as excluded")
	}
}

func TestExcludedReplicaReturnsWhenWritesNeedIt(t *testing.T) {
	c := newCluster(t, 3)
	c.run(50)
	c.j.Exclude([]Exclusion{{Server: 2, Disk: AllDisks}})
	c.run(500)
	c.want("1 serving, 3 serving, 2 out")
	c.stop(on(3))
	c.run(500)
	c.want("1 serving, 2 serving, 3 out")
}

func TestWeakerExclusionGivesWay(t *testing.T) {
	c := newCluster(t, 3)
	c.run(50)
	second, third := Exclusion{Server: 2, Disk: AllDisks}, Exclusion{Server: 3, Disk: AllDisks}
	c.j.Exclude([]Exclusion{second, third})
	c.run(500)
	c.want("1 serving, 3 serving, 2 out")
	c.j.Exclude([]Exclusion{third, second})
	c.run(500)
	c.want("1 serving, 2 serving, 3 out")
}

func TestReplicaThatBlocksAllWritesMakesWayForAResync(t *testing.T) {
	c := newCluster(t, 3)
	c.run(50)
	third := c.stop(on(3))
	c.run(500)
	c.j.Exclude([]Exclusion{{Server: 2, Disk: AllDisks, Unreachable: true}})
	c.up[on(1)].Unresponsive = on(2)
	c.run(500)
	c.want("1 serving, 2 serving, 3 out")
	c.up[on(3)], c.slow[on(3)] = third, true
	c.run(1000)
	c.want("1 serving, 3 syncing, 2 last")
}

func TestOfTwoEndsOfALinkTheReturningOneStaysOut(t *testing.T) {
	c := newCluster(t, 3)
	c.run(50)
	third := c.stop(on(3))
	c.run(500)
	c.j.Exclude([]Exclusion{{Server: 2, Disk: AllDisks, Peer: 3, Unreachable: true}})
	c.up[on(3)] = third
	c.run(1000)
	c.want("1 serving, 2 serving, 3 out")
}

func TestPatienceDelaysAnEviction(t *testing.T) {
	c := newCluster(t, 3)
	c.run(50)
	c.j.SetPatience(500)
	c.stop(on(3))
	c.run(400)
	c.want("1 serving, 2 serving, 3 serving")
	c.run(200)
	c.want("1 serving, 2 serving, 3 out")
}

// A leader whose port is closed may evict all others before it steps down.
func TestUnreachableOnlyServingReplicaYieldsToCurrentOnes(t *testing.T) {
	for _, rolledBack := range []bool{false, true} {
		c := newCluster(t, 3)
		c.run(50)
		second, third := c.stop(on(2)), c.stop(on(3))
		c.run(500)
		c.want("1 serving, 2 last, 3 last")
		if rolledBack {
			c.up[on(1)].Fresh.Committed[0], c.up[on(1)].Fresh.Stored[0] = 1, 1
		}
		c.up[on(2)], c.up[on(3)] = second, third
		c.j.Exclude([]Exclusion{{Server: 1, Disk: AllDisks}})
		for range 100 { // no resync from server 1 ends
			c.slow[on(2)], c.slow[on(3)] = c.chain().Head() == on(1), c.chain().Head() == on(1)
			c.run(10)
		}
		if m, _ := c.chain().Member(on(1)); (m.State == Serving) != rolledBack || c.chain().Writable() == rolledBack {
			t.Errorf("rolled back %v: %+v", rolledBack, c.chain())
		}
	}
}
