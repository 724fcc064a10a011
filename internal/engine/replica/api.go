package replica

import (
	"cmp"
	"container/list"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/buffer"
	"gopherwood/internal/platform/concurrent"
)

// ErrTooLarge says that a command is over MaxCommandBytes.
var ErrTooLarge = fmt.Errorf("replica: a command is larger than %d bytes", MaxCommandBytes)

// The verb %.0w wraps an error without its text.
var (
	// errNotProposed is ErrBusy for a command whose context had ended before.
	errNotProposed = fmt.Errorf("replica: the command was not proposed%.0w", ErrBusy)
	// errWithdrawn is ErrBusy for a command that was taken back.
	errWithdrawn = fmt.Errorf(
		"replica: the command was withdrawn before it could be sent to a leader, and will not be applied%.0w", ErrBusy)
	// errShuttingDown refuses a command from Shutdown on.
	errShuttingDown = fmt.Errorf(
		"replica: this server is shutting down, and the command was not proposed; use another one%.0w%.0w",
		ErrBusy, ErrClosed)
)

// proposals is where Propose puts commands until the loop takes them: the chunk being filled and those that are full.
type proposals struct {
	mu      sync.Mutex
	open    *node.Chunk
	full    []*node.Chunk
	free    []*node.Chunk
	window  int    // bytes proposed and not yet applied
	count   uint64 // of commands, ever
	passes  []pass // barriers that the loop has not taken yet
	closed  bool
	refusal error // of new commands; not nil if closed

	waiting   list.List // of those who wait for room, oldest first: a chan struct{} that wakes each
	overtaken int       // bytes that TryPropose has put ahead of the first of them
}

// Propose appends a command to this server's origin stream.
func (r *Replica) Propose(data []byte, w Waiter) error {
	return r.enqueue(context.Background(), data, w)
}

// TryPropose is Propose that returns ErrBusy if there is no room.
func (r *Replica) TryPropose(data []byte, w Waiter) error {
	return r.enqueue(noWait, data, w)
}

// noWait is the context of those who do not wait for room at all.
var noWait context.Context = impatient{}

type impatient struct{ context.Context }

// enqueue waits for room until ctx ends.
func (r *Replica) enqueue(ctx context.Context, data []byte, w Waiter) error {
	if len(data) > MaxCommandBytes {
		return ErrTooLarge
	}
	p := &r.proposals
	p.mu.Lock()
	if err := p.admitLocked(ctx, len(data)); err != nil {
		p.mu.Unlock()
		return err
	}
	if p.open == nil {
		p.open = p.take()
		p.open.BeganNs = int64(r.published.now())
	}
	c := p.open
	before := len(c.Data)
	if need := before + binary.MaxVarintLen32 + len(data); need > max(cap(c.Data), keepChunk) {
		grow(c, need)
	}
	c.Data = peer.AppendCommand(c.Data, data)
	c.Waiters = append(c.Waiters, w)
	if _, ok := w.(*waiter); ok {
		c.MayShrink = true
	}
	p.window += len(c.Data) - before
	p.count++
	if len(c.Data) >= maxChunkBytes {
		p.full = append(p.full, c)
		p.open = nil
	}
	p.mu.Unlock()
	r.wakeLoop()
	return nil
}

// admitLocked waits until it is the turn of a command of size bytes, and there is room for it.
func (p *proposals) admitLocked(ctx context.Context, size int) error {
	fits := func() bool { return p.window == 0 || p.window+size <= node.MaxOriginBytes }
	switch {
	case p.refusal != nil || fits() && p.waiting.Len() == 0:
		return p.refusal
	case ctx == noWait && fits() && p.overtaken < maxOvertakingBytes:
		p.overtaken += size + 1 // empty commands take room too
		return nil
	case ctx == noWait:
		return ErrBusy
	}
	woken := make(chan struct{}, 1)
	place := p.waiting.PushBack(woken)
	defer p.wakeFirstLocked()
	defer p.waiting.Remove(place)
	for p.refusal == nil && (p.waiting.Front() != place || !fits()) {
		if err := ctx.Err(); err != nil {
			return fmt.Errorf("%w: %w", ErrBusy, err)
		}
		p.mu.Unlock()
		select {
		case <-woken:
		case <-ctx.Done():
		}
		p.mu.Lock()
	}
	p.overtaken = 0
	return p.refusal
}

func (p *proposals) wakeFirstLocked() {
	if first := p.waiting.Front(); first != nil && len(first.Value.(chan struct{})) == 0 {
		first.Value.(chan struct{}) <- struct{}{}
	}
}

// refuse ends the acceptance of commands, also of those that wait for room.
func (p *proposals) refuse(why error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.refusal == nil {
		p.refusal = why
	}
	p.wakeFirstLocked()
}

// close also refuses barriers.
func (p *proposals) close() {
	p.refuse(ErrClosed)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
}

// idle reports whether all commands have been applied.
func (p *proposals) idle() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.window == 0
}

func (p *proposals) take() *node.Chunk {
	if n := len(p.free); n > 0 {
		c := p.free[n-1]
		p.free = p.free[:n-1]
		return c
	}
	return &node.Chunk{}
}

// keepChunk and keepChunks bound what is kept for reuse.
const (
	keepChunk  = 64 << 10
	keepChunks = 16
)

// grow moves a chunk's commands to a pooled buffer of at least that size.
func grow(c *node.Chunk, size int) {
	longer := append(buffer.Get(size)[:0], c.Data...)
	if c.Pooled {
		buffer.Put(c.Data)
	}
	c.Data, c.Pooled = longer, true
}

// acked takes back a chunk whose commands are applied.
func (p *proposals) acked(c *node.Chunk) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.window -= len(c.Data) + c.Dropped
	if c.Pooled {
		buffer.Put(c.Data)
	} else if cap(c.Data) <= keepChunk && len(p.free) < keepChunks {
		clear(c.Waiters)
		*c = node.Chunk{Data: c.Data[:0], Waiters: c.Waiters[:0]}
		p.free = append(p.free, c)
	}
	p.wakeFirstLocked()
}

// pass is a barrier in the order of the commands: after is how many were proposed before it.
type pass struct {
	after uint64
	w     Waiter
}

// Barrier tells w when everything is applied here that was committed anywhere before the call, and what was proposed
// here before it; a read of the state machine after that is linearizable, and shows the caller's own commands.
func (r *Replica) Barrier(w Waiter) {
	p := &r.proposals
	p.mu.Lock()
	closed, full := p.closed, len(p.passes) >= maxEarlyBarriers
	if !closed && !full {
		p.passes = append(p.passes, pass{p.count, w})
	}
	p.mu.Unlock()
	switch {
	case closed:
		w.Done(nil, ErrClosed)
	case full:
		r.call(func() { w.Done(nil, ErrBusy) }, func() { w.Done(nil, ErrClosed) })
	default:
		r.wakeLoop()
	}
}

// ReadIndex is Barrier without the order: it does not wait for the commands that are under way from here, and w may be
// told before those who proposed them.
func (r *Replica) ReadIndex(w Waiter) {
	r.call(func() { r.readIndex(w) }, func() { w.Done(nil, ErrClosed) })
}

// readIndex is ReadIndex on the loop goroutine. While the ensemble is being looked for it waits for the node; start
// hands it over.
func (r *Replica) readIndex(w Waiter) {
	err := error(ErrBusy)
	switch {
	case r.node != nil:
		err = r.node.Barrier(w)
	case len(r.early) < maxEarlyBarriers:
		r.early = append(r.early, w)
		return
	}
	if err != nil {
		w.Done(nil, err)
	}
}

// ToLeader sends a datagram to the leader's MessageHandler, best effort; data becomes the replica's.
func (r *Replica) ToLeader(data []byte) {
	r.callNode(func(n *node.Node) { n.ToLeader(data) })
}

// waiter is a Waiter for a caller who blocks.
type waiter struct {
	ch      chan outcome
	machine *machine
	state   atomic.Int32 // of its command
}

// The states of a command. Only a queued one changes to withdrawn.
const (
	commandQueued = iota
	commandSent
	commandWithdrawn
)

func newWaiter(r *Replica) *waiter { return &waiter{ch: make(chan outcome, 1), machine: r.machine} }

// Claim implements node.Withdrawable.
func (w *waiter) Claim() bool { return w.state.CompareAndSwap(commandQueued, commandSent) }

// Unclaim implements node.Withdrawable.
func (w *waiter) Unclaim() { w.state.CompareAndSwap(commandSent, commandQueued) }

// Withdrawn implements node.Withdrawable.
func (w *waiter) Withdrawn() bool { return w.state.Load() == commandWithdrawn }

// giveUp is the outcome for a caller who waits no longer.
func (w *waiter) giveUp(cause error) outcome {
	if w.state.CompareAndSwap(commandQueued, commandWithdrawn) {
		return outcome{err: fmt.Errorf("%w: %w", errWithdrawn, cause)}
	}
	return w.outcomeOr(fmt.Errorf(
		"replica: stopped waiting for the result; the command may still be applied: %w%.0w", cause, ErrOutcomeUnknown))
}

type outcome struct {
	result any
	err    error
}

// Done holds a success back until the batch has ended: only then are its changes sure to be visible.
func (w *waiter) Done(result any, err error) {
	if m := w.machine; err == nil && m.sm.Batcher != nil {
		m.held = append(m.held, heldOutcome{w.ch, result})
		return
	}
	w.ch <- outcome{result, err}
}

// outcomeOr is the outcome if it has arrived, and otherwise err.
func (w *waiter) outcomeOr(err error) outcome {
	select {
	case o := <-w.ch:
		return o
	default:
		return outcome{err: err}
	}
}

// Do proposes a command and waits for its result, and for the end of its batch (Batcher).
func (r *Replica) Do(ctx context.Context, data []byte) (any, error) {
	if err := ctx.Err(); err != nil && len(data) <= MaxCommandBytes {
		return nil, fmt.Errorf("%w: %w", errNotProposed, err)
	}
	w := newWaiter(r)
	if err := r.enqueue(ctx, data, w); err != nil {
		return nil, err
	}
	var o outcome
	select {
	case o = <-w.ch:
	case <-ctx.Done():
		o = w.giveUp(ctx.Err())
	case <-r.ctx.Done(): // the state machine may still be in a call
		o = w.outcomeOr(ErrClosed)
	}
	return o.result, o.err
}

// Sync waits until everything that was committed anywhere before the call is applied here.
func (r *Replica) Sync(ctx context.Context) error {
	f, began := &r.freshness, r.published.now()
	if f.leaseLeft() <= duration(node.ReadLeaseMs)/3 { // then the loop extends it, if there is one
		round := f.next.Load()
		if !round.wanted.Swap(true) {
			r.wakeLoop()
		}
		select {
		case <-round.done:
		case <-r.ctx.Done():
			return ErrClosed
		case <-ctx.Done():
			return fmt.Errorf("replica: still waiting for a quorum, or for the state machine to catch up: %w",
				ctx.Err())
		}
	}
	f.advance(began)
	r.meters.Sync.Add(r.published.now()-began, 1)
	return nil
}

// SyncProposals is Sync that also waits for the commands that were proposed here before it, as Barrier does.
func (r *Replica) SyncProposals(ctx context.Context) error {
	w := newWaiter(r)
	r.Barrier(w)
	select {
	case o := <-w.ch:
		return o.err
	case <-r.ctx.Done():
		return w.outcomeOr(ErrClosed).err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// ask runs f on the loop goroutine and returns what it returns. f may still run after ctx has ended: it must not write
// to what the caller has.
func ask[T any](ctx context.Context, r *Replica, f func() T) (none T, _ error) {
	got := make(chan T, 1)
	r.call(func() { got <- f() }, nil)
	select {
	case v := <-got:
		return v, nil
	case <-r.ctx.Done():
		return none, ErrClosed
	case <-ctx.Done():
		return none, ctx.Err()
	}
}

// attempt is the result of one step of retry.
type attempt[T any] struct {
	value   T
	err     error
	mayPass bool // err is likely to go away by itself
}

// retry runs step on the loop, and repeats it after each pause for as long as its error may pass and patience lasts.
// If ctx ends first, the error also says what was waited for.
func retry[T any](ctx context.Context, r *Replica, patience, pause time.Duration, step func() attempt[T]) (T, error) {
	until := time.Now().Add(patience)
	last, err := ask(ctx, r, step)
	for last.mayPass && time.Now().Before(until) {
		previous := last
		slept := concurrent.Sleep(ctx, pause)
		if slept {
			last, err = ask(ctx, r, step)
		}
		if !slept || err != nil && err != ErrClosed {
			return previous.value, fmt.Errorf("%w (%w)", previous.err, ctx.Err())
		}
	}
	return last.value, cmp.Or(err, last.err)
}

// errNotYet makes poll try again.
var errNotYet = errors.New("replica: not yet")

// poll asks the loop to run step, and again after each tick for as long as that returns errNotYet.
func (r *Replica) poll(ctx context.Context, step func() error) error {
	for {
		outcome, err := ask(ctx, r, step)
		if outcome != errNotYet {
			return cmp.Or(err, outcome)
		}
		if !concurrent.Sleep(ctx, r.cfg.Tick) {
			return ctx.Err()
		}
	}
}
