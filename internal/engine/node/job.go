package node

import (
	"encoding/binary"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/member"
)

// Job is the work that the node has queued for the state machine: a batch, as a rule, and the calls that belong outside a batch.
// The node fills it, the Applier owns it from Applier.Apply until ApplyDone, and then the node uses it again.
type Job struct {
	callbacks *callbacks

	steps    []step // the batch, in order
	tickMs   int64  // the argument of Tick; 0: no tick is due
	messages []datagram
	snapshot *Snapshot // to get a view, or to be flushed; nil: none
	export   *Snapshot // to get a view; nil: none
	mark     []byte    // Durable: the mark of the last entry that Run has completed
	partial  []step    // Durable: the commands that Run has applied after that entry

	// For ApplyDone.
	end       position // of the last entry
	commands  uint64   // Node.commands there
	stored    uint64   // the index that responses report to Raft as applied
	acked     uint64   // of this server's origin stream
	chunks    []*Chunk
	responses []*pb.Message
	barriers  int // waiters of barriers among steps
}

type stepKind byte

const (
	stepCommands   stepKind = iota // count commands from number on; command.Data has them as a Chunk does
	stepResult                     // tell waiter the result of the last command
	stepDone                       // tell waiter err
	stepEntry                      // an entry ends; value is its mark
	stepCheck                      // compute the digest; value is a *check
	stepLeadership                 // value is a Leadership
	stepMembers                    // value is a membership
)

type step struct {
	kind          stepKind
	command       Command
	number, count uint64
	waiter        Waiter // nil once it is told
	value         any
	err           error
}

type membership struct {
	members []peer.Member
	joint   bool
}

type datagram struct {
	from member.ID
	data []byte
}

func (j *Job) empty() bool {
	return j.drained() && j.tickMs == 0 && len(j.messages) == 0 && j.snapshot == nil && j.export == nil
}

// drained reports whether nothing in the job depends on the present state.
func (j *Job) drained() bool { return len(j.steps) == 0 && len(j.responses) == 0 && len(j.chunks) == 0 }

// last returns the last step if it is of that kind.
func (j *Job) last(kind stepKind) *step {
	if n := len(j.steps); n > 0 && j.steps[n-1].kind == kind {
		return &j.steps[n-1]
	}
	return nil
}

// addCommand queues a command. encoded begins with its length and reaches to the end of its segment, of which the given
// number of commands were queued before.
func (j *Job) addCommand(c Command, number uint64, encoded []byte, before uint64) {
	if s := j.last(stepCommands); s != nil && before > 0 {
		s.count++
		return
	}
	c.Data = encoded
	j.steps = append(j.steps, step{kind: stepCommands, command: c, number: number, count: 1})
}

// reset empties the job, and keeps its steps' memory unless that is much.
func (j *Job) reset() {
	steps := j.steps
	if cap(steps) > keptJobSteps {
		steps = nil
	}
	clear(steps)
	*j = Job{callbacks: j.callbacks, steps: steps[:0]}
}

// Run calls the state machine. It asks proceed before each command; after false it ends the batch there, with a mark
// that says how far it got, and returns ErrClosed. Any other error is that of Durable.Commit or Durable.Flush. After an
// error the owner does not call ApplyDone, but stops the node.
func (j *Job) Run(proceed func() bool) error {
	cb := j.callbacks
	for steps := j.steps; len(steps) > 0; {
		ran, err := j.runBatch(steps, proceed)
		if err != nil {
			return err
		}
		if steps = steps[ran:]; len(steps) > 0 && steps[0].kind != stepCheck {
			return ErrClosed
		}
	}
	if !proceed() {
		return ErrClosed
	}
	for _, m := range j.messages {
		cb.handler.Message(m.from, m.data)
	}
	if j.tickMs != 0 {
		cb.ticker.Tick(j.tickMs)
	}
	switch s := j.snapshot; {
	case s == nil:
	case cb.durable == nil:
		s.view, s.err = cb.sm.View()
	case !cb.background:
		if err := cb.durable.Flush(); err != nil {
			return err
		}
	}
	if s := j.export; s != nil {
		s.view, s.err = cb.sm.View()
	}
	return nil
}

// runBatch runs the first of the steps as one batch. A Durable machine's waiters are told after Commit, whose error may be
// that of an Apply.
func (j *Job) runBatch(steps []step, proceed func() bool) (ran int, err error) {
	cb := j.callbacks
	if cb.batcher != nil {
		cb.batcher.BeginBatch()
	}
	ran, advanced := j.runSteps(steps, proceed)
	if cb.durable != nil && advanced {
		err = cb.durable.Commit(advanceMark(j.mark, j.partial))
	}
	if cb.durable != nil && err == nil {
		for i := range steps[:ran] {
			steps[i].tell()
		}
	}
	if cb.batcher != nil {
		cb.batcher.EndBatch()
	}
	return ran, err
}

// runSteps returns how many steps it has completed, and whether the state or its position has changed. It ends
// early when it is refused a command, and before a Durable machine's digest would have to cover uncommitted changes.
func (j *Job) runSteps(steps []step, proceed func() bool) (ran int, advanced bool) {
	cb := j.callbacks
	var result any
	for i := range steps {
		switch s := &steps[i]; s.kind {
		case stepCommands:
			done := *s
			if result, done.count = s.applyTo(cb.sm, proceed); done.count > 0 && cb.durable != nil {
				j.partial, advanced = append(j.partial, done), true
			}
			if done.count < s.count {
				return i, advanced
			}
		case stepResult, stepDone:
			if s.kind == stepResult {
				s.value = result
			}
			if cb.durable == nil {
				s.tell()
			}
		case stepEntry:
			j.mark, j.partial, advanced = s.value.([]byte), j.partial[:0], true
		case stepCheck:
			if advanced {
				return i, true
			}
			s.value.(*check).mine.sum = cb.digester.Digest()
		case stepLeadership:
			cb.observer.LeaderChanged(s.value.(Leadership))
		case stepMembers:
			m := s.value.(membership)
			cb.watcher.MembersChanged(m.members, m.joint)
		}
	}
	return len(steps), advanced
}

// applyTo applies the step's commands, whose lengths the node has checked. It returns the last result.
func (s *step) applyTo(sm StateMachine, proceed func() bool) (result any, applied uint64) {
	c, rest := s.command, s.command.Data
	for ; applied < s.count && proceed(); applied++ {
		size, k := binary.Uvarint(rest)
		c.Data, rest = slices.Clip(rest[k:k+int(size)]), rest[k+int(size):]
		c.Number = s.number + applied
		result = sm.Apply(c)
	}
	return result, applied
}

func (s *step) tell() {
	if w := s.waiter; w != nil {
		s.waiter = nil
		w.Done(s.value, s.err)
	}
}

// fail tells the remaining waiters that the node has stopped.
func (j *Job) fail() {
	for i := range j.steps {
		s := &j.steps[i]
		if s.waiter != nil {
			s.value, s.err = nil, ErrClosed
			s.tell()
		}
	}
}
