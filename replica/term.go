package replica

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"gopherwood/internal/engine/node"
	"gopherwood/internal/member"
)

// Term is a term in which this member leads.
type Term struct {
	// Number is raft's. A command that only this term's leader may give carries it, and Apply compares it with
	// Command.Term.
	Number uint64
	ctx    context.Context
	cancel context.CancelCauseFunc
}

// Context ends when this member knows that it does not lead in this term any more, when its state machine has hung
// for Config.ApplyTimeout (with AsyncApply), or when the replica stops. A process that was paused learns it late: whatever must not happen after the term has to be a command that carries Number.
func (t *Term) Context() context.Context { return t.ctx }

// errTermOver is why a Term's context ends.
var errTermOver = errors.New("replica: this member is no longer the leader")

// terms hands out the terms in which this member leads.
type terms struct {
	ctx context.Context // the replica's
	ch  chan *Term      // of one: the newest that nobody has taken

	mu  sync.Mutex
	now *Term // nil while this member does not lead
}

// Terms is a channel of the terms in which this member leads. A term comes once this member was elected and has applied
// an entry of its own term, so that its state holds everything that was acknowledged before. There is one channel, for
// one receiver:
//
//	for term := range r.Terms() {
//		lead(term.Context(), term.Number) // returns when the context ends
//	}
//
// A term that is over before it is received is skipped. If a state machine that hung goes on before another member could
// take over, a Term with the same Number follows. The channel is closed when the replica stops.
func (r *Replica) Terms() <-chan *Term { return r.terms.ch }

// leaderChanged lets those know who don't wait for the state machine. Loop goroutine.
func (r *Replica) leaderChanged(l node.Leadership) {
	r.publish()
	r.terms.leaderChanged(l)
}

// leaderChanged is called on the loop goroutine.
func (t *terms) leaderChanged(l node.Leadership) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.now != nil && (!l.Mine || l.Term != t.now.Number) {
		t.endLocked(errTermOver)
	}
	if !l.Mine || t.now != nil || t.ctx.Err() != nil {
		return
	}
	t.now = &Term{Number: l.Term}
	t.now.ctx, t.now.cancel = context.WithCancelCause(t.ctx)
	t.ch <- t.now // there is room: endLocked has taken out the one before
}

// endLocked ends the present term, and takes it back if nobody has received it.
func (t *terms) endLocked(why error) {
	if t.now == nil {
		return
	}
	t.now.cancel(why)
	t.now = nil
	select {
	case <-t.ch:
	default:
	}
}

// close ends the last term, once ctx has ended.
func (t *terms) close(why error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.endLocked(why)
	close(t.ch)
}

// ErrNotLeader says that another member leads, or is about to: ask that one. A *NotLeaderError is one, and says which.
var ErrNotLeader = node.ErrNotLeader

// NotLeaderError is ErrNotLeader with a hint.
type NotLeaderError struct {
	// Leader is who led when this was said; its ServerID is 0 if nobody did.
	Leader Member
}

// Error says whom to ask.
func (e *NotLeaderError) Error() string {
	if e.Leader.ServerID == 0 {
		return "replica: this member is not the leader, and no leader is known; wait for an election and try again"
	}
	return fmt.Sprintf("replica: this member is not the leader; the leader is server %d (%s)", member.Number(e.Leader.ServerID), e.Leader.PeerAddr)
}

// Is makes it an ErrNotLeader.
func (e *NotLeaderError) Is(target error) bool { return target == ErrNotLeader }

// notLeader is a NotLeaderError. Loop goroutine.
func (r *Replica) notLeader() error {
	e := &NotLeaderError{}
	if r.node == nil {
		return e
	}
	if id := r.node.Leadership().Leader; id != 0 && id != r.dir.id.RaftID {
		e.Leader = Member{RaftID: uint64(id), ServerID: id.Server()}
		for _, m := range r.node.State().Members() {
			if m.RaftID == id {
				e.Leader = memberOf(m)
			}
		}
		if e.Leader.PeerAddr == "" {
			e.Leader.PeerAddr = r.cfg.Peers[e.Leader.ServerID]
		}
	}
	return e
}

// explained is an error of the node as this package says it. Loop goroutine.
func (r *Replica) explained(err error) error {
	var absent *node.NotSyncedError
	switch {
	case err == ErrNotLeader:
		return r.notLeader()
	case errors.As(err, &absent):
		return &NotSyncedError{Servers: absent.Servers}
	}
	return err
}
