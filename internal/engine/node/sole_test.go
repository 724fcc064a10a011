package node

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"testing"
)

// grownFromOne returns three voters, and a copy of the first one's log from before its last start and the
// growth.
func grownFromOne(t *testing.T) (c *cluster, old *memoryLog) {
	c = newCluster(t, 1)
	first := c.members[0]
	first.node.cfg.SnapshotBytes = math.MaxInt32
	c.tick(2)
	c.write("alone", 1)
	old = first.copyOfLog()
	c.restartFromOwnLogs(first)
	c.knock(false, 2, 3)
	for _, m := range c.members {
		m.node.cfg.SnapshotBytes = math.MaxInt32
	}
	if err := c.reconfigure(servers([]uint16{1, 2, 3})); err != nil {
		t.Fatal(err)
	}
	for i := range 3 {
		c.write(fmt.Sprint("grown ", i), 1)
	}
	return c, old
}

// isolate cuts all links of a member, or restores them.
func (c *cluster) isolate(m *replica, cut bool) {
	for _, o := range c.members {
		c.cut[[2]uint16{m.id.Server(), o.id.Server()}] = cut
		c.cut[[2]uint16{o.id.Server(), m.id.Server()}] = cut
	}
}

// startOldCopy starts a member from an old log, out of the others' reach, and has it commit some commands.
func (c *cluster) startOldCopy(m *replica, old *memoryLog, writes int) {
	c.kill(m)
	c.isolate(m, true)
	m.restartWith(old)
	c.tick(2)
	for i := range writes {
		m.submit(fmt.Sprint("copy ", i))
		c.tick(1)
	}
}

func TestOldCopyOfASoleVoterIsFenced(t *testing.T) {
	for _, writes := range []int{0, 2, 30} {
		for _, restart := range []bool{false, true} {
			t.Run(fmt.Sprintf("%d writes, restarted %v", writes, restart), func(t *testing.T) {
				c, old := grownFromOne(t)
				first, b, d := c.members[0], c.members[1], c.members[2]
				c.startOldCopy(first, old, writes)
				b.node.reports.forget(first.id, b.node.state.members) // as in a restart: nobody knows how long its log was
				d.node.reports.forget(first.id, d.node.state.members)
				c.tick(200)
				own := slices.Clone(first.sm.commands)
				if restart { // the leader's messages arrive before it elects itself
					first.restartWith(first.copyOfLog())
				}
				c.isolate(first, false)
				c.tick(200)

				if _, ok := errors.AsType[*ForkedError](first.node.Fault()); !ok || !slices.Equal(first.sm.commands, own) {
					t.Fatalf("the copy: fault %v, commands %q; the others have %q", first.node.Fault(), first.sm.commands, b.sm.commands)
				}
				c.kill(first)
				c.write("last", 1)
				c.wantJournals([]string{"alone", "grown 0", "grown 1", "grown 2", "last"})
				if b.dead || d.dead {
					t.Errorf("the others: %v, %v", b.node.Fault(), d.node.Fault())
				}
			})
		}
	}
}

// A member without a quorum asks to join, in case it was removed. The copy must not append its own history to that log.
func TestOldCopyOfASoleVoterAdmitsNoMemberOfTheGrownEnsemble(t *testing.T) {
	c, old := grownFromOne(t)
	first, b := c.members[0], c.members[1]
	want := slices.Clone(b.sm.commands)
	c.kill(c.members[2])
	c.startOldCopy(first, old, 30)
	c.tick(200)
	c.isolate(first, false)
	c.tick(60)
	c.knockAgain(b)
	first.submit("later")
	c.tick(60)
	if first.node.roster().isMember(b.id) || !slices.Equal(b.sm.commands, want) || b.node.Fault() != nil {
		t.Errorf("admitted %v, fault %v, commands %q, want %q",
			first.node.roster().isMember(b.id), b.node.Fault(), b.sm.commands, want)
	}
}
