package node

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/engine/peer"
	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/platform/member"
)

// Host carries out the effects. It is called from within the Node's methods, on their goroutine, and must not call
// back.
type Host interface {
	// Send hands a message to the member m.To and reports whether it went on its way; it may be lost all the same. What
	// m points to is the node's again when Send returns.
	Send(m *peer.Message) bool
	// Append makes the record durable, in the order of calls; then the owner calls Persisted with it.
	Append(r *raftlog.Record)
	// SendSnapshot streams the snapshot file that m names to m's addressee; then the owner calls SnapshotSent.
	SendSnapshot(m *pb.Message)
	// TakeSnapshot writes a snapshot file beside the running node; then the owner calls SnapshotTaken.
	TakeSnapshot(s *Snapshot)
	// Restore loads the snapshot file of that index into the state machine (Load), beside the running node, which
	// applies nothing meanwhile; then the owner calls Restored.
	Restore(index uint64)
	// Acked gives a chunk back: all of its commands are applied here.
	Acked(c *Chunk)
	// MembersChanged says who the members are now; the slice is not to be changed or kept.
	MembersChanged(m []peer.Member)
	// Diverged says that this replica's state differs from the majority's. It must not serve any more.
	Diverged(err *DivergedError)
}

// Log is the durable log as the node needs it; raftlog.Log is one. Its owner is the node's owner. InitialState,
// FirstIndex, LastIndex and Snapshot answer from memory, and never fail.
type Log interface {
	raft.Storage
	// Stable makes a durable record visible to raft.Storage, in the order of writing.
	Stable(r *raftlog.Record)
	// Compact forgets the entries up to index.
	Compact(index uint64)
	// SetSnapshot says that this is the newest snapshot file now.
	SetSnapshot(meta *pb.SnapshotMetadata)
	// BytesSince is how many bytes of log lie after index.
	BytesSince(index uint64) int64
}

type position struct{ index, term uint64 }

// Node is one replica. All methods belong to one owner.
type Node struct {
	// Constant after New.
	cfg  Config
	own  uint64 // cfg.RaftID, as raft's messages have it
	log  *slog.Logger
	host Host
	callbacks
	queue *queue // nil without an Applier

	raw     *raft.RawNode
	storage Log
	clock   clock
	ticks   uint64

	// What raft says.
	lead      member.ID
	term      uint64
	told      Leadership // what the observer was told last
	confState *pb.ConfState
	hard      *pb.HardState // last one handed to Append
	applied   position      // raft's applied <= committed
	commands  uint64        // applied since New
	stampMs   int64         // of the last batch applied since New or a restore; 0: none

	ledTerm, elections uint64 // the last term with a known leader, and how many there were

	durableCommit uint64 // the commit index on this member's disk
	unconfirmed   uint64 // index of this leader's last change of voters, until confirmVoters; 0: none
	soleTerm      uint64 // first term that this member has led since it is the only voter (sole.go); 0: none
	fault         error  // see Fault
	interrupted   bool   // by Config.Interrupted or a FormatError: nothing more is applied, and the last entry perhaps only in part
	commitRaised  bool   // to Config.Resume, and not yet written

	state         *State
	reports       reports
	forks         forks
	origin        origin
	intake        intake
	barriers      barriers
	freshness     freshness
	lease         readLease
	delayer       delayer
	idler         idler
	preference    preference
	eager         eager
	ballot        ballot
	leading       leading
	blockage      blockage
	measured      measurements
	ahead         ahead
	snap          snapshots
	exports       exports
	digests       digests
	appending     []appendJob
	lastAck       sentAck
	asked         asked
	candidacy     []*pb.Message // MsgVotes, until the MsgStorageAppend of the same Ready that has the new term and the own vote
	startup       startup
	restoring     bool // also during startup.loading
	held          bool // see Config.Hold
	batchDepth    int
	active        map[member.ID]uint64 // leader: tick at which a member was last known to answer
	leadTick      uint64               // tick of the last change of leader or term
	commitWait    commitSample         // since when a write has been waiting for the commit index to pass that index
	heardLeader   uint64               // tick of the leader's last message
	toldLeader    uint64               // tick of the last message that went on its way to the leader
	changePending bool                 // leader: it has proposed a change of members in this term that is not applied
	makingWay     bool                 // leader: the last change makes others voters, so that it can hand over to one of them
	refusal       refusal              // of this server by the leader
	outOrigin     peer.Message
	outRaft       peer.Message
}

// New makes a replica from its log. state is what Load returned for the log's newest snapshot, nil if the log has none
// but that of its bootstrap, or if there is a Config.Resume.
func New(cfg Config, log Log, state *State, sm StateMachine, host Host) (*Node, error) {
	if err := cfg.fill(); err != nil {
		return nil, err
	}
	hard, conf, _ := log.InitialState()
	snap, _ := log.Snapshot()
	n := &Node{
		cfg: cfg, own: uint64(cfg.RaftID), log: cfg.Logger, host: host, callbacks: callbacksOf(sm, cfg.Durable, cfg.Background), storage: log,
		confState: conf, hard: hard, state: state,
		applied:  position{snap.GetMetadata().GetIndex(), snap.GetMetadata().GetTerm()},
		origin:   origin{id: cfg.Origin, next: 1},
		measured: newMeasurements(), clock: clock{log: cfg.Logger}, preference: preference{log: cfg.Logger},
		blockage: blockage{log: cfg.Logger, passages: make(map[member.ID]passage)},
		reports:  reports{from: make(map[member.ID]report)}, durableCommit: hard.GetCommit(),
	}
	n.delayer.send, n.idler.mayIdle = n.send, cfg.MayIdle
	n.forks = forks{own: lastAnchor(log), peers: make(map[member.ID]comparison)}
	n.snap.index = n.applied.index
	n.startup, n.restoring = startup{active: cfg.Loading, loading: cfg.Loading}, cfg.Loading
	if m := cfg.Resume; m != nil {
		log = resumedLog{log, m}
		n.hard, n.confState, _ = log.InitialState()
		n.applied, n.state, n.commitRaised = m.position, m.state, hard.GetCommit() < m.index
	}
	n.ahead.stored = n.applied
	n.digests = digests{unverified: n.state != nil, suspect: n.state != nil}
	if n.state == nil {
		n.state = bootstrapState(conf)
	}
	if newer := n.state.originOf(cfg.Origin.Server()); newer >= cfg.Origin {
		return nil, &OriginError{Known: newer}
	}
	if cfg.Applier != nil {
		n.queue = n.newQueue()
	}
	n.held = cfg.Hold
	n.reviewHold()
	n.intake.reset()
	var err error
	if n.raw, err = raft.NewRawNode(n.raftConfig(log)); err != nil {
		return nil, fmt.Errorf("node: %w", err)
	}
	n.term = hard.GetTerm()
	if n.QuorumConnected() {
		n.armEager(0) // alone: nobody to wait for
	}
	return n, nil
}

func (n *Node) raftConfig(log Log) *raft.Config {
	return &raft.Config{
		ID: n.own, ElectionTick: n.cfg.ElectionTicks, HeartbeatTick: n.cfg.HeartbeatTicks,
		Storage: log, Applied: n.applied.index, AsyncStorageWrites: true,
		MaxSizePerMsg: raftMaxSizePerMsg, MaxCommittedSizePerReady: raftMaxApplyBytes,
		MaxUncommittedEntriesSize: raftMaxUncommittedBytes,
		MaxInflightMsgs:           raftMaxInflightMsgs, MaxInflightBytes: uint64(n.cfg.InflightBytes),
		CheckQuorum: true, PreVote: true, StepDownOnRemoval: true, DisableProposalForwarding: true,
		ReadOnlyOption: raft.ReadOnlySafe, Logger: raftLogger{n.log},
	}
}

// OriginError says that the replicated state knows a later start of this server than Config.Origin: the clock went back
// between the two. Start again with a higher Origin.
type OriginError struct{ Known member.ID }

// Error names the later start.
func (e *OriginError) Error() string {
	return fmt.Sprintf("node: a later start of server %d is on record (origin %x); start with a higher origin", e.Known.Number(), e.Known)
}

func bootstrapState(conf *pb.ConfState) *State {
	s := &State{}
	for id := range ids(conf.GetVoters()) {
		s.setMember(peer.Member{RaftID: id, ServerID: id.Server()})
	}
	for id := range ids(conf.GetLearners()) {
		s.setMember(peer.Member{RaftID: id, ServerID: id.Server(), Learner: true})
	}
	return s
}

// Now sets the time of the events that follow: the wall clock in milliseconds since the Unix epoch, and a monotonic
// clock in milliseconds since any start.
func (n *Node) Now(wallMs, monoMs int64) {
	n.lease.noteClock(&n.clock, wallMs, monoMs)
	if n.clock.set(wallMs, monoMs) {
		n.reviewClock()
		n.reports.due = true
	}
}

func (n *Node) reviewClock() {
	n.clock.review(n.roster(), &n.measured, n.lastStampMs())
}

// lastStampMs is the stamp of the last applied batch, or the log's time if that is not known.
func (n *Node) lastStampMs() int64 { return cmp.Or(n.stampMs, n.state.timeMs) }

// Tick is one step of logical time.
func (n *Node) Tick() {
	n.ticks++
	n.idler.tick(n)
	n.tickRaft()
	n.tickDisk()
	n.tickCommitWait()
	n.dropWithdrawn()
	n.tickOrigin()
	n.tickBarrier()
	n.forgetSilentLeader()
	n.tickBlockage()
	n.leadershipChanged() // isMute is a matter of time
	n.tryEager()
	if n.ticks%calmTicks == 0 {
		n.snap.calm = calm{is: n.isCalm(), commands: n.commands, index: n.applied.index}
	}
	if n.ticks%uint64(n.cfg.HeartbeatTicks) == 0 && n.lead == n.cfg.RaftID {
		n.noteActive()
		n.delayer.compete()
		n.promoteLearners()
		n.forgetGuests()
		n.tickPreference()
		if n.startup.active {
			n.transferAmong(func(id member.ID) bool { return n.reports.from[id].current })
		}
	}
	if n.ticks%uint64(n.cfg.ElectionTicks) == 0 {
		n.leaveJoint()
		n.forks.advance(n.now(), n.storage, n.ahead.stored.index)
	}
	n.tickReports()
	n.confirmVoters()
	n.tickDigests()
	switch {
	case n.startup.loading:
	case n.queue != nil:
		if n.tickQueue(); n.ticker != nil {
			n.queue.next.tickMs = n.clock.nowMs()
		}
	case n.ticker != nil:
		n.ticker.Tick(n.clock.nowMs())
	}
}

// Deliver takes a message from another member; it is the node's from then on.
func (n *Node) Deliver(m *peer.Message) {
	if n.fault != nil {
		return
	}
	if body, ok := m.Notice(peer.TopicProgress); ok {
		n.receiveReport(m.From, body)
		return
	}
	if body, ok := m.Notice(peer.TopicBlocked); ok {
		if n.blockage.receive(n.now(), m.From, body) {
			n.linkTo(m.From).heardTick = n.ticks
		}
		return
	}
	if m.To != n.cfg.RaftID && m.Kind != peer.KindJoin {
		return // to an earlier incarnation of this server
	}
	switch m.Kind {
	case peer.KindRaft:
		n.receiveRaft(m)
	case peer.KindOrigin:
		n.delayer.noteClient(uint64(m.From), n.clock.monoMs)
		n.receiveOrigin(m)
	case peer.KindApp:
		n.tellMessage(m.From, m.App)
	case peer.KindJoin:
		n.receiveJoin(m)
	case peer.KindJoinReply:
		if n.refusal.answered(n.now(), &m.Join) {
			n.log.Error("the ensemble rejected this server's join request", "reason", m.Join.Reason)
		}
	}
}

// flawOf says why raft would panic on a message to the member own, or returns "".
func flawOf(m *peer.Message, own member.ID) string {
	r := m.Raft
	forwarded := r.GetType() == pb.MsgReadIndex // by a member that led until a moment ago: it keeps the name of the one who asked
	switch {
	case r.GetFrom() != uint64(m.From) && !forwarded || r.GetTo() != uint64(m.To) || m.From == own:
		return "its ids are inconsistent"
	case r.GetType() == pb.MsgReadIndex && len(r.GetEntries()) != 1:
		return "it carries no request"
	}
	for i, e := range r.GetEntries() {
		if r.GetType() == pb.MsgApp && e.GetIndex() != r.GetIndex()+1+uint64(i) {
			return "its entries are not consecutive"
		}
	}
	return ""
}

// receiveRaft steps a message of another member's raft. Raft takes its peers' word for much and panics on what makes no
// sense, so only what members send each other comes through: no proposal, no status of a local thread, and no snapshot
// but by SnapshotReceived, which has its file.
func (n *Node) receiveRaft(m *peer.Message) {
	r := m.Raft
	if flaw := flawOf(m, n.cfg.RaftID); flaw != "" {
		n.refuse(m, flaw)
		return
	}
	switch r.GetType() {
	case pb.MsgReadIndex:
		n.delayer.noteClient(uint64(m.From), n.clock.monoMs)
		if n.lead == n.cfg.RaftID && (n.held || !n.intake.ready && n.roster().onlyVoter()) {
			return // as in askBarrier; the asker tries again. Otherwise raft itself waits
		}
	case pb.MsgPreVote:
		n.noteCandidate(r)
		n.asked = asked{r.GetFrom(), r.GetIndex()}
		if n.behind(r) {
			n.noteBehind(m.From)
		}
		n.countercampaign(r)
		n.deferTo(r)
		n.reports.due = true // the candidate and its voters may not know what it lacks
	case pb.MsgVote:
		n.asked = asked{r.GetFrom(), r.GetIndex()}
		n.yield(r)
	case pb.MsgVoteResp, pb.MsgPreVoteResp:
		n.learnCommitted(r)
	case pb.MsgHeartbeatResp:
		if n.measured.connected[m.From] {
			n.measured.answered[m.From] = n.ticks
		}
	case pb.MsgHeartbeat:
		if r.GetTerm() < n.linkTo(m.From).campaignTerm {
			return // it was delayed on the urgent connection
		}
	case pb.MsgApp, pb.MsgAppResp, pb.MsgTimeoutNow, pb.MsgReadIndexResp:
	default:
		n.refuse(m, "its type is not valid between members")
		return
	}
	if !n.admissible(r) {
		return
	}
	n.heard(m.From, r)
	if r.GetType() == pb.MsgReadIndex && n.intake.ready {
		if answer := answerAsPair(m, n.raw.BasicStatus(), n.now()); answer != nil {
			n.send(answer)
			return
		}
	}
	if r.GetType() == pb.MsgPreVoteResp && !r.GetReject() && n.ballot.deferring {
		return
	}
	if r.GetType() == pb.MsgApp && len(r.GetEntries()) > 0 && !n.startup.loading && (n.restoring || n.backlogged()) {
		// The leader sends them again. During a restore it repeats its probe with each heartbeat, and every response would wait
		// for the end, and keep the message that it answers in memory.
		return
	}
	if r.GetType() == pb.MsgApp {
		n.skipCommitted(r)
		defer n.acknowledgeStored(r)
	}
	n.step(r)
}

// heard notes what a Raft message proves about its sender.
func (n *Node) heard(from member.ID, m *pb.Message) {
	l := n.linkTo(from)
	l.heardTick = n.ticks
	switch t := m.GetType(); {
	case m.GetTerm() < n.term:
	case t == pb.MsgAppResp, t == pb.MsgHeartbeatResp:
		l.answerTick = n.ticks
	case t == pb.MsgApp, t == pb.MsgHeartbeat:
		n.ballot.open = false
	}
	if member.ID(m.GetFrom()) == n.lead && m.GetType() != pb.MsgReadIndexResp { // which a removed member gets, too
		n.heardLeader = n.ticks
	}
}

func (n *Node) refuse(m *peer.Message, why string) {
	n.log.Error("rejected a peer message", "type", m.Raft.GetType().String(), "from", m.From.String(), "error", why)
}

func (n *Node) step(m *pb.Message) {
	if n.lease.holds(m) {
		return
	}
	err := n.raw.Step(m)
	if err != nil && !errors.Is(err, raft.ErrStepPeerNotFound) && !errors.Is(err, raft.ErrProposalDropped) {
		n.log.Warn("rejected a peer message", "type", m.GetType().String(), "from", m.GetFrom(), "error", err)
	}
}

// ToLeader sends a datagram to the leader's MessageHandler, which may be here. It may be lost.
func (n *Node) ToLeader(data []byte) {
	switch {
	case n.lead == 0:
	case n.lead == n.cfg.RaftID:
		n.tellMessage(n.cfg.RaftID, data)
	default:
		n.host.Send(&peer.Message{Kind: peer.KindApp, From: n.cfg.RaftID, To: n.lead, App: data})
	}
}

// ToMember sends a datagram to another member's MessageHandler. It may be lost.
func (n *Node) ToMember(to member.ID, data []byte) {
	n.host.Send(&peer.Message{Kind: peer.KindApp, From: n.cfg.RaftID, To: to, App: data})
}

// TellMembers says who the members are, which otherwise happens when they change.
func (n *Node) TellMembers() {
	n.host.MembersChanged(n.state.members)
	switch {
	case n.watcher == nil || n.startup.loading:
	case n.queue == nil:
		n.watcher.MembersChanged(n.state.members, n.joint())
	default:
		n.queue.add(step{kind: stepMembers, value: membership{slices.Clone(n.state.members), n.joint()}})
	}
}

// Flush drains raft: it emits every effect that the events since the last Flush have. It returns the time on the
// monotonic clock at which it should be called again without an event, or 0.
func (n *Node) Flush() (dueMs int64) {
	n.ballot.granting = false
	for _, m := range n.lease.release(n.clock.monoMs) {
		n.step(m)
	}
	for _, m := range n.startup.take() {
		if n.applyMessage(m); n.interrupted {
			return 0
		}
	}
	if n.commitRaised { // a leader may be waiting to hear that a membership change is on this disk as committed
		n.commitRaised = false
		n.rememberCommitted()
	}
	for n.drain(); !n.interrupted && n.applyAhead() && !n.interrupted; {
		n.drain()
	}
	if n.interrupted {
		return 0
	}
	dueMs = n.delayer.sendDue(n.clock.monoMs)
	if was := n.startup.active; n.startup.continues() {
		dueMs = max(n.clock.monoMs, 1)
	} else if was != n.startup.active {
		n.reports.due = true
	}
	if n.reports.due {
		n.sendReports()
	}
	n.maybeSnapshot()
	if n.queue != nil {
		n.startJob()
	}
	return cmp.Or(dueMs, n.lease.waitEndsMs)
}

// drain carries out what Raft has ready, until it has nothing more.
func (n *Node) drain() {
	n.pump()
	for n.raw.HasReady() {
		rd := n.raw.Ready()
		if rd.SoftState != nil || !raft.IsEmptyHardState(rd.HardState) || n.lead == 0 {
			// SoftState is nil too when a leader was forgotten and heard of again since the last Ready.
			n.leaderMayHaveChanged()
		}
		if commit := rd.HardState.GetCommit(); commit > n.hard.GetCommit() {
			n.delayer.noteCommit(n.raw, commit)
		}
		if len(rd.ReadStates) > 0 {
			n.confirmBarriers(rd.ReadStates)
		}
		for _, m := range rd.Messages {
			if n.dispatch(m); n.interrupted {
				return
			}
		}
		n.pump()
	}
}

// pump moves what waits: this server's commands to the leader, the leader's batches into raft, barriers into ReadIndex.
func (n *Node) pump() {
	n.sendOrigin()
	n.propose()
	n.askBarrier()
}

func (n *Node) dispatch(m *pb.Message) {
	switch {
	case m.GetTo() == raft.LocalAppendThread:
		n.storageAppend(m)
	case m.GetTo() == raft.LocalApplyThread:
		if !n.startup.defers(m) {
			n.applyMessage(m)
		}
	case m.GetTo() == n.own:
		n.step(m)
	case m.GetType() == pb.MsgSnap:
		n.sendSnapshot(m)
	case m.GetType() == pb.MsgVote:
		n.candidacy = append(n.candidacy, m)
	case m.GetType() == pb.MsgPreVote && n.standsBack():
	case n.repeatsProbe(m):
	case n.cfg.BatchAppends && n.delayer.takes(m, n.clock.monoMs):
	default:
		n.send(m)
	}
}

func (n *Node) send(m *pb.Message) {
	n.addCommitted(m)
	n.outRaft = peer.Message{Kind: peer.KindRaft, From: n.cfg.RaftID, To: member.ID(m.GetTo()), Raft: m}
	switch sent := n.host.Send(&n.outRaft); {
	case sent && n.outRaft.To == n.lead:
		n.toldLeader = n.ticks
	case !sent && n.lead == n.cfg.RaftID:
		n.linkTo(n.outRaft.To).probe = position{}
		n.raw.ReportUnreachable(m.GetTo())
	}
}
