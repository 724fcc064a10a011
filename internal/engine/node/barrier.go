package node

import (
	"encoding/binary"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/member"
)

// barriers turn raft's ReadIndex into "all that was committed when you asked is applied here". Those that arrive while
// a request is in flight share the next one, which goes when that is answered or has turned out to be slow. Each request
// has a new number, a repeat too. An answer, however late, confirms the barriers that preceded its own request, and no
// others.
type barriers struct {
	number    uint64 // of the last request
	sentTick  uint64 // of that
	sentMs    int64  // likewise, on the monotonic clock
	repeats   uint   // in a row without an answer; each doubles the wait
	repeat    bool   // the requests in flight may be lost
	waiting   []Waiter
	inflight  []barrierGroup // ascending by the number of their first request
	confirmed []barrierGroup // in the order of their answers; at is the index that they wait for
	held      int            // waiters in all three
}

type barrierGroup struct {
	at      uint64
	sentMs  int64  // of its first request
	ticket  uint64 // freshness.ticket at that time
	waiters []Waiter
}

// Confirmer may be implemented by a barrier's Waiter that wants to know when a majority has confirmed the leader, which on a
// saturated link is long before the log is applied up to there. Confirmed is called at most once, before Done, by the node's owner.
type Confirmer interface{ Confirmed() }

// Reader is a barrier's Waiter that needs no batch and no order. With an Applier, the node's owner tells it itself if the state
// machine has nothing left to apply, which saves two goroutine switches.
type Reader func(error)

// Done implements Waiter.
func (r Reader) Done(_ any, err error) { r(err) }

// Barrier calls w once everything that was committed anywhere when Barrier was called is applied here. It waits for as
// long as there is no leader.
func (n *Node) Barrier(w Waiter) error {
	if held := n.barriers.held; held >= maxBarrierWaiters || n.queue != nil && held+n.queue.barriers >= maxBarrierWaiters {
		return ErrBusy
	}
	b := &n.barriers
	b.held++
	leased, mayUseLease := w.(Leased)
	if mayUseLease {
		w = leased.Waiter
	}
	left := n.lease.untilMs - n.clock.monoMs
	if !mayUseLease || left <= 0 || !n.intake.ready || n.held {
		b.waiting = append(b.waiting, w)
		return nil
	}
	b.confirmed = append(b.confirmed, barrierGroup{at: n.hard.GetCommit(), waiters: []Waiter{w}})
	n.beginBatch()
	n.releaseBarriers()
	n.endBatch()
	if left <= ReadLeaseMs/2 && len(b.inflight) == 0 {
		n.freshness.wanted = true // the answer extends the lease before a read has to wait for it
	}
	return nil
}

// passing is a barrier that keeps its place in this server's origin stream.
//
// A command behind it may be applied before raft has answered. Then the barrier is over, too: the command was proposed
// after it was asked for, so everything that was committed before that is applied.
type passing struct {
	after     uint64 // number of the last command in front of it
	w         Waiter
	confirmed bool // by raft
}

// Done implements Waiter. When the node stops, failPassing tells p.w; otherwise tell goes on with passBarriers.
func (p *passing) Done(_ any, err error) { p.confirmed = err == nil }

// BarrierAfter is Barrier for a waiter that is told behind those of this server's commands up to number after, and
// before those of the next. after counts withdrawn commands too, and is not below any that was submitted.
func (n *Node) BarrierAfter(after uint64, w Waiter) error {
	p := &passing{after: after - n.origin.withdrawn, w: w}
	if err := n.Barrier(p); err != nil {
		return err
	}
	n.origin.passing = append(n.origin.passing, p)
	return nil
}

// passBarriers tells those who wait behind commands that are applied, as far as raft has answered.
func (n *Node) passBarriers() {
	o := &n.origin
	for len(o.passing) > 0 && o.passing[0].after <= o.acked && o.passing[0].confirmed {
		n.popPassing()
	}
}

// passBefore tells those who wait in front of command number seq, which is applied.
func (n *Node) passBefore(seq uint64) {
	o := &n.origin
	for len(o.passing) > 0 && o.passing[0].after < seq {
		n.popPassing()
	}
}

// failPassing tells those who wait in front of command number seq that the node has stopped.
func (n *Node) failPassing(seq uint64) {
	for o := &n.origin; len(o.passing) > 0 && o.passing[0].after < seq; o.passing = o.passing[1:] {
		o.passing[0].w.Done(nil, ErrClosed)
	}
}

func (n *Node) popPassing() {
	o := &n.origin
	p := o.passing[0]
	o.passing[0] = nil
	o.passing = o.passing[1:]
	n.tell(p.w, nil)
}

// askBarrier sends the next ReadIndex if one is due. A leader waits until it has applied an entry of its own term: raft
// makes sure of that by itself, except for a leader that is the only voter, whose commit index may lag behind its own
// log after a restart.
func (n *Node) askBarrier() {
	b := &n.barriers
	next := (len(b.waiting) > 0 || n.freshness.wanted) && (len(b.inflight) == 0 || len(b.inflight) < maxBarrierRequests && n.clock.monoMs-b.sentMs >= maxBatchWaitMs)
	if !next && !b.repeat || n.lead == 0 || n.held || n.lead == n.cfg.RaftID && !n.intake.ready {
		return
	}
	b.number++
	if next {
		b.inflight = append(b.inflight, barrierGroup{b.number, n.clock.monoMs, n.freshness.ticket, b.waiting})
		b.waiting, n.freshness.wanted = nil, false
	}
	b.sentTick, b.sentMs, b.repeat = n.ticks, n.clock.monoMs, false
	n.raw.ReadIndex(n.barrierContext())
}

// answerAsPair returns the answer to a follower's own ReadIndex if it and this leader are a majority, or else nil. No
// round of heartbeats is needed then. The follower's Raft takes the answer only in this term, so neither of the two had
// voted in a later one when the read began, and no later leader can have committed anything by then.
func answerAsPair(m *peer.Message, s raft.BasicStatus, now instant) *pb.Message {
	pair := func(id member.ID) bool { return id == now.self || id == m.From }
	forwarded := m.Raft.GetFrom() != uint64(m.From)
	if s.RaftState != raft.StateLeader || s.GetTerm() != now.term || forwarded || !now.majority(pair) {
		return nil
	}
	return &pb.Message{
		Type: pb.MsgReadIndexResp.Enum(), From: m.Raft.To, To: m.Raft.From, Term: new(s.GetTerm()),
		Index: new(s.GetCommit()), Entries: m.Raft.Entries,
	}
}

// barrierContext is unique among all members and starts.
func (n *Node) barrierContext() []byte {
	c := binary.LittleEndian.AppendUint64(make([]byte, 0, 16), uint64(n.origin.id))
	return binary.LittleEndian.AppendUint64(c, n.barriers.number)
}

// retryBarrier repeats the request at once, after a change of the leader or of its connection.
func (n *Node) retryBarrier() {
	b := &n.barriers
	b.repeat, b.repeats = len(b.inflight) > 0, 0
}

func (n *Node) tickBarrier() {
	if b := &n.barriers; len(b.inflight) > 0 && !b.repeat && n.ticks-b.sentTick >= retransmitTicks<<b.repeats {
		b.repeat, b.repeats = true, min(b.repeats+1, maxPatience)
	}
}

func (n *Node) confirmBarriers(states []raft.ReadState) {
	b := &n.barriers
	for _, rs := range states {
		if len(rs.RequestCtx) != 16 || member.ID(binary.LittleEndian.Uint64(rs.RequestCtx)) != n.origin.id {
			continue // of an earlier start
		}
		number := binary.LittleEndian.Uint64(rs.RequestCtx[8:])
		count := 0
		for ; count < len(b.inflight) && b.inflight[count].at <= number; count++ {
			g := b.inflight[count]
			if n.intake.ready {
				n.lease.extend(g.sentMs)
			}
			n.freshness.confirmed(readPoint{rs.Index, g.sentMs, g.ticket})
			if len(g.waiters) > 0 {
				b.confirmed = append(b.confirmed, barrierGroup{at: rs.Index, waiters: g.waiters})
			}
			for _, w := range g.waiters {
				if c, ok := w.(Confirmer); ok {
					c.Confirmed()
				}
			}
		}
		b.inflight, b.repeats = slices.Delete(b.inflight, 0, count), 0
	}
	if len(b.confirmed) > 0 && !n.restoring { // Restored releases them: until then BeginBatch would wait for the state machine
		n.beginBatch()
		n.releaseBarriers()
		n.endBatch()
	}
}

// releaseBarriers calls the waiters whose index is applied. The caller is inside a batch.
func (n *Node) releaseBarriers() {
	b := &n.barriers
	for len(b.confirmed) > 0 && b.confirmed[0].at <= n.applied.index {
		waiters := b.confirmed[0].waiters
		b.confirmed = b.confirmed[1:]
		b.held -= len(waiters)
		for _, w := range waiters {
			n.tell(w, nil)
		}
	}
}
