package node

import "testing"

// The others may have lost entries that this member has. Their digests are then of another log, and say nothing about
// this member's state.
func TestDigestsOfAnotherTermOutvoteNobody(t *testing.T) {
	for _, laterTerms := range []uint64{0, 1} {
		c := newCluster(t, 3)
		c.tick(10)
		m := c.leader()
		n := m.node
		n.digests.own = []digest{{n.applied.index, 1}}
		theirs := report{
			to: n.cfg.RaftID, applied: position{n.applied.index, n.applied.term + laterTerms},
			digests: []digest{{n.applied.index, 2}},
		}
		for id := range ids(n.confState.GetVoters()) {
			if id != n.cfg.RaftID {
				n.receiveReport(id, theirs.append(nil))
			}
		}
		if (m.diverged != nil) != (laterTerms == 0) {
			t.Errorf("reports from %d terms later: diverged = %v", laterTerms, m.diverged)
		}
	}
}
