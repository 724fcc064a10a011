package node

import (
	"hash/fnv"
	"slices"

	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/member"
)

// Members that start from old copies elect leaders in terms that were used before. Raft takes two entries with the same
// index and term for the same one, so it would append the new history to a returning member's old one, and the states
// would differ for good. Therefore each member reports an anchor: a checksum of the last entry that it had at its start,
// or when it was last without a leader. Two members are in conflict if one has other data at the other's anchor. They
// then ignore each other, and a member that is in conflict with the leader, or with too many voters for a quorum, stops
// and keeps its data (ForkedError).

// anchor identifies one entry by its contents. The zero value is none.
type anchor struct {
	position
	sum uint64 // never 0
}

// anchorAt returns the anchor of an entry; none if it is empty or can't be read, which Raft notices if it matters.
func anchorAt(log Log, index uint64) anchor {
	entries, err := log.Entries(index, index+1, 0)
	if err != nil || len(entries) == 0 || len(entries[0].GetData()) == 0 {
		return anchor{}
	}
	h := fnv.New64a()
	h.Write(entries[0].GetData())
	return anchor{position{index, entries[0].GetTerm()}, h.Sum64() | 1}
}

// lastAnchor returns the anchor of the last entry with data.
func lastAnchor(log Log) anchor {
	last, _ := log.LastIndex() // after an error nothing is read
	return anchorUpTo(log, last)
}

// anchorUpTo returns the anchor of the last entry with data at or before an index.
func anchorUpTo(log Log, last uint64) anchor {
	first, _ := log.FirstIndex()
	for index := last; index >= max(first, 1) && last-index < maxAnchorSearch; index-- {
		if a := anchorAt(log, index); a.sum != 0 {
			return a
		}
	}
	return anchor{}
}

// forks is what is known of the other members' histories.
type forks struct {
	own   anchor
	peers map[member.ID]comparison // looked up only
}

// comparison is of one member's history with this member's.
type comparison struct {
	checked  anchor // theirs, once this member could compare it
	differs  bool   // from this member's log
	disputed bool   // they say that this member's anchor differs from their log
}

func (f *forks) inConflict(id member.ID) bool { return f.peers[id].differs || f.peers[id].disputed }

// verdict is the sum of a member's anchor if that differs from this log, and 0 otherwise.
func (f *forks) verdict(id member.ID) uint64 {
	if c := f.peers[id]; c.differs {
		return c.checked.sum
	}
	return 0
}

// advance moves the anchor of a member without a leader up to what it has applied and stored, because its next leader
// may be an old copy. An anchor that is in dispute stays.
func (f *forks) advance(now instant, log Log, stored uint64) {
	inConflict := func(m peer.Member) bool { return f.inConflict(m.RaftID) }
	if now.lead != 0 || stored <= f.own.index || slices.ContainsFunc(now.members, inConflict) {
		return
	}
	if a := anchorUpTo(log, stored); a.index > f.own.index {
		f.own = a
	}
}

// compareHistories takes the anchor and the verdict of a report, and reports whether its sender is in conflict.
func (n *Node) compareHistories(from member.ID, r *report) bool {
	was, known := n.forks.peers[from]
	if !known && len(n.forks.peers) >= maxReports {
		return false
	}
	c := was
	if c.checked != r.anchor {
		c = comparison{}
		if differs, certain := n.differsAt(r.anchor); certain {
			c.checked, c.differs = r.anchor, differs
		}
	}
	c.disputed = r.verdict != 0 && r.verdict == n.forks.own.sum
	n.forks.peers[from] = c
	if !n.forks.inConflict(from) {
		return false
	}
	if c != was {
		n.log.Error("ignoring a server whose log history has diverged; one side was started from an old copy of its data directory", "other", from.Number())
		n.reports.forget(from, n.state.members)
		n.sendReports() // now, as this member may be about to stop
	}
	if from == n.lead || !n.roster().majority(func(id member.ID) bool { return !n.forks.inConflict(id) }) {
		n.fault = n.forkedFrom(from)
	}
	return true
}

// differsAt compares another member's anchor with this log. A different term is an ordinary conflict, and Raft's matter.
func (n *Node) differsAt(theirs anchor) (differs, certain bool) {
	last, err := n.storage.LastIndex()
	if err != nil || theirs.sum == 0 {
		return false, false
	}
	if theirs.index > last { // a leader has every entry of its own term
		lacks := n.lead == n.cfg.RaftID && n.term == theirs.term && len(n.appending) == 0
		return lacks, lacks
	}
	if term, err := n.storage.Term(theirs.index); err != nil || term != theirs.term {
		return false, false
	}
	if first, err := n.storage.FirstIndex(); err != nil || theirs.index < first {
		return false, false
	}
	ours := anchorAt(n.storage, theirs.index)
	return ours.sum != 0 && ours != theirs, true
}

func (n *Node) forkedFrom(other member.ID) error {
	return &ForkedError{Applied: max(n.applied.index, n.durableCommit), Other: other}
}
