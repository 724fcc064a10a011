package node

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"testing"
)

func (c *cluster) restartFromOwnLogs(members ...*replica) {
	for _, m := range members {
		c.kill(m)
	}
	for _, m := range members {
		m.restartWith(m.copyOfLog())
	}
	c.tick(200)
}

// Two members return from old copies while the third is down, and elect a leader in a term that the third has seen.
func TestReusedTermIsDetected(t *testing.T) {
	for _, newWrites := range []int{0, 1, 3, 10} {
		for _, reelect := range []bool{false, true} {
			t.Run(fmt.Sprintf("%d writes, another election %v", newWrites, reelect), func(t *testing.T) {
				c, a, b, witness := threeWithoutSnapshots(t)
				oldA, oldB := a.copyOfLog(), b.copyOfLog()
				c.restartFromOwnLogs(a, b, witness)
				for i := range 3 {
					c.write(fmt.Sprint("lost ", i), 1)
				}
				term := witness.node.term
				for _, m := range c.members {
					c.kill(m)
				}
				a.restartWith(oldA)
				b.restartWith(oldB)
				c.tick(200)
				if a.node.term != term {
					t.Fatalf("the new history has term %d, and the test needs %d", a.node.term, term)
				}
				for i := range newWrites {
					c.write(fmt.Sprint("new ", i), 1)
				}
				if reelect {
					c.restartFromOwnLogs(a, b)
				}
				witness.restartWith(witness.copyOfLog())
				before := lastAnchor(witness.log)
				c.write("while the witness returns", 100)

				if _, ok := errors.AsType[*ForkedError](witness.node.Fault()); !ok || lastAnchor(witness.log) != before {
					t.Errorf("the witness: fault %v; its log ends with %v, and ended with %v", witness.node.Fault(), lastAnchor(witness.log), before)
				}
				c.restartFromOwnLogs(c.leader())
				c.write("last", 1)
				if a.dead || b.dead || !slices.Contains(a.sm.commands, "last") || !slices.Equal(a.sm.commands, b.sm.commands) {
					t.Errorf("the others: %v with %q, %v with %q", a.node.Fault(), a.sm.commands, b.node.Fault(), b.sm.commands)
				}
			})
		}
	}
}

func TestReportIsDecodedOnlyWhole(t *testing.T) {
	r := report{
		to: 7, applied: position{5, 2}, digests: []digest{{4, 9}}, anchor: anchor{position{3, 2}, 11}, verdict: 13,
		finished: 4, busy: true, timing: timing{1, 2, 3, 4, 5, 6}, priority: -3, isolated: true, lastWriteMs: 7,
	}
	b := r.append(nil)
	if got, ok := decodeReport(b); !ok || !reflect.DeepEqual(got, r) {
		t.Errorf("%+v, %v", got, ok)
	}
	for n := range len(b) {
		if _, ok := decodeReport(b[:n]); ok {
			t.Errorf("the first %d of %d bytes are accepted", n, len(b))
		}
	}
}
