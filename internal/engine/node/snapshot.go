package node

import (
	"fmt"
	"io"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
	"google.golang.org/protobuf/proto"

	"gopherwood/internal/platform/member"
)

// Snapshot is a picture of the replica to be written to a file: Meta names it, Write writes its payload.
type Snapshot struct {
	Meta *pb.SnapshotMetadata
	// Receivers are the members that an export is for, as messages for Host.SendSnapshot.
	Receivers []*pb.Message

	commands   uint64 // applied until then
	state      *State
	view       View  // nil for a checkpoint, and once it is closed
	err        error // of StateMachine.View
	checkpoint bool  // see Durable
	async      bool  // it was taken by a Job
}

// newSnapshot is one of the present position, without its view.
func (n *Node) newSnapshot() *Snapshot {
	at := n.applied
	return &Snapshot{
		Meta:     &pb.SnapshotMetadata{Index: &at.index, Term: &at.term, ConfState: proto.CloneOf(n.confState)},
		commands: n.commands, state: n.state.clone(), async: n.queue != nil,
	}
}

// Write writes the payload: the replica's state, then the state machine's. It may run on another goroutine.
func (s *Snapshot) Write(w io.Writer) error {
	err := s.err
	if s.state.checkpoint = s.checkpoint; err == nil {
		_, err = w.Write(s.state.append(nil))
	}
	if err == nil && !s.checkpoint {
		_, err = s.view.WriteTo(w)
	}
	if err != nil {
		return fmt.Errorf("node: write snapshot %d: %w", s.Meta.GetIndex(), err)
	}
	return nil
}

// Release is called by the goroutine that writes the snapshot, after Write or in its place. It closes a view that a Job
// has taken, without waiting for the Applier, which may itself be waiting for that. The node closes other views.
func (s *Snapshot) Release() {
	if s != nil && s.async {
		s.closeView()
	}
}

func (s *Snapshot) closeView() {
	if v := s.view; v != nil {
		s.view = nil
		v.Close()
	}
}

// Load reads the payload of a snapshot into the state machine.
func Load(r io.Reader, sm StateMachine) (*State, error) {
	return load(r, sm, func() error { return nil })
}

// load calls prepare once the payload is known to hold a state, before the state machine is changed.
func load(r io.Reader, sm StateMachine, prepare func() error) (*State, error) {
	s, err := ReadState(r)
	if err != nil {
		return nil, err
	}
	if s.checkpoint {
		return nil, ErrCheckpoint
	}
	if err := prepare(); err != nil {
		return nil, err
	}
	if err := sm.Restore(r); err != nil {
		return nil, fmt.Errorf("node: restore state machine: %w", err)
	}
	if _, err := io.Copy(io.Discard, r); err != nil { // the end of the file verifies the whole
		return nil, err
	}
	return s, nil
}

type outgoing struct {
	to    member.ID
	index uint64
}

func outgoingOf(m *pb.Message) outgoing {
	return outgoing{to: member.ID(m.GetTo()), index: m.GetSnapshot().GetMetadata().GetIndex()}
}

// snapshots is what is known of the snapshot files and of those under way.
type snapshots struct {
	index     uint64 // newest
	bytes     int64  // its payload, 0 if unknown
	lost      bool   // its file has been deleted
	taking    *Snapshot
	awaitsLog bool        // taking is not being written yet, because the log is not durable up to its index
	ended     []*Snapshot // written, and to be closed once the state machine is restored
	retryTick uint64      // no attempt is made before it, because the last one has failed
	err       error       // of the last attempt
	out       []outgoing  // being streamed to others
	at        uint64      // commands applied when it was taken or restored
	calm      calm
}

// snapshotRetryTicks is how long the node waits after a snapshot could not be written, for want of space for example.
const snapshotRetryTicks = 500

func (s *snapshots) resting(tick uint64) bool { return tick < s.retryTick }

// maybeSnapshot starts a snapshot when the log since the last one has outgrown the bound, so that a log is at most as
// long as twice what it describes. Once a burst of commands is over, a part of that is enough: now it disturbs nobody,
// and a restart has little to apply.
func (n *Node) maybeSnapshot() {
	if n.cfg.SnapshotLost != nil && n.cfg.SnapshotLost() {
		n.snap.lost = true
	}
	if n.snap.resting(n.ticks) {
		return
	}
	limit := n.snapshotAfter()
	if n.Calm() && n.snap.err == nil && n.commands-n.snap.at >= uint64(limit/bytesPerCalmCommand) {
		limit /= calmShare
	}
	if n.queue != nil {
		limit += n.storage.BytesSince(n.applied.index) // a snapshot would not cover a slow state machine's backlog
	}
	// Only a success clears a reported failure.
	if n.storage.BytesSince(n.snap.index) > limit || n.snap.err != nil || n.snap.lost {
		if err := n.TakeSnapshot(); err != nil {
			n.log.Error("a snapshot is due, but cannot be taken now", "error", err)
		}
	}
}

// calm is whether little was written in the last calmTicks, and where they began.
type calm struct {
	is       bool
	commands uint64 // applied before
	index    uint64 // of the last entry before
}

// isCalm says whether little was written since the last look.
func (n *Node) isCalm() bool {
	return n.commands-n.snap.calm.commands <= calmCommands && n.storage.BytesSince(n.snap.calm.index) <= calmBytes
}

// Calm says that few commands are being written, and were lately.
func (n *Node) Calm() bool { return n.snap.calm.is && n.isCalm() }

// snapshotAfter is how much log makes a snapshot: the bound for the first member, and up to half less for the others.
// With the same bound all members, having the same log, would write their snapshots at the same time, and nobody would
// be left to work undisturbed.
func (n *Node) snapshotAfter() int64 {
	limit := max(n.cfg.SnapshotBytes, n.snap.bytes)
	if i, ok := n.state.findMember(n.cfg.RaftID); ok {
		limit -= limit / 2 * int64(i) / int64(len(n.state.members))
	}
	return limit
}

// TakeSnapshot starts a snapshot of the present state unless one is under way or nothing has changed since the last.
func (n *Node) TakeSnapshot() error {
	if n.snap.taking != nil || n.restoring || n.applied.index == n.snap.index && !n.snap.lost {
		return nil
	}
	if n.queue != nil {
		n.queue.snapshotDue = true
		return nil
	}
	view, err := n.sm.View()
	if n.snap.err = err; err != nil {
		n.snap.retryTick = n.ticks + snapshotRetryTicks
		return fmt.Errorf("node: view of the state machine at %d: %w", n.applied.index, err)
	}
	n.snap.taking = n.newSnapshot()
	n.snap.taking.view, n.snap.awaitsLog = view, true
	n.writeSnapshotIfStored()
	return nil
}

// writeSnapshotIfStored has a snapshot written once it cannot be ahead of the log after a crash.
func (n *Node) writeSnapshotIfStored() {
	if s := &n.snap; s.awaitsLog && (s.taking.Meta.GetIndex() <= n.ahead.stored.index || n.restoring) {
		s.awaitsLog = false
		n.host.TakeSnapshot(s.taking)
	}
}

// SnapshotStatus says at which index the newest snapshot is, whether another is being written, and why the last attempt
// failed if it did.
func (n *Node) SnapshotStatus() (index uint64, writing bool, err error) {
	return n.snap.index, n.snap.taking != nil || n.queue != nil && n.queue.snapshotDue, n.snap.err
}

// SnapshotAwaitsLog reports whether a snapshot can't be written until more of the log is durable.
func (n *Node) SnapshotAwaitsLog() bool { return n.snap.awaitsLog }

// ExportError is why a member that needs the state of a Durable machine could not get it lately; otherwise nil.
func (n *Node) ExportError() error {
	if n.ticks > n.exports.retryTick+snapshotRetryTicks && n.exports.writing == nil {
		return nil // nobody has asked again
	}
	return n.exports.err
}

// SnapshotTaken says how the writing of a snapshot ended; bytes is the size of its file.
func (n *Node) SnapshotTaken(s *Snapshot, bytes int64, err error) {
	n.snap.taking = nil
	if n.snap.ended = append(n.snap.ended, s); !n.restoring {
		n.closeViews()
	}
	if err != nil && n.restoring && s.async {
		return // Applier.CancelViews
	}
	if n.snap.err = err; err != nil {
		n.snap.retryTick = n.ticks + snapshotRetryTicks
		n.log.Error("failed to write a snapshot; the Raft log grows until a snapshot succeeds", "index", s.Meta.GetIndex(), "error", err)
		return
	}
	n.snap.retryTick, n.snap.lost = 0, false
	if s.Meta.GetIndex() <= n.snap.index {
		return // it replaces a lost file, or one from the leader came meanwhile
	}
	n.snap.index, n.snap.bytes, n.snap.at = s.Meta.GetIndex(), bytes, s.commands
	n.storage.SetSnapshot(s.Meta)
	n.compact()
}

// closeViews gives back the views of snapshots that are written. It is not called while the state machine is being
// restored elsewhere.
func (n *Node) closeViews() {
	for _, s := range n.snap.ended {
		s.closeView()
	}
	n.snap.ended = nil
}

// CloseViews closes the views that are left after Stop, once nothing writes or restores a snapshot any more.
func (n *Node) CloseViews() {
	if n.closeViews(); n.snap.taking != nil {
		n.snap.taking.closeView()
	}
	if s := n.exports.writing; s != nil {
		s.closeView()
	}
}

// compact forgets the log before the newest snapshot, but for what a lagging member, or one that is being restarted,
// may soon ask for.
func (n *Node) compact() {
	to := n.snap.index
	for _, o := range n.snap.out {
		to = min(to, o.index)
	}
	if n.durable != nil {
		to = n.neededByMembers(to)
	}
	if n.lead == n.cfg.RaftID {
		n.raw.WithProgress(func(_ uint64, _ raft.ProgressType, p tracker.Progress) {
			if from, bytes := n.mayAskFor(&p); from < to && n.storage.BytesSince(from) <= bytes {
				to = from
			}
		})
	}
	n.storage.Compact(to)
}

// mayAskFor is after which index a member may need the log, and how many bytes of it are worth keeping for that: for
// one that has got a snapshot and is loading it, as much as is written until the next but one, or it would never catch
// up with a busy leader.
func (n *Node) mayAskFor(p *tracker.Progress) (index uint64, bytes int64) {
	if p.State != tracker.StateReplicate && p.Next > p.Match+1 {
		return p.Next - 1, 2 * max(n.cfg.KeepBytes, n.cfg.SnapshotBytes, n.snap.bytes, n.exports.bytes)
	}
	return p.Match, n.cfg.KeepBytes
}

// BootstrapIndex and BootstrapTerm are where the log of a formed ensemble begins: a snapshot of an empty state machine,
// of which there is no file.
const (
	BootstrapIndex = 1
	BootstrapTerm  = 1
)

// sendSnapshot starts the streaming of a snapshot to a member. While the log still has everything since the ensemble
// was formed there is no file to send, and a snapshot older than the member's joining is none that it may restore: one
// is taken, and raft asks again.
func (n *Node) sendSnapshot(m *pb.Message) {
	if n.durable != nil {
		n.exportTo(m)
		return
	}
	meta := m.GetSnapshot().GetMetadata()
	index := meta.GetIndex()
	if index <= BootstrapIndex || !inConfState(meta.GetConfState(), m.GetTo()) {
		n.raw.ReportSnapshot(m.GetTo(), raft.SnapshotFailure)
		if n.snap.resting(n.ticks) {
			return
		}
		if err := n.TakeSnapshot(); err != nil {
			n.log.Warn("a member needs a snapshot, but none can be taken now", "error", err)
		}
		return
	}
	n.snap.out = append(n.snap.out, outgoingOf(m))
	n.host.SendSnapshot(m)
}

func inConfState(cs *pb.ConfState, raftID uint64) bool {
	all := slices.Concat(cs.GetVoters(), cs.GetLearners(), cs.GetVotersOutgoing(), cs.GetLearnersNext())
	return slices.Contains(all, raftID)
}

// SnapshotSent says how the streaming of a snapshot to a member ended.
func (n *Node) SnapshotSent(to member.ID, index uint64, ok bool) {
	status := raft.SnapshotFinish
	if !ok {
		status = raft.SnapshotFailure
		n.linkTo(to).exportTick = n.ticks + exportRetryTicks
	}
	n.snapshotEnded(outgoing{to, index}, status)
}

// snapshotEnded releases the log that was kept for a transfer. An export's index may be higher than the one asked for.
func (n *Node) snapshotEnded(ended outgoing, status raft.SnapshotStatus) {
	if i := slices.IndexFunc(n.snap.out, func(o outgoing) bool { return o == ended || n.durable != nil && o.to == ended.to }); i >= 0 {
		n.snap.out = slices.Delete(n.snap.out, i, i+1)
	}
	n.raw.ReportSnapshot(uint64(ended.to), status)
}

// SnapshotReceived says that the file of the snapshot that m names is complete and durable here. One is installed at a
// time: another that comes meanwhile is dropped, and the leader sends a newer one if it is still needed
// (etcd-io/etcd#18055 is what happens otherwise).
//
// It reports whether the snapshot was ignored although it is ahead of this member; then its file is of no use.
func (n *Node) SnapshotReceived(m *pb.Message) (ignored bool) {
	installing := n.restoring || slices.ContainsFunc(n.appending, func(j appendJob) bool { return j.record != nil && j.record.Snapshot != nil })
	if m.GetTo() == n.own && !installing && n.fault == nil && n.soleVoterAdmits(m) {
		n.step(m)
	}
	status := n.raw.BasicStatus()
	return status.GetCommit() < m.GetSnapshot().GetMetadata().GetIndex()
}

// beginRestore has the newest snapshot loaded. An Applier first finishes its jobs, and its views are closed.
func (n *Node) beginRestore() {
	n.restoring, n.reports.due = true, true
	if n.writeSnapshotIfStored(); n.queue == nil {
		n.host.Restore(n.snap.index)
		return
	}
	n.queue.restoreDue = true
	n.queue.applier.CancelViews()
}

// Restored says that the snapshot is loaded: state and state machine are those of its index.
func (n *Node) Restored(index uint64, state *State, bytes int64) {
	if !n.restoring {
		panic(invariant("restored a snapshot that was not requested"))
	}
	n.beginBatch()
	n.restoring = false
	n.closeViews()
	snap, err := n.storage.Snapshot()
	if err != nil || snap.GetMetadata().GetIndex() != index {
		panic(invariant("restored snapshot %d, the log has %d (%v)", index, snap.GetMetadata().GetIndex(), err))
	}
	n.state, n.stampMs = state, 0
	n.digests = digests{}
	n.applied = position{index, snap.GetMetadata().GetTerm()}
	n.ahead.stored = n.applied
	n.confState = snap.GetMetadata().GetConfState()
	n.reviewHold()
	if n.durable != nil {
		n.exports.bytes, bytes = bytes, 0 // checkpoints cost the same, whatever the size of the state
	}
	if q := n.queue; q != nil {
		q.finished, q.reported, q.mark = n.applied, index, n.mark()
	}
	n.snap.index, n.snap.bytes, n.snap.at = index, bytes, n.commands
	n.reports.due = true
	n.skipTo(state.last(n.origin.id))
	n.TellMembers()
	n.finishAppends()
	n.releaseBarriers()
	n.endBatch()
}
