package node

import (
	"errors"
	"fmt"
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

func TestReportWithoutAnchor(t *testing.T) {
	const timed = 6
	const finished = 1 + timed
	const trailer = 1 + 1 + 8 + 8 + finished
	r := report{to: 7, applied: position{5, 2}, digests: []digest{{4, 9}}, anchor: anchor{position{3, 2}, 11}, verdict: 13, finished: 4, busy: true, timing: timing{1, 2, 3, 4, 5, 6}}
	r.priority, r.isolated, r.lastWriteMs = -3, true, 7
	b := r.append(nil)
	if got, ok := decodeReport(b); !ok || got.priority != -3 || !got.isolated || got.lastWriteMs != 7 {
		t.Errorf("%+v, %v", got, ok)
	}
	b = b[:len(b)-3] // without the priority and the last write
	if got, ok := decodeReport(b); !ok || got.priority != 0 || got.anchor != r.anchor || got.verdict != r.verdict || got.finished != 4 || !got.busy || got.wantsCheck || got.timing != r.timing {
		t.Errorf("%+v, %v", got, ok)
	}
	if got, ok := decodeReport(b[:len(b)-timed]); !ok || got.finished != 4 || got.timing != (timing{}) {
		t.Errorf("without the timing: %+v, %v", got, ok)
	}
	if got, ok := decodeReport(b[:len(b)-finished]); !ok || got.anchor != r.anchor || got.finished != r.applied.index {
		t.Errorf("without the finished index: %+v, %v", got, ok)
	}
	if got, ok := decodeReport(b[:len(b)-trailer]); !ok || got.applied != r.applied || got.anchor != (anchor{}) || len(got.digests) != 1 {
		t.Errorf("without the anchor: %+v, %v", got, ok)
	}
}
