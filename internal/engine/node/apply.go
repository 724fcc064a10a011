package node

import (
	"encoding/binary"
	"fmt"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// applyMessage carries out a MsgStorageApply.
func (n *Node) applyMessage(m *pb.Message) {
	n.applyStored(m.GetEntries())
	if n.queue != nil {
		n.queue.next.responses = append(n.queue.next.responses, m.GetResponses()...)
		return
	}
	for _, r := range m.GetResponses() {
		n.step(r)
	}
}

// apply applies committed entries in order, inside one batch of the state machine.
func (n *Node) apply(entries []*pb.Entry) {
	n.beginBatch()
	for _, e := range entries {
		if e.GetIndex() != n.applied.index+1 {
			panic(invariant("apply: entry %d after %d", e.GetIndex(), n.applied.index))
		}
		if err := checkFormat(e); err != nil {
			n.fault, n.interrupted = err, true
			n.endBatch()
			return
		}
		n.applied = position{index: e.GetIndex(), term: e.GetTerm()}
		switch {
		case e.GetType() != pb.EntryNormal:
			n.applyConfChange(e)
		case len(e.GetData()) > 0:
			n.applyBatch(e)
			n.settle(e.GetTerm())
		}
		if n.interrupted {
			n.endBatch()
			return
		}
		if n.durable != nil {
			n.queue.add(step{kind: stepEntry, value: n.mark()})
		}
		if n.lead == n.cfg.RaftID && !n.intake.ready && e.GetTerm() == n.term {
			n.awaitForChanges()
			n.becomeReady()
		}
		n.noteSoleTerm()
	}
	n.releaseBarriers()
	n.endBatch()
}

// checkFormat refuses an entry of a later version. Servers of that version apply it, so skipping it would make this one diverge.
func checkFormat(e *pb.Entry) error {
	if data := e.GetData(); e.GetType() == pb.EntryNormal && len(data) > 0 && data[0] != batchFormat {
		return fmt.Errorf("cannot apply entry %d: %w", e.GetIndex(), &FormatError{Format: data[0]})
	}
	return nil
}

// applyBatch applies the commands of one entry. A malformed entry is the same on every replica: it is logged and skipped from the
// mistake on, so that the replicas stay equal; nothing that this program proposes is such an entry.
func (n *Node) applyBatch(e *pb.Entry) {
	r, err := readBatch(e.GetData())
	if err != nil {
		n.log.Error("cannot decode a committed entry; skipping it", "index", e.GetIndex(), "error", err)
		return
	}
	n.state.timeMs, n.stampMs = max(n.state.timeMs, r.timeMs), r.timeMs
	c := Command{Index: e.GetIndex(), Term: e.GetTerm(), TimeMs: n.state.timeMs, ClockMs: r.timeMs}
	var s segment
	for {
		more, err := r.next(&s)
		if err == nil && more {
			err = n.applySegment(&c, &s)
		}
		if err != nil {
			n.log.Error("cannot decode a committed entry completely; skipping the remainder", "index", e.GetIndex(), "error", err)
			return
		}
		if !more || n.interrupted {
			return
		}
	}
}

// applySegment applies those commands of a run that follow what was applied of their origin: a repeat is ignored, and so is what
// comes after a gap. This rule, and no other, makes every proposal apply exactly once.
func (n *Node) applySegment(c *Command, s *segment) error {
	if s.origin == checkOrigin {
		n.applyCheck(c.Index, s)
		return nil
	}
	want, live := n.state.next(s.origin)
	if !live || s.first > want || s.last() < want {
		return nil
	}
	c.Origin = s.origin
	for rest, number := s.data, s.first; number <= s.last(); number++ {
		size, k := binary.Uvarint(rest)
		if k <= 0 || size > uint64(len(rest)-k) {
			return errBatch
		}
		encoded := rest
		c.Data, rest = slices.Clip(rest[k:k+int(size)]), rest[k+int(size):]
		if number < want {
			continue
		}
		c.Number = number
		var result any
		switch {
		case n.queue != nil:
			n.queue.next.addCommand(*c, number, encoded, number-max(want, s.first))
		case n.cfg.Interrupted != nil && n.cfg.Interrupted():
			n.interrupted = true
			return nil
		default:
			result = n.sm.Apply(*c)
		}
		n.commands++
		if number >= want {
			n.state.advance(s.origin, number)
		}
		if s.origin == n.origin.id && number > n.origin.acked {
			n.complete(number, result)
		}
	}
	return nil
}

// awaitForChanges puts off membership changes until the state machine has reached the entry that is being applied.
func (n *Node) awaitForChanges() {
	if n.queue != nil {
		n.queue.changeIndex = n.applied.index
	}
}

func (n *Node) applyConfChange(e *pb.Entry) {
	n.changePending = false
	n.awaitForChanges()
	var cc pb.ConfChangeV2 // no release has proposed the older kind
	if err := proto.Unmarshal(e.GetData(), &cc); err != nil {
		panic(invariant("conf change at %d: %v", e.GetIndex(), err))
	}
	was := n.confState
	n.confState = n.raw.ApplyConfChange(&cc)
	votersChanged := len(was.GetVotersOutgoing()) > 0 || !slices.Equal(was.GetVoters(), n.confState.GetVoters())
	if votersChanged && n.lead == n.cfg.RaftID {
		n.unconfirmed = e.GetIndex()
	}
	n.leading.votersTick = n.ticks
	n.reviewHold()
	n.rememberCommitted()
	n.membersChanged(&cc)
}

func (n *Node) beginBatch() {
	if n.batcher != nil && n.batchDepth == 0 && n.queue == nil {
		n.batcher.BeginBatch()
	}
	n.batchDepth++
}

func (n *Node) endBatch() {
	n.batchDepth--
	if n.batcher != nil && n.batchDepth == 0 && n.queue == nil {
		n.batcher.EndBatch()
	}
}
