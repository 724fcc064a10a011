package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"gopherwood/internal/engine/node"
	"gopherwood/internal/platform/member"
)

// Term is a term in which this member leads. It is also the public replica.Term.
type Term struct {
	Number uint64
	ctx    context.Context
	cancel context.CancelCauseFunc
}

// Context ends when this member knows that it does not lead in this term any more, when the replica stops, or when its
// state machine hangs: for Config.ApplyTimeout with AsyncApply, and otherwise for Config.ElectionTimeout, after which
// another voter may lead.
func (t *Term) Context() context.Context { return t.ctx }

// errTermOver is why a Term's context ends.
var errTermOver = errors.New("replica: this member is no longer the leader")

// errTermUnconfirmed is another.
var errTermUnconfirmed = fmt.Errorf("%w, or may not be: it has sent no heartbeats for an election timeout; if Apply can block, set Config.AsyncApply", errTermOver)

// terms hands out the terms in which this member leads.
type terms struct {
	ctx context.Context // the replica's
	ch  chan *Term      // of one: the newest that nobody has taken

	mu  sync.Mutex
	now *Term // nil while this member does not lead

	// A loop that hangs sends no heartbeats, and would not learn that it has been replaced.
	watchdog  *time.Timer
	expired   bool // it has ended a term; the next one needs a quorum's confirmation
	verifying bool // that was asked for; the loop's
}

// Terms is a channel of the terms in which this member leads.
func (r *Replica) Terms() <-chan *Term { return r.terms.ch }

// leaderChanged lets those know who don't wait for the state machine. Loop goroutine.
func (r *Replica) leaderChanged(l node.Leadership) {
	r.publish()
	r.terms.leaderChanged(l)
	if r.node != nil {
		r.meters.Elections.Store(r.node.Elections())
		r.watchTerm()
	}
}

// watchTerm says that the loop is alive. After the watchdog has ended a term, it finds out whether this member still leads.
// Loop goroutine.
func (r *Replica) watchTerm() {
	t := &r.terms
	if !t.keepAlive(r.cfg.ElectionTimeout, r.node.SoleVoter()) {
		return
	}
	t.verifying = r.node.Barrier(confirmation(func() {
		t.mu.Lock()
		t.expired, t.verifying = false, false
		t.mu.Unlock()
		t.leaderChanged(r.node.Leadership())
	})) == nil
}

// confirmation is a barrier that only wants to know when a quorum has confirmed the leader.
type confirmation func()

// Confirmed implements node.Confirmer.
func (f confirmation) Confirmed() { f() }

// Done implements Waiter.
func (confirmation) Done(any, error) {}

// keepAlive puts the watchdog off, and reports whether leadership has to be verified. A sole voter can't be replaced.
func (t *terms) keepAlive(timeout time.Duration, sole bool) (verify bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.now == nil || sole {
		t.watchdog.Stop()
	} else {
		t.watchdog.Reset(timeout)
	}
	return t.expired && !t.verifying
}

func (t *terms) isExpired() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.expired
}

func (t *terms) expire() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.now != nil {
		t.expired = true
		t.endLocked(errTermUnconfirmed)
	}
}

// leaderChanged is called on the loop goroutine.
func (t *terms) leaderChanged(l node.Leadership) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.now != nil && (!l.Mine || l.Term != t.now.Number) {
		t.endLocked(errTermOver)
	}
	if !l.Mine || t.now != nil || t.expired || t.ctx.Err() != nil {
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
	t.watchdog.Stop()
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
	if id := r.node.Leadership().Leader; id != 0 && id != r.dir.ID.RaftID {
		e.Leader = Member{RaftID: id, ServerID: id.Server()}
		for _, m := range r.node.State().Members() {
			if m.RaftID == id {
				e.Leader = m
			}
		}
		e.Leader.PeerAddr = cmp.Or(e.Leader.PeerAddr, r.cfg.Peers[e.Leader.ServerID])
	}
	return e
}
