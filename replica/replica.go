package replica

import (
	"context"
	"time"

	engine "gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/member"
)

// Replica is one member at work. Its methods may be called from any goroutine unless they say otherwise.
type Replica engine.Replica

func (r *Replica) runtime() *engine.Replica { return (*engine.Replica)(r) }

// Start opens the data directory and starts the member. It returns before there is a leader, and before the ensemble is
// formed; commands wait meanwhile. Unless it is Durable, sm must be empty: what the directory holds is restored into it.
func Start(cfg Config, sm StateMachine) (*Replica, error) {
	r, err := engine.Start(cfg.internal(), adapt(sm, len(cfg.Peers) > 1 || cfg.Joinable))
	return (*Replica)(r), err
}

// Do proposes a command and waits for its result, and for the end of its batch (Batcher). Its errors:
//
//   - ErrBusy: ctx ended before the command was sent, as when there is no leader or no room (the error is ctx.Err(), too). It is
//     withdrawn, and never applied.
//   - ErrOutcomeUnknown: ctx ended after it was sent (the error is ctx.Err(), too), or the result was lost in a
//     snapshot. The command may be applied, or be applied later.
//   - ErrClosed: the replica has stopped. As above, if the command was under way.
//   - Both ErrBusy and ErrClosed: Shutdown has begun, and the command was not proposed. Use another server.
//   - ErrTooLarge: nothing was done.
//
// A change of leader is no reason to try again: the replica does that itself.
func (r *Replica) Do(ctx context.Context, data []byte) (any, error) {
	return r.runtime().Do(ctx, data)
}

// Propose appends a command to this server's origin stream. It is applied exactly once, in the order of the Propose
// calls, and then w (nil if nobody waits) is told; any member takes commands, whoever leads. The bytes are copied.
// Propose blocks while too much is under way, as it is without a leader sooner or later, and callers get room in the
// order of their calls. It fails only when the replica is closed or shutting down (ErrClosed) or the command too large
// (ErrTooLarge). It must not be called from the state machine or from a Waiter (TryPropose may).
func (r *Replica) Propose(data []byte, w Waiter) error { return r.runtime().Propose(data, w) }

// TryPropose is Propose that returns ErrBusy if there is no room. Its commands may overtake each caller that waits,
// until 256 KiB have done so. Thus neither kind starves the other.
func (r *Replica) TryPropose(data []byte, w Waiter) error { return r.runtime().TryPropose(data, w) }

// Sync waits until everything that was committed anywhere before the call is applied here. A read of the state machine
// after it is linearizable. It changes nothing, so it may be called again after any error. Unlike Barrier, it neither
// waits for uncommitted commands nor begins a batch (Batcher).
func (r *Replica) Sync(ctx context.Context) error { return r.runtime().Sync(ctx) }

// SyncProposals is Sync that also waits for the commands that were proposed here before it, as Barrier does.
func (r *Replica) SyncProposals(ctx context.Context) error { return r.runtime().SyncProposals(ctx) }

// Barrier tells w when everything is applied here that was committed anywhere before the call, and what was proposed
// here before it; a read of the state machine after that is linearizable, and shows the caller's own commands. It waits
// for as long as there is no leader. w gets ErrBusy, out of order, if too many barriers wait. w is told inside a
// batch, so a Batcher's readers can hold up this member as they do with a command; Sync needs no batch.
func (r *Replica) Barrier(w Waiter) { r.runtime().Barrier(w) }

// Staleness is how far behind this member's state may be: a read that begins after the call sees every command that was
// acknowledged anywhere longer ago than that. It is the largest Duration until the member has first caught up after Start, and
// it keeps growing without a quorum, on a deposed leader too, and while Apply hangs.
//
//	if r.Staleness() > limit {
//		err = r.Sync(ctx) // or refuse the read
//	}
//
// It never blocks, and needs no synchronized clocks. On a healthy member it stays below 100 ms plus two round trips while it is
// called at least once a minute; the first call after a longer pause may return up to 500 ms more.
func (r *Replica) Staleness() time.Duration { return r.runtime().Staleness() }

// TimeAhead is how far Command.TimeMs is ahead of the ensemble's clock, after a clock was wrong. TimeMs stands still
// for that long. It is 0 up to 5 s. TimeAhead never waits.
func (r *Replica) TimeAhead() time.Duration { return r.runtime().TimeAhead() }

// ToLeader sends a datagram to the leader's MessageHandler, best effort; data becomes the replica's.
func (r *Replica) ToLeader(data []byte) { r.runtime().ToLeader(data) }

// ToMember sends a datagram to the MessageHandler of a member, by its raft id, best effort; data becomes the replica's.
func (r *Replica) ToMember(to uint64, data []byte) { r.runtime().ToMember(member.ID(to), data) }

// ServerID is Config.ServerID.
func (r *Replica) ServerID() uint16 { return r.runtime().ServerID() }

// Name is Config.Name.
func (r *Replica) Name() string { return r.runtime().Name() }

// Machine is the Go type of the state machine, for people.
func (r *Replica) Machine() string { return r.runtime().Machine() }

// Done is closed when the replica has stopped, by Close or because it can't go on; Err says which.
func (r *Replica) Done() <-chan struct{} { return r.runtime().Done() }

// Err is why the replica stopped: nil while it runs, ErrClosed after Close.
func (r *Replica) Err() error { return r.runtime().Err() }

// Close stops the replica at once and returns when all is quiet. Commands under way end with ErrClosed. It waits
// for a call of the state machine that has begun, whose reader or writer fails, and begins no further Apply. Afterwards all
// views are closed, and so a database may be. It is idempotent.
func (r *Replica) Close() error { return r.runtime().Close() }

// Shutdown stops the replica in order. It refuses new commands, with an error that is both ErrBusy and ErrClosed. It
// hands leadership over, if this member leads and another can, and waits for the results of the commands that it has
// accepted. Then it closes.
//
// When ctx ends, the remaining commands get ErrClosed. If ctx has no deadline, Shutdown also stops waiting after
// Config.SyncLimit without a quorum. Like Close, it waits for a call of the state machine that has begun, even after
// ctx has ended.
func (r *Replica) Shutdown(ctx context.Context) error { return r.runtime().Shutdown(ctx) }
