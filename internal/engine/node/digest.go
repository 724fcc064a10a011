package node

import (
	"encoding/binary"
	"fmt"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/platform/member"
)

// Replicas compare their states. Now and then the leader puts a check into the log: an entry whose only segment has
// origin 0. Every replica computes its digest there and reports it to the others (report.go). A replica that a majority
// of the voters contradicts must not serve any more (Host.Diverged), leader or not.
//
// Without such a majority no replica stops: the leader may be the wrong one, or the digest itself, and stopping its
// followers would cost the quorum. A follower that differs from it waits disputeTimeouts for more votes, and then tells
// the operator. For members that send no reports, each check also carries the leader's digest of the check before. That
// one may be from a leader that was outvoted later, so it only opens a dispute, too.
type digests struct {
	own        []digest // of the last keptDigests checks, oldest first
	at         uint64   // commands applied when the leader made its last check
	atTick     uint64   // of that
	requested  bool     // leader: a member has asked for a check
	unverified bool     // the state was loaded from disk, and there was no check since
	suspect    bool     // likewise, and no majority has agreed with it since

	dispute  *DivergedError // with a leader; nil: none
	waited   int            // ticks of the dispute under the present leader
	reported bool           // the dispute has outlasted disputeTimeouts
	stopped  bool           // Host.Diverged was called
}

// digest is that of a replica's state at an index.
type digest struct{ index, sum uint64 }

// digestTicks is the time between checks. A check takes a write of its own, so on slow disks the time is at least
// digestRest such writes.
const (
	digestTicks = 250
	digestRest  = 50
)

// checkOrigin marks the segment of a check; no server has number 0.
const checkOrigin = 0

// DivergedError says that this replica's state differs from the majority's.
type DivergedError struct {
	Index        uint64 // of the log
	Mine, Theirs uint64 // digests of the state there
	OnDisk       bool   // its state is Durable, or outvoted ever since it loaded its snapshot, so a restart would not correct it
}

// Error names the place and both digests, and says what to do.
func (e *DivergedError) Error() string {
	remedy := "start it again to rebuild its state from its log, or with an empty data directory"
	if e.OnDisk {
		remedy = "start it again, and it moves its log aside and rejoins as a new member"
	}
	return fmt.Sprintf("node: this server's state has diverged: at index %d its digest is %016x, "+
		"and that of a majority of the voters is %016x; check its hardware; %s", e.Index, e.Mine, e.Theirs, remedy)
}

func (d *digests) wantsCheck() bool { return d.unverified || (d.dispute != nil && !d.reported) }

// find returns the digest at index.
func find(all []digest, index uint64) (digest, bool) {
	i := slices.IndexFunc(all, func(d digest) bool { return d.index == index })
	if i < 0 {
		return digest{}, false
	}
	return all[i], true
}

// leaderHas compares a leader's digest with this replica's, which opens or settles a dispute.
func (d *digests) leaderHas(theirs digest) {
	switch mine, ok := find(d.own, theirs.index); {
	case !ok, d.dispute != nil && theirs.index < d.dispute.Index:
	case mine == theirs:
		d.dispute = nil
	default:
		d.dispute = &DivergedError{Index: mine.index, Mine: mine.sum, Theirs: theirs.sum}
	}
}

// tickDigests proposes the checks that are due, and reports a dispute that no majority settles.
func (n *Node) tickDigests() {
	d := &n.digests
	due := n.ticks%digestTicks == 0 && n.commands != d.at &&
		n.ticks-d.atTick >= digestRest*n.measured.quorumWriteTicks(n.now())
	if due || d.requested && n.ticks%uint64(n.cfg.ElectionTicks) == 0 {
		n.proposeCheck()
	}
	if n.intake.ready {
		d.dispute = nil
	}
	if d.dispute == nil || n.leadTick == n.ticks-1 {
		d.waited, d.reported = 0, false
		return
	}
	_, leaderReports := n.reports.from[n.lead]
	if !n.Current() || (leaderReports && d.agreed(n.roster(), &n.reports, digest{d.dispute.Index, d.dispute.Mine})) {
		return // a later check may settle it, or the leader is about to stop
	}
	if d.waited++; d.waited > disputeTimeouts*n.cfg.ElectionTicks && !d.reported {
		d.reported = true
		n.log.Error("this server's state differs from the leader's, and there is no majority to decide which is "+
			"correct; both keep serving; start all voters, or restart one server at a time", "index", d.dispute.Index,
			"digest", fmt.Sprintf("%016x", d.dispute.Mine), "leader_digest", fmt.Sprintf("%016x", d.dispute.Theirs))
	}
}

func (n *Node) proposeCheck() {
	if n.digester == nil || !n.intake.ready {
		return
	}
	n.digests.at, n.digests.atTick, n.digests.requested = n.commands, n.ticks, false
	last := digest{index: BootstrapIndex} // where no check is
	if own := n.digests.own; len(own) > 0 {
		last = own[len(own)-1]
	}
	s := segment{origin: checkOrigin, first: last.index, count: 1, data: binary.LittleEndian.AppendUint64([]byte{8}, last.sum)}
	b := appendSegment(appendBatchHeader(nil, n.clock.nextStampMs(n.intake.lastMs)), &s)
	if err := n.raw.Step(&pb.Message{Type: pb.MsgProp.Enum(), From: &n.own, Entries: []*pb.Entry{{Data: b}}}); err == nil {
		n.intake.inflight++
	}
}

// check is this replica's digest at a check, and the leader's at the check before.
type check struct{ mine, leaders digest }

// applyCheck has the digest at this index computed.
func (n *Node) applyCheck(index uint64, s *segment) {
	if n.digester == nil || len(s.data) != 9 {
		return
	}
	c := &check{mine: digest{index: index}, leaders: digest{s.first, binary.LittleEndian.Uint64(s.data[1:])}}
	if n.queue != nil {
		n.queue.add(step{kind: stepCheck, value: c})
		return
	}
	c.mine.sum = n.digester.Digest()
	n.checked(c)
}

// checked compares a digest with what is known of the others.
func (n *Node) checked(c *check) {
	d := &n.digests
	d.leaderHas(c.leaders)
	d.own = append(d.own[max(0, len(d.own)-keptDigests+1):], c.mine)
	d.unverified, n.reports.due = false, true
	n.compareDigests()
}

// compareDigests stops this member if the majority's digest differs from its own.
func (n *Node) compareDigests() {
	if err := n.digests.compare(n.now(), &n.reports); err != nil {
		err.OnDisk = err.OnDisk || n.durable != nil
		n.diverged(err)
	}
}

// compare goes by the newest check on which a majority agrees.
func (d *digests) compare(now instant, rs *reports) *DivergedError {
	for _, theirs := range rs.from[now.lead].digests {
		d.leaderHas(theirs)
	}
	for _, mine := range slices.Backward(d.own) {
		if d.agreed(now.roster, rs, mine) {
			d.suspect = false
			return nil
		}
		for id := range now.voters() {
			if theirs, ok := find(rs.from[id].digests, mine.index); ok && d.agreed(now.roster, rs, theirs) {
				return &DivergedError{Index: mine.index, Mine: mine.sum, Theirs: theirs.sum, OnDisk: d.suspect}
			}
		}
	}
	return nil
}

// agreed reports whether a majority of the voters has a digest.
func (d *digests) agreed(r roster, rs *reports, one digest) bool {
	return r.majority(func(id member.ID) bool {
		if id == r.self {
			return slices.Contains(d.own, one)
		}
		return slices.Contains(rs.from[id].digests, one)
	})
}

func (n *Node) diverged(err *DivergedError) {
	if !n.digests.stopped {
		n.digests.stopped = true
		n.host.Diverged(err)
	}
}
