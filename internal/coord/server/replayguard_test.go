package server

import (
	"testing"
	"time"
)

func TestSnapshotIsDueAfterABurstOfMultis(t *testing.T) {
	var g replayGuard
	var age time.Duration
	for _, step := range []struct {
		what       string
		ops, nodes int
		covered    bool
		due        bool
	}{
		{what: "a small burst", ops: replayMinOps - 1},
		{what: "its end"},
		{what: "a large burst", ops: replayMinOps},
		{what: "its end, in a far larger tree", nodes: 100 * replayMinOps},
		{what: "its end, with a few writes", ops: 10, due: true},
		{what: "after a snapshot", covered: true},
	} {
		if g.ops.Add(int64(step.ops)); step.covered {
			g.cover(g.ops.Load())
		}
		age += replayCheckInterval
		if due := g.isDue(age, func() int { return step.nodes }); due != step.due {
			t.Errorf("%s: due is %v", step.what, due)
		}
	}
}
