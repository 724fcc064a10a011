package node

import (
	"math"
	"slices"

	"go.etcd.io/raft/v3"

	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/member"
)

// leaderMayHaveChanged compares what raft says with what it said before.
func (n *Node) leaderMayHaveChanged() {
	s := n.raw.BasicStatus()
	lead := member.ID(s.Lead)
	if lead == n.lead && s.GetTerm() == n.term {
		return
	}
	deposed := n.lead == n.cfg.RaftID && lead == 0
	n.preference.leaderChanged(n.now(), n.hard.GetCommit(), s.GetCommit())
	if lead != 0 && s.GetTerm() != n.ledTerm {
		n.ledTerm = s.GetTerm()
		n.elections++
	}
	n.lead, n.term = lead, s.GetTerm()
	if n.lead != 0 {
		n.eager, n.ballot.open = eager{}, false
	} else if deposed && n.QuorumConnected() {
		delay := uint64(eagerStartTicks) // by one who may not have the votes
		if vote := member.ID(s.GetVote()); vote != 0 && vote != n.cfg.RaftID {
			delay = uint64(n.cfg.ElectionTicks) // by one who has this member's, as when leadership is handed over; the others' disks may be slow
		}
		n.armEager(delay)
	}
	n.heardLeader = n.ticks
	n.leadTick, n.active, n.leading.votersTick = n.ticks, make(map[member.ID]uint64), n.ticks
	n.intake.reset()
	othersLease, _ := n.reports.readLeases(n.cfg.RaftID, n.state.members) // as while the option is being removed
	n.lease.reset(n.clock.monoMs, (n.cfg.ReadLeases || othersLease) && n.lead == n.cfg.RaftID)
	n.delayer.reset()
	n.changePending, n.makingWay = false, false
	n.origin.rewind(n.origin.acked, n.ticks)
	n.origin.patience = 0
	n.retryBarrier()
	n.leadershipChanged()
}

// forgetSilentLeader is for those who don't vote: raft leaves it to an election to find out that a leader is gone, and
// they hold none. They may also have been removed, and will be told nothing any more.
func (n *Node) forgetSilentLeader() {
	if n.lead != 0 && n.lead != n.cfg.RaftID && !n.roster().isVoter() &&
		n.ticks-n.heardLeader > 2*uint64(n.cfg.ElectionTicks) {
		if err := n.raw.ForgetLeader(); err != nil {
			n.log.Error("failed to notify raft that the leader is unresponsive", "error", err)
		}
	}
}

// leadershipChanged tells the state machine, once per change.
func (n *Node) leadershipChanged() {
	l := n.Leadership()
	if n.held {
		l = Leadership{Term: n.term}
	}
	if l == n.told || n.startup.loading {
		return
	}
	n.told = l
	switch {
	case n.queue != nil:
		if n.observer != nil {
			n.queue.addLeadership(l)
		}
		n.queue.applier.LeaderChanged(l)
	case n.observer != nil:
		n.observer.LeaderChanged(l)
	}
}

// isMute says whether this member hears a leader that it has not been able to answer for long: a firewall, a wrong
// address or certificate. It gets no entries then, and its commands do not arrive, so to those it serves there is no
// leader.
func (n *Node) isMute() bool {
	return n.lead != 0 && n.lead != n.cfg.RaftID && n.ticks-max(n.toldLeader, n.leadTick) > 2*uint64(n.cfg.ElectionTicks)
}

// GivesWay reports whether this follower's writes do not get through, while those of a majority do (blocked.go).
func (n *Node) GivesWay() bool { return n.blockage.anySays(n.now(), noticeGiveWay) }

// Leadership says who leads, as far as this replica knows.
func (n *Node) Leadership() Leadership {
	if n.isMute() || n.GivesWay() {
		return Leadership{Term: n.term}
	}
	mine := n.lead == n.cfg.RaftID && n.intake.ready
	if q := n.queue; q != nil {
		mine = mine && !q.stalled && q.finished.term == n.term
	}
	return Leadership{Leader: n.lead, Term: n.term, Mine: mine}
}

// MemberStatus is what is known of a member. Only the leader knows Match and Active.
type MemberStatus struct {
	peer.Member
	Connected bool
	Match     uint64 // index up to which its log is known to agree with the leader's
	Active    bool   // answered within the last election timeout

	Priority    int         // as it has reported it
	Application Application // likewise
	Announced   bool        // since it last connected

	// Measured says that the next three are known: on every member, for itself and for those that report to it.
	Measured      bool
	DiskLatencyMs int64 // of its longest recent log write, including the one in flight
	RoundTripMs   int64 // from this member
	ClockOffsetMs int64 // by which its wall clock is ahead of the ensemble's time
}

// Status is a replica's account of itself.
type Status struct {
	RaftID, Origin  member.ID
	Leadership      Leadership
	Role            string // "leader", "follower", "candidate" or "learner"
	Applied, Commit uint64
	LastIndex       uint64
	SnapshotIndex   uint64
	LogBytes        int64 // since the last snapshot
	TimeMs          int64 // stamp of the last applied batch
	Commands        uint64
	Pending         int // commands of this server that are not applied yet
	Members         []MemberStatus
	// Joint is true while one set of voters takes over from another. Until that is complete, a majority of both sets is
	// needed.
	Joint bool
	// Restoring is true while a snapshot from the leader is being loaded, and Stalled while the state machine has made no
	// progress for Config.ApplyTimeoutTicks.
	Restoring, Stalled bool
	// Disputed is true while this member's digest differs from the leader's, and no majority decides.
	Disputed bool
	// Blocked says why writes do not get through although heartbeats do; "" if they do.
	Blocked string
	// LagTicks is at least how long the oldest committed entry has been waiting for an Applier.
	LagTicks uint64
	// WriteAgeMs is how long the log write in flight has taken, and CommitWaitMs how long writes have been waiting without
	// any being committed.
	WriteAgeMs, CommitWaitMs int64
	QuorumPresent            bool // see Node.QuorumPresent
}

// Status makes an account of the replica. It allocates; call it for people, not per request.
func (n *Node) Status() Status {
	s, now := n.raw.Status(), n.now()
	last, _ := n.storage.LastIndex()
	st := Status{
		RaftID: n.cfg.RaftID, Origin: n.cfg.Origin, Leadership: n.Leadership(), Role: now.role(s.RaftState),
		Applied: n.applied.index, Commit: s.GetCommit(), LastIndex: last, SnapshotIndex: n.snap.index,
		LogBytes: n.storage.BytesSince(n.snap.index), TimeMs: n.state.timeMs, Commands: n.commands,
		Pending: int(n.origin.next - 1 - n.origin.acked), Joint: n.joint(), Restoring: n.restoring,
		WriteAgeMs: n.measured.disk.writeAgeMs(now), CommitWaitMs: now.msOf(n.ticks - n.commitWait.tick),
		QuorumPresent: n.QuorumPresent(),
	}
	st.Disputed, st.Blocked = n.digests.reported, n.blockage.reason(now, &n.measured, n.isMute())
	if q := n.queue; q != nil {
		st.Applied, st.Commands, st.Pending, st.Stalled = q.finished.index, q.commands, int(n.origin.next-1-q.acked), q.stalled
		st.LagTicks = n.ticks - q.lag.tick
	}
	for _, m := range n.state.members {
		ms := MemberStatus{Member: m, Connected: n.measured.connected[m.RaftID] || m.RaftID == n.cfg.RaftID}
		if p, ok := s.Progress[uint64(m.RaftID)]; ok {
			ms.Match = p.Match
			ms.Active = p.RecentActive || m.RaftID == now.self || n.measured.hasAnswered(now, m.RaftID)
			ms.Connected = ms.Connected && (ms.Active || n.heardOf(m.RaftID)) // a frozen process keeps its sockets open
		}
		ms.Priority = n.reports.priorityOf(now, m.RaftID)
		ms.Application, ms.Announced = n.applicationOf(m.RaftID)
		n.describeTiming(&ms)
		st.Members = append(st.Members, ms)
	}
	return st
}

func (n *Node) describeTiming(m *MemberStatus) {
	r, known := n.clock.readingOf(n.cfg.RaftID, &n.measured, m.RaftID)
	switch {
	case m.RaftID == n.cfg.RaftID:
		m.DiskLatencyMs = n.measured.disk.latencyMs(n.now())
	case known && n.measured.isPresent(n.now(), m.RaftID):
		l := n.measured.links[m.RaftID]
		m.DiskLatencyMs, m.RoundTripMs = l.diskMs, l.roundTripMs()
	default:
		return
	}
	offset := r.wallMs - n.clock.nowMs()
	m.Measured, m.ClockOffsetMs = true, offset-min(max(offset, -r.errorMs), r.errorMs) // as much as is certain
}

// tickCommitWait restarts the wait when something is committed, or nothing waits.
func (n *Node) tickCommitWait() {
	commit := n.hard.GetCommit()
	if commit != n.commitWait.index || commit >= n.lastEntry().index && n.origin.acked == n.origin.next-1 {
		n.commitWait = commitSample{commit, n.ticks}
	}
}

func (now instant) role(s raft.StateType) string {
	switch {
	case s == raft.StateLeader:
		return "leader"
	case !now.isVoter():
		return "learner"
	case s == raft.StateFollower && now.lead != 0:
		return "follower"
	default:
		return "candidate"
	}
}

// TimeAheadMs is how far the log's time is ahead of the ensemble's. It is usually negative.
func (n *Node) TimeAheadMs() int64 { return n.state.timeMs - n.clock.nowMs() }

// Elections is in how many terms this member has known a leader since it started.
func (n *Node) Elections() uint64 { return n.elections }

// KnownCommit is the highest index that this member knows to be committed, whether it has the entry or not.
func (n *Node) KnownCommit() uint64 { return max(n.hard.GetCommit(), n.reports.committed.index) }

// SoleVoter reports whether no other member can become the leader.
func (n *Node) SoleVoter() bool { return n.roster().isSoleVoter() }

// State is the replicated state beside the state machine; it is not to be changed.
func (n *Node) State() *State { return n.state }

// LaterOrigin is the origin of a later start of this server, if the replicated state knows one, made when the server's
// clock was ahead; otherwise 0. Then nothing of the present stream is applied any more, and the process has to start
// again with an origin above it.
func (n *Node) LaterOrigin() member.ID {
	if o := n.state.originOf(n.origin.id.Server()); o > n.origin.id {
		return o
	}
	return 0
}

// Applied is the index and the term of the last applied entry. With an Applier its commands may still be queued.
func (n *Node) Applied() (index, term uint64) { return n.applied.index, n.applied.term }

// Stop fails everything that waits with ErrClosed. No Job may be running. The node is not to be used afterwards, except for
// CloseViews.
func (n *Node) Stop() {
	if n.queue != nil {
		n.stopQueue()
	}
	n.beginBatch()
	defer n.endBatch()
	for _, c := range n.origin.chunks {
		for i, w := range c.Waiters[c.done:] {
			n.failPassing(c.first + uint64(c.done+i))
			if w != nil {
				w.Done(nil, ErrClosed)
			}
		}
	}
	n.origin.chunks = nil
	n.failPassing(math.MaxUint64)
	for _, b := range slices.Concat(n.barriers.confirmed, n.barriers.inflight) {
		n.barriers.waiting = append(n.barriers.waiting, b.waiters...)
	}
	for _, w := range n.barriers.waiting {
		w.Done(nil, ErrClosed)
	}
	n.barriers = barriers{}
}
