package node

import (
	"errors"
	"fmt"
	"log/slog"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/engine/peer"
	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/member"
	"gopherwood/internal/planted"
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
	// Diverged says that this replica's state differs from the majority's or the leader's. It must not serve any more.
	Diverged(err *DivergedError)
}

// Log is the durable log as the node needs it; raftlog.Log is one. Its owner is the node's owner.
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

// Config is what a Node is made of. It is copied.
type Config struct {
	// RaftID is this incarnation of the server. Required.
	RaftID member.ID
	// Origin is this process's origin stream: of the same server, and higher than at every earlier start. Required.
	Origin member.ID
	// ElectionTicks is raft's election timeout; the real one is drawn between this and twice this. Default 50.
	ElectionTicks int
	// HeartbeatTicks is the time between the leader's heartbeats, less than ElectionTicks. Default 5.
	HeartbeatTicks int
	// Inflight is how many batches the leader has in flight before it waits for the first to be applied, unless much
	// has gathered meanwhile. Few make large batches. Default 1.
	Inflight int
	// SnapshotBytes is how much log there is before a new snapshot is written, or the size of the last snapshot if that
	// is larger. After a burst of commands a sixteenth of it is enough. Default 64 MiB.
	SnapshotBytes int64
	// LoadedBytes is the size of the snapshot that the state was loaded from; 0 if there is none, or nobody knows.
	LoadedBytes int64
	// KeepBytes is how much log behind a snapshot is kept for a member that lags or is away. Default 256 MiB,
	// which is some seconds of the heaviest load.
	KeepBytes int64
	// Hold keeps the node from taking commands and barriers for as long as no other member has voted; see Populate.
	Hold bool
	// Logger takes what an operator should know. Default: nothing.
	Logger *slog.Logger
}

func (c *Config) fill() error {
	if c.RaftID == 0 || c.Origin == 0 {
		return errors.New("node: RaftID and Origin are required")
	}
	if c.RaftID.Server() != c.Origin.Server() {
		return fmt.Errorf("node: origin %x does not belong to server %d", c.Origin, c.RaftID.Number())
	}
	setDefault(&c.ElectionTicks, 50)
	setDefault(&c.HeartbeatTicks, 5)
	setDefault(&c.Inflight, defaultInflight)
	setDefault(&c.SnapshotBytes, 64<<20)
	setDefault(&c.KeepBytes, 256<<20)
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	return nil
}

func setDefault[T int | int64](p *T, v T) {
	if *p == 0 {
		*p = v
	}
}

type position struct{ index, term uint64 }

// appendJob is a MsgStorageAppend under way: what it must make durable, and the messages that may go only then.
type appendJob struct {
	record    *raftlog.Record // nil when there is nothing to write
	responses []*pb.Message
	done      bool
}

// Node is one replica. All methods belong to one owner.
type Node struct {
	// Constant after New.
	cfg      Config
	own      uint64 // cfg.RaftID, as raft's messages have it
	log      *slog.Logger
	host     Host
	sm       StateMachine
	batcher  Batcher
	observer LeaderObserver
	ticker   Ticker
	handler  MessageHandler
	digester Digester
	watcher  MembersObserver

	raw     *raft.RawNode
	storage Log
	nowMs   int64
	ticks   uint64

	// What raft says.
	lead      member.ID
	term      uint64
	told      Leadership // what the observer was told last
	confState *pb.ConfState
	hard      *pb.HardState // last one handed to Append
	applied   position      // raft's applied <= committed
	commands  uint64        // applied since New

	durableCommit uint64 // the commit index on this member's disk
	unconfirmed   uint64 // index of this leader's last change of voters, until confirmVoters; 0: none
	fault         error  // see Fault

	state         *State
	reports       reports
	forks         forks
	origin        origin
	intake        intake
	barriers      barriers
	eager         eager
	snap          snapshots
	digests       digests
	appending     []appendJob
	asked         asked
	candidacy     []*pb.Message // MsgVotes, until the MsgStorageAppend of the same Ready that has the new term and the own vote
	restoring     bool
	held          bool // see Config.Hold
	batchDepth    int
	active        map[member.ID]uint64 // leader: tick at which a member was last known to answer
	leadTick      uint64               // tick of the last change of leader or term
	heardLeader   uint64               // tick of the leader's last message
	toldLeader    uint64               // tick of the last message that went on its way to the leader
	changePending bool                 // leader: it has proposed a change of members in this term that is not applied
	makingWay     bool                 // leader: the last change makes others voters, so that it can hand over to one of them
	refusal       refusal              // of this server by the leader
	connected     map[member.ID]bool   // looked up only
	outOrigin     peer.Message
	outRaft       peer.Message
}

// New makes a replica from its log. state is what Load returned for the log's newest snapshot, nil if the log has none
// but that of its bootstrap.
func New(cfg Config, log Log, state *State, sm StateMachine, host Host) (*Node, error) {
	if err := cfg.fill(); err != nil {
		return nil, err
	}
	hard, conf, err := log.InitialState()
	if err != nil {
		return nil, fmt.Errorf("node: %w", err)
	}
	snap, err := log.Snapshot()
	if err != nil {
		return nil, fmt.Errorf("node: %w", err)
	}
	n := &Node{
		cfg: cfg, own: uint64(cfg.RaftID), log: cfg.Logger, host: host, sm: sm, storage: log,
		confState: conf, hard: hard, state: state,
		applied:   position{snap.GetMetadata().GetIndex(), snap.GetMetadata().GetTerm()},
		origin:    origin{id: cfg.Origin, next: 1},
		connected: make(map[member.ID]bool),
		reports:   reports{from: make(map[member.ID]report)}, durableCommit: hard.GetCommit(),
	}
	n.forks = forks{own: lastAnchor(log), peers: make(map[member.ID]comparison)}
	n.snap.index, n.snap.bytes = n.applied.index, cfg.LoadedBytes
	n.batcher, _ = sm.(Batcher)
	n.observer, _ = sm.(LeaderObserver)
	n.ticker, _ = sm.(Ticker)
	n.handler, _ = sm.(MessageHandler)
	n.digester, _ = sm.(Digester)
	n.watcher, _ = sm.(MembersObserver)
	n.digests = digests{unverified: state != nil, suspect: state != nil}
	if n.state == nil {
		n.state = bootstrapState(conf)
	}
	if newer := n.state.originOf(cfg.Origin.Server()); newer >= cfg.Origin {
		return nil, &OriginError{Known: newer}
	}
	n.held = cfg.Hold
	n.reviewHold()
	n.intake.reset()
	n.raw, err = raft.NewRawNode(&raft.Config{
		ID: n.own, ElectionTick: cfg.ElectionTicks, HeartbeatTick: cfg.HeartbeatTicks,
		Storage: log, Applied: n.applied.index, AsyncStorageWrites: true,
		MaxSizePerMsg: raftMaxSizePerMsg, MaxCommittedSizePerReady: raftMaxApplyBytes,
		MaxUncommittedEntriesSize: raftMaxUncommittedBytes,
		MaxInflightMsgs:           raftMaxInflightMsgs, MaxInflightBytes: raftMaxInflightBytes,
		CheckQuorum: true, PreVote: true, StepDownOnRemoval: true, DisableProposalForwarding: true,
		ReadOnlyOption: raft.ReadOnlySafe, Logger: raftLogger{cfg.Logger},
	})
	if err != nil {
		return nil, fmt.Errorf("node: %w", err)
	}
	n.term = hard.GetTerm()
	if n.quorumConnected() {
		n.armEager(0) // alone: nobody to wait for
	}
	return n, nil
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

// Now sets the time that the next proposals are stamped with, in milliseconds since the Unix epoch.
func (n *Node) Now(ms int64) { n.nowMs = ms }

// Tick is one step of logical time.
func (n *Node) Tick() {
	n.ticks++
	n.raw.Tick()
	n.tickOrigin()
	n.tickBarrier()
	n.forgetSilentLeader()
	n.leadershipChanged() // isMute is a matter of time
	n.tryEager()
	n.tickCalm()
	if n.ticks%uint64(n.cfg.HeartbeatTicks) == 0 && n.lead == n.cfg.RaftID {
		n.noteActive()
		n.promoteLearners()
		n.forgetGuests()
	}
	if n.ticks%uint64(n.cfg.ElectionTicks) == 0 {
		n.leaveJoint()
	}
	n.tickReports()
	n.confirmVoters()
	n.tickDigests()
	if n.ticker != nil {
		n.ticker.Tick(n.nowMs)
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
	if m.To != n.cfg.RaftID && m.Kind != peer.KindJoin {
		return // to an earlier incarnation of this server
	}
	switch m.Kind {
	case peer.KindRaft:
		n.receiveRaft(m)
	case peer.KindOrigin:
		n.receiveOrigin(m)
	case peer.KindApp:
		if n.handler != nil {
			n.handler.Message(m.From, m.App)
		}
	case peer.KindJoin:
		n.receiveJoin(m)
	case peer.KindJoinReply:
		n.joinAnswered(&m.Join)
	}
}

// receiveRaft steps a message of another member's raft. Raft takes its peers' word for much and panics on what makes no
// sense, so only what members send each other comes through: no proposal, no status of a local thread, and no snapshot
// but by SnapshotReceived, which has its file.
func (n *Node) receiveRaft(m *peer.Message) {
	r := m.Raft
	forwarded := r.GetType() == pb.MsgReadIndex // by a member that led until a moment ago: it keeps the name of the one who asked
	if r.GetFrom() != uint64(m.From) && !forwarded || r.GetTo() != uint64(m.To) || m.From == n.cfg.RaftID {
		n.refuse(m, "its ids are inconsistent")
		return
	}
	switch r.GetType() {
	case pb.MsgApp:
		for i, e := range r.GetEntries() {
			if e.GetIndex() != r.GetIndex()+1+uint64(i) {
				n.refuse(m, "its entries are not consecutive")
				return
			}
		}
	case pb.MsgReadIndex:
		if len(r.GetEntries()) != 1 {
			n.refuse(m, "it carries no request")
			return
		}
		if n.lead == n.cfg.RaftID && (n.held || !n.intake.ready && n.onlyVoter()) {
			return // as in askBarrier; the asker tries again. Otherwise raft itself waits
		}
	case pb.MsgPreVote:
		n.asked = asked{r.GetFrom(), r.GetIndex()}
		n.countercampaign(r)
		n.reports.due = true // the candidate and its voters may not know what it lacks
	case pb.MsgVote:
		n.asked = asked{r.GetFrom(), r.GetIndex()}
		n.yield(r)
	case pb.MsgVoteResp, pb.MsgPreVoteResp:
		n.learnCommitted(r)
	case pb.MsgAppResp, pb.MsgHeartbeat, pb.MsgHeartbeatResp, pb.MsgTimeoutNow, pb.MsgReadIndexResp:
	default:
		n.refuse(m, "its type is not valid between members")
		return
	}
	if !n.admissible(r) {
		return
	}
	if member.ID(r.GetFrom()) == n.lead && r.GetType() != pb.MsgReadIndexResp { // which a removed member gets, too
		n.heardLeader = n.ticks
	}
	n.step(r)
}

func (n *Node) refuse(m *peer.Message, why string) {
	n.log.Error("rejected a peer message", "type", m.Raft.GetType().String(), "from", m.From.String(), "error", why)
}

func (n *Node) step(m *pb.Message) {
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
		if n.handler != nil {
			n.handler.Message(n.cfg.RaftID, data)
		}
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
	if n.watcher != nil {
		n.watcher.MembersChanged(n.state.members, n.joint())
	}
}

// Flush drains raft: it emits every effect that the events since the last Flush have.
func (n *Node) Flush() {
	n.pump()
	for n.raw.HasReady() {
		rd := n.raw.Ready()
		if rd.SoftState != nil || !raft.IsEmptyHardState(rd.HardState) || n.lead == 0 {
			// SoftState is nil too when a leader was forgotten and heard of again since the last Ready.
			n.leaderMayHaveChanged()
		}
		if len(rd.ReadStates) > 0 {
			n.confirmBarriers(rd.ReadStates)
		}
		for _, m := range rd.Messages {
			n.dispatch(m)
		}
		n.pump()
	}
	if n.reports.due {
		n.sendReports()
	}
	n.maybeSnapshot()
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
		n.apply(m.GetEntries())
		for _, r := range m.GetResponses() {
			n.step(r)
		}
	case m.GetTo() == n.own:
		n.step(m)
	case m.GetType() == pb.MsgSnap:
		n.sendSnapshot(m)
	case m.GetType() == pb.MsgVote && !planted.CampaignBeforeVote.On():
		n.candidacy = append(n.candidacy, m)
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
		n.raw.ReportUnreachable(m.GetTo())
	}
}

// storageAppend passes on what has to become durable. A commit index alone does not have to: it goes along with the
// next record.
//
// A candidate asks for votes only once its own is durable, as the Raft paper has it (figure 2); raft's asynchronous
// mode would ask at once. It could then be elected by the others alone, lead, lose power, and be elected in the same
// term again, to number other entries alike.
func (n *Node) storageAppend(m *pb.Message) {
	job := appendJob{responses: append(m.GetResponses(), n.candidacy...), done: true}
	n.candidacy = nil
	hard := n.hard
	if m.Term != nil {
		hard = &pb.HardState{Term: m.Term, Vote: m.Vote, Commit: m.Commit}
	}
	if len(m.GetEntries()) > 0 || m.GetSnapshot() != nil || hard.GetTerm() != n.hard.GetTerm() || hard.GetVote() != n.hard.GetVote() {
		job.done = false
		job.record = &raftlog.Record{Entries: m.GetEntries(), HardState: hard}
		if m.GetSnapshot() != nil {
			job.record.Snapshot = m.GetSnapshot().GetMetadata()
		}
		if planted.VoteNotPersisted.On() {
			job.record.HardState = &pb.HardState{Term: hard.Term, Vote: new(uint64(0)), Commit: hard.Commit}
		}
		if planted.AckBeforeSync.On() {
			n.plantAcks(&job)
		}
		n.host.Append(job.record)
	}
	n.hard = hard
	n.appending = append(n.appending, job)
	n.finishAppends()
}

// plantAcks is the planted bug: what the others may hear once the record is durable, they hear now.
func (n *Node) plantAcks(job *appendJob) {
	var own []*pb.Message
	for _, m := range job.responses {
		if m.GetTo() == n.own || m.GetType() != pb.MsgAppResp {
			own = append(own, m)
		} else {
			n.send(m)
		}
	}
	job.responses = own
}

// Persisted says that a record is durable, in the order in which they were handed to Append.
func (n *Node) Persisted(r *raftlog.Record) {
	for i := range n.appending {
		job := &n.appending[i]
		if job.done {
			continue
		}
		if job.record != r {
			panic(invariant("a record was reported durable out of order"))
		}
		job.done = true
		n.storage.Stable(r)
		n.durableCommit = r.HardState.GetCommit()
		n.reports.due = n.reports.due || r.Commit
		if r.Snapshot != nil {
			n.storage.SetSnapshot(r.Snapshot)
			n.snap.index, n.snap.bytes = r.Snapshot.GetIndex(), 0 // what is being written is older (SnapshotTaken)
			n.restoring = true
			n.host.Restore(r.Snapshot.GetIndex())
		}
		break
	}
	n.finishAppends()
	n.confirmVoters()
}

// finishAppends delivers, in order, the responses of all that is durable. While a snapshot is being loaded they wait:
// to raft it is appended only when it is applied.
func (n *Node) finishAppends() {
	for len(n.appending) > 0 && n.appending[0].done && !n.restoring {
		responses := n.appending[0].responses
		n.appending[0] = appendJob{}
		if n.appending = n.appending[1:]; len(n.appending) == 0 {
			n.appending = nil
		}
		for _, m := range responses {
			if m.GetTo() == n.own {
				n.step(m)
			} else {
				n.send(m)
			}
		}
	}
}
