package node

import (
	"go.etcd.io/raft/v3"

	"gopherwood/internal/platform/member"
)

// Applier runs the state machine beside the node (Config.Applier). It is called like a Host.
type Applier interface {
	// Apply has j.Run called elsewhere; then the owner calls ApplyDone. There is one job at a time, and none between
	// Host.Restore and Restored.
	Apply(j *Job)
	// LeaderChanged says who leads, without waiting for the state machine, whose LeaderObserver is told by a job.
	LeaderChanged(l Leadership)
	// CancelViews makes the writing of snapshots and exports fail soon. A restore waits for them.
	CancelViews()
	// Export writes a Durable machine's state to a temporary file; then the owner calls Exported, and streams the file to
	// s.Receivers as for Host.SendSnapshot.
	Export(s *Snapshot)
}

// queue is the node's side of asynchronous apply. The node still decides what each committed entry means: it drops
// duplicates and updates State and the membership. What the state machine has to do is queued, in order. So there are
// two positions:
//
//	finished <= Node.applied <= committed
//
// One job runs while the next one is filled. Raft is told that entries are applied only when their job is done, and
// hands out no more than raftMaxApplyBytes meanwhile, which bounds the queue. What is applied ahead of the disk is
// bounded by backlogged.
type queue struct {
	applier Applier
	next    *Job // being filled
	running *Job // nil: none
	spare   *Job

	finished position // of the last entry that the state machine has applied
	commands uint64   // Node.commands there
	acked    uint64   // of this server's origin stream, there
	mark     []byte   // Durable: of finished

	// reported is the index up to which Raft knows that entries are applied. It is below finished after applyAhead.
	reported uint64
	// changeIndex must be reported before Raft accepts a membership change; until then it silently drops them.
	changeIndex  uint64
	barriers     int  // waiters of barriers in both jobs
	messageBytes int  // of next.messages
	snapshotDue  bool // the next job takes one
	restoreDue   bool // Node.restoring, but Host.Restore is not called yet

	lag    commitSample // renewed whenever the state machine has reached it
	recent commitSample // renewed once per election timeout

	idleTicks int  // since the running job last made progress
	stalled   bool // for Config.ApplyTimeoutTicks
}

// commitSample is the commit index at some tick.
type commitSample struct{ index, tick uint64 }

func (n *Node) newQueue() *queue {
	q := &queue{applier: n.cfg.Applier, next: &Job{callbacks: &n.callbacks}, spare: &Job{callbacks: &n.callbacks}}
	q.finished, q.reported, q.mark = n.applied, n.applied.index, n.mark()
	return q
}

func (q *queue) add(s step) { q.next.steps = append(q.next.steps, s) }

// addLeadership queues a change. Those that a busy state machine has not seen yet are merged, unless a term begins.
func (q *queue) addLeadership(l Leadership) {
	if s := q.next.last(stepLeadership); s != nil && !l.Mine && !s.value.(Leadership).Mine {
		s.value = l
		return
	}
	q.add(step{kind: stepLeadership, value: l})
}

// addMessage queues a datagram, or drops it.
func (q *queue) addMessage(from member.ID, data []byte) {
	if len(q.next.messages) < maxQueuedMessages && q.messageBytes < maxQueuedMessageBytes {
		q.next.messages = append(q.next.messages, datagram{from, data})
		q.messageBytes += len(data)
	}
}

// finished is the position of the last entry that the state machine has applied.
func (n *Node) finished() position {
	if n.queue != nil {
		return n.queue.finished
	}
	return n.applied
}

// Finished is the index of the last entry that the state machine has applied. Without an Applier it is that of Applied.
func (n *Node) Finished() uint64 { return n.finished().index }

// tell gives a waiter its outcome, after everything that was applied before.
func (n *Node) tell(w Waiter, err error) {
	if p, internal := w.(*passing); internal {
		if p.Done(nil, err); p.confirmed {
			n.passBarriers()
		}
		return
	}
	_, reads := w.(Reader)
	if n.queue == nil || reads && n.queue.finished == n.applied {
		w.Done(nil, err)
		return
	}
	n.queue.add(step{kind: stepDone, waiter: w, err: err})
	n.queue.next.barriers++
	n.queue.barriers++
}

// startJob hands the next job to an idle applier, or begins a restore that has waited for it.
func (n *Node) startJob() {
	q := n.queue
	if q.running != nil || n.restoring && !q.restoreDue {
		return
	}
	j := q.next
	if q.restoreDue && j.drained() && n.snap.taking == nil && n.exports.writing == nil {
		q.restoreDue = false
		n.host.Restore(n.snap.index)
		return
	}
	if q.snapshotDue && !n.restoring {
		n.snap.taking = n.newSnapshot()
		n.snap.taking.checkpoint = n.durable != nil
		j.snapshot = n.snap.taking
	}
	q.snapshotDue = false
	if j.export = n.nextExport(); j.empty() {
		return
	}
	j.end, j.commands, j.acked, j.mark = n.applied, n.commands, n.origin.acked, q.mark
	j.stored = n.ahead.stored.index
	q.running, q.next, q.spare = j, q.spare, nil
	q.messageBytes, q.idleTicks = 0, 0
	q.applier.Apply(j)
}

// ApplyDone says that Run has returned nil.
func (n *Node) ApplyDone(j *Job) {
	q := n.queue
	if j != q.running {
		panic(invariant("a job is done that was not started"))
	}
	q.running, q.finished, q.commands, q.acked, q.mark = nil, j.end, j.commands, j.acked, j.mark
	q.reported = j.stored
	q.barriers -= j.barriers
	for _, c := range j.chunks {
		n.host.Acked(c)
	}
	for i := range j.steps {
		if s := &j.steps[i]; s.kind == stepCheck {
			n.checked(s.value.(*check))
		}
	}
	for _, m := range j.responses {
		n.step(m)
	}
	if s := j.snapshot; s != nil && s.err != nil {
		n.SnapshotTaken(s, 0, s.err)
	} else if s != nil {
		n.snap.awaitsLog = true
		n.writeSnapshotIfStored()
	}
	if j.export != nil {
		q.applier.Export(j.export)
	}
	if q.restoreDue {
		q.applier.CancelViews()
	}
	j.reset()
	q.spare = j
	n.leaderMayHaveChanged()
	n.ApplyProgressed()
}

// ApplyProgressed says that the running job has applied a command since the last call. The owner calls it before Tick.
func (n *Node) ApplyProgressed() {
	q := n.queue
	if q.stalled {
		n.log.Info("the state machine is making progress again")
		n.reports.due = true
	}
	q.idleTicks, q.stalled = 0, false
	n.leadershipChanged()
}

// tickQueue notices a state machine that hangs. Heartbeats don't depend on it, so its member would lead forever.
func (n *Node) tickQueue() {
	q := n.queue
	now := commitSample{n.hard.GetCommit(), n.ticks}
	if q.finished.index >= q.lag.index {
		q.lag = now
	}
	if n.ticks-q.recent.tick >= uint64(n.cfg.ElectionTicks) {
		q.recent = now
	}
	if q.running == nil {
		return
	}
	if q.idleTicks++; q.idleTicks == n.cfg.ApplyTimeoutTicks {
		n.log.Warn("the state machine has made no progress within ApplyTimeout; this member does not act as the leader until it does", "applied", q.finished.index)
		q.stalled, n.reports.due = true, true
		n.leadershipChanged()
	}
	if n.lead == n.cfg.RaftID && n.ticks%uint64(n.cfg.HeartbeatTicks) == 0 {
		n.yieldToFaster()
	}
}

// yieldToFaster transfers leadership if the state machine hangs, or if a new leader has too long a backlog to begin
// its term. The successor must be past that work: equally slow members would pass leadership around for nothing.
func (n *Node) yieldToFaster() {
	q, s := n.queue, n.raw.BasicStatus()
	var past uint64
	switch {
	case s.LeadTransferee != raft.None:
		return
	case q.stalled:
		past = q.running.end.index
	case q.finished.term != n.term && n.ticks-n.leadTick > uint64(n.cfg.ApplyTimeoutTicks):
		past = max(q.recent.index, q.running.end.index)
	default:
		return
	}
	n.transferAmong(func(id member.ID) bool {
		return n.measured.responsive(n.now(), id) && n.reports.from[id].finished >= past
	})
}

// busy reports whether the state machine is starting up or being restored, or hangs.
func (n *Node) busy() bool {
	return n.restoring || n.startup.active || n.queue != nil && n.queue.stalled
}

// backlogged reports whether so much of the committed log waits for the state machine that no more entries are accepted.
// Otherwise a slow follower's log would fill its disk.
func (n *Node) backlogged() bool {
	return n.queue != nil && n.storage.BytesSince(n.queue.finished.index)-n.storage.BytesSince(n.hard.GetCommit()) > n.cfg.KeepBytes
}

// tellMessage passes a datagram to the state machine.
func (n *Node) tellMessage(from member.ID, data []byte) {
	switch {
	case n.handler == nil || n.startup.loading:
	case n.queue == nil:
		n.handler.Message(from, data)
	default:
		n.queue.addMessage(from, data)
	}
}

// stopQueue fails the waiters of both jobs, and makes the node synchronous. No job is running.
func (n *Node) stopQueue() {
	q := n.queue
	n.queue = nil
	n.beginBatch()
	if j := q.running; j != nil {
		j.fail()
		defer j.snapshot.Release()
		defer j.export.Release()
	}
	q.next.fail()
	n.endBatch()
}
