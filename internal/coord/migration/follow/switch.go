package follow

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"syscall"
	"time"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/member"
)

// Cutover by stopping. Split brain is prevented by a majority of ZooKeeper's servers being down: the operator stops
// them and keeps them stopped. ZooKeeper's leader must stay up until the end. It sends what it has committed, and can
// commit nothing more.

// ErrRetryable is wrapped by errors after which nothing has changed, so that the cutover can be retried.
var ErrRetryable = errors.New("nothing has changed: ZooKeeper is still the source of truth")

// Processes reports on the processes of ZooKeeper's servers.
type Processes interface {
	// IsDown reports whether a server is certainly gone; being unreachable is not enough.
	IsDown(member.Line) bool
	// IsUp reports whether a server is running now.
	IsUp(member.Line) bool
}

// Switch waits up to timeout until ZooKeeper can no longer commit, and then makes this ensemble take over.
//
// It returns when ctx ends, unless the takeover command is already in flight. Only one runs at a time.
func (f *Follower) Switch(ctx context.Context, timeout time.Duration, p Processes) error {
	if !f.switching.CompareAndSwap(false, true) {
		return errSwitching
	}
	defer f.switching.Store(false)
	l, err := f.syncedLink()
	if err == nil {
		err = l.checkMembership(ctx)
	}
	if err != nil {
		return err
	}
	f.o.Log.Info("cutover pending: waiting until a majority of ZooKeeper's servers is stopped", "leader", l.line.PeerAddr())
	f.ready.Store(true)
	defer f.ready.Store(false)
	until := l.e.Now().Add(timeout)
	for left := l.votersToStop(p); left != 0; left = l.votersToStop(p) {
		switch {
		case ctx.Err() != nil:
			return errCanceled
		case l.e.Now().After(until):
			return fmt.Errorf("%w: a majority of its servers is still running after %v; stop %d more, its leader last; list those that were already down (--gone)", ErrRetryable, timeout, left)
		case !l.e.Wait(l.switching, switchPoll):
			return errLinkEnded
		case l.isClosed() && l.endedFor() > maxClosedAge:
			return errLeaderGone
		}
	}
	if err := l.drain(ctx, until, p); err != nil {
		return err
	}
	if l.votersToStop(p) != 0 {
		return fmt.Errorf("%w: a stopped server is running again; keep it stopped, and retry", ErrRetryable)
	}
	if l.isClosed() {
		return l.complete()
	}
	done := NewSignal()
	taken := make(chan error, 1)
	err = l.queue.add(l.e, 0, func() error { // after every transaction
		err := l.proposeAndWait(l.leadCommand())
		taken <- err
		l.e.Notify(done)
		return err
	})
	for err == nil {
		over := l.queue.over.Load()
		select {
		case err := <-taken:
			return err
		default:
		}
		if over || !l.e.Wait(done, switchPoll) {
			return errLeaderGone
		}
	}
	return err
}

var (
	// After errSwitching and errCanceled, nothing has changed.
	errSwitching = fmt.Errorf("%w: another cutover is waiting for ZooKeeper's servers to be stopped; end that one first", ErrRetryable)
	errCanceled  = fmt.Errorf("%w: the client that requested the cutover disconnected", ErrRetryable)
)

// leadCommand returns the command that ends following.
func (l *link) leadCommand() []byte {
	c := tree.Command{Kind: tree.KindLead, Term: l.term, Epoch: l.learner.Epoch()}
	return c.Append(nil)
}

// errLeaderGone ends a cutover during which ZooKeeper's leader was lost.
var errLeaderGone = fmt.Errorf("%w: the link to its leader was lost before all transactions arrived. Restart the stopped servers, wait until this ensemble is following, and retry", ErrRetryable)

// syncedLink returns the link, if it is fully synced and so fit for a cutover.
func (f *Follower) syncedLink() (*link, error) {
	l := f.link.Load()
	switch {
	case l == nil:
		return nil, fmt.Errorf("%w: there is no link to its leader; see migrate status", ErrRetryable)
	case !f.Status().Follows:
		return nil, fmt.Errorf("%w: its state is not fully loaded yet; see migrate status", ErrRetryable)
	}
	return l, nil
}

// checkMembership verifies that ZooKeeper's members, which define the majority, are unchanged since the link began.
func (l *link) checkMembership(ctx context.Context) error {
	lines, err := l.f.servers()
	for until := l.e.Now().Add(membersTimeout); err != nil; lines, err = l.f.servers() { // some may have started a moment ago
		if ctx.Err() != nil || l.isClosed() || l.e.Now().After(until) || !l.e.Wait(l.switching, time.Second) {
			return fmt.Errorf("%w: its set of voters must be known: %w", ErrRetryable, err)
		}
	}
	if !maps.EqualFunc(lines, l.lines, func(now, was member.Line) bool { return now.Observer == was.Observer }) {
		l.fail(errMembers)
		return fmt.Errorf("%w: its membership has changed; wait until this ensemble is following, and retry", ErrRetryable)
	}
	return nil
}

// votersToStop returns how many more voters must stop before the rest are no majority.
func (l *link) votersToStop(p Processes) int {
	voters, running := l.lines.Voters(), 0
	for _, line := range voters {
		if line.ID == l.line.ID || !p.IsDown(line) { // the link shows that the leader is running
			running++
		}
	}
	return max(0, running-len(voters)/2)
}

// drain waits until everything that the leader has committed has arrived, and it can commit nothing more. The stopped
// servers may have acknowledged proposals that the leader is still writing to its own disk. So either it answers a
// sync, which requires that no proposal is in flight, or it steps down for lack of a quorum, within a tick.
func (l *link) drain(ctx context.Context, until time.Time, p Processes) error {
	l.fwd.paused.Store(true)
	defer l.fwd.paused.Store(false)
	l.sync(0, probeID)
	for {
		switch {
		case !l.fwd.isProbing(), l.isClosed() && l.steppedDown(p):
			return nil
		case l.isClosed():
			return errLeaderGone
		case ctx.Err() != nil:
			return errCanceled
		case l.e.Now().After(until):
			return fmt.Errorf("%w: its leader has not stepped down, although a majority is stopped", ErrRetryable)
		case !l.e.Wait(l.switching, switchPoll):
			return errLinkEnded
		}
	}
}

// endedFor returns how long the link has been closed.
func (l *link) endedFor() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.e.Now().Sub(l.endedAt)
}

// steppedDown reports whether ZooKeeper's leader closed the link because it no longer leads: it is running, and its
// quorum port is closed. It must have been quiet for a moment, or transactions may have been left in its buffers. All
// other servers must be down, or they could tell a client of what it commits while stepping down.
func (l *link) steppedDown(p Processes) bool {
	l.mu.Lock()
	ended := l.closedByPeer && l.endedAt.Sub(l.receivedAt) >= minQuiet
	l.mu.Unlock()
	for id, line := range l.lines {
		ended = ended && (id == l.line.ID || p.IsDown(line))
	}
	if !ended || !p.IsUp(l.line) {
		return false
	}
	nc, err := l.f.o.Dial(l.line.PeerAddr())
	if err == nil {
		_ = nc.Close() // nothing was sent
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}

// complete takes over after the link has ended, if every transaction that it received is applied.
func (l *link) complete() error {
	if err := l.proposeAndWait((&tree.Command{Kind: tree.KindAnswer, Term: l.term}).Append(nil)); err != nil { // a barrier after all of them
		return fmt.Errorf("%w: %w", ErrRetryable, err)
	}
	if _, here := l.f.state(); here != l.lastZxid() {
		return errLeaderGone
	}
	return l.proposeAndWait(l.leadCommand())
}

func (l *link) lastZxid() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.zxid
}

func (l *link) isClosed() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.closed
}

const (
	// switchPoll is how often a cutover checks ZooKeeper's servers. The leader steps down within a tick of losing its
	// quorum, and the cutover must be over by then.
	switchPoll = 10 * time.Millisecond
	// membersTimeout is how long ZooKeeper's servers may take to report their membership.
	membersTimeout = 20 * time.Second
	// maxClosedAge is how long the link may be closed before the last server is seen to be down: too short for a server
	// to restart and be elected.
	maxClosedAge = 300 * time.Millisecond
	// minQuiet is how long a leader must have committed nothing when it steps down, so that its buffers were empty.
	minQuiet = 50 * time.Millisecond
)
