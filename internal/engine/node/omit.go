package node

import (
	"encoding/binary"
	"log/slog"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/platform/member"
)

// Omitter rewrites a log without some of its commands, for a new ensemble.
//
// A hole in an origin's numbers would void all its later commands, and a resent copy would fill it. So the entries are
// rebuilt from what Apply would get, and the later commands move up.
type Omitter struct {
	node  Node
	omits func(Command) bool
	moved map[member.ID]uint64 // by how much
	batch []byte
	run   segment // the end of batch, until its count is known
}

// NewOmitter continues from the state of a snapshot, which is nil if there is none. omits sees each command that would
// be applied.
func NewOmitter(state *State, omits func(Command) bool) *Omitter {
	o := &Omitter{omits: omits, moved: make(map[member.ID]uint64)}
	o.node.sm, o.node.state, o.node.log = omitterMachine{o: o}, &State{}, slog.New(slog.DiscardHandler)
	if state != nil {
		o.node.state = state.clone()
	}
	return o
}

// Rewrite takes the log's entries in order, in the form that Portable returns.
func (o *Omitter) Rewrite(e *pb.Entry) *pb.Entry {
	r, err := readBatch(e.GetData())
	if err != nil {
		return e
	}
	o.batch = appendBatchHeader(nil, r.timeMs)
	o.node.applyBatch(e)
	o.endRun()
	return &pb.Entry{Index: e.Index, Term: e.Term, Data: o.batch}
}

func (o *Omitter) endRun() {
	if o.run.count > 0 {
		o.batch = appendSegment(o.batch, &o.run)
	}
	o.run = segment{data: o.run.data[:0]}
}

// omitterMachine is the state machine of an Omitter. Only its Apply is called.
type omitterMachine struct {
	StateMachine
	o *Omitter
}

func (r omitterMachine) Apply(c Command) any {
	o := r.o
	if o.omits(c) {
		o.moved[c.Origin]++
		return nil
	}
	if o.run.origin != c.Origin {
		o.endRun()
		o.run.origin, o.run.first = c.Origin, c.Number-o.moved[c.Origin]
	}
	o.run.count++
	o.run.data = append(binary.AppendUvarint(o.run.data, uint64(len(c.Data))), c.Data...)
	return nil
}
