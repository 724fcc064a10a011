package follow

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"gopherwood/internal/member"
	"gopherwood/internal/planted"
	"gopherwood/internal/state/tree"
)

// The switch by stopping. What keeps two ensembles from deciding is that a majority of ZooKeeper's servers is down, and
// stays down: they are stopped, and kept from starting again, by whoever runs them. Its leader has to live until the end.
// It sends what it has committed, and can commit nothing more.

// ErrBeginAgain is wrapped by the errors after which nothing has changed, and the switch can be tried again.
var ErrBeginAgain = errors.New("nothing has changed: ZooKeeper is still the source of truth")

// Processes are those of ZooKeeper's servers.
type Processes interface {
	// IsDown says whether one is gone for certain: that nothing is heard of it is not enough.
	IsDown(member.Line) bool
	// IsUp says whether one runs at this moment.
	IsUp(member.Line) bool
}

// Switch waits, for at most patience, until ZooKeeper can decide nothing any more, and then has this ensemble take over.
//
// It ends when ctx does, unless the command that takes over is under way by then. There is one at a time.
func (f *Follower) Switch(ctx context.Context, patience time.Duration, p Processes) error {
	if !f.switching.CompareAndSwap(false, true) {
		return errSwitching
	}
	defer f.switching.Store(false)
	l, err := f.whole()
	if err == nil {
		err = l.knowsMembers(ctx)
	}
	if err != nil {
		return err
	}
	f.o.Log.Info("cutover pending: waiting until a majority of ZooKeeper's servers is stopped", "leader", l.line.PeerAddr())
	f.ready.Store(true)
	defer f.ready.Store(false)
	until := l.e.Now().Add(patience)
	for left := l.others(p); left != 0 && !planted.TakenOverFromMajority.On(); left = l.others(p) {
		switch {
		case ctx.Err() != nil:
			return errGivenUp
		case l.e.Now().After(until):
			return fmt.Errorf("%w: a majority of its servers is still running after %v; stop %d more, its leader last; list those that were already down (--gone)", ErrBeginAgain, patience, left)
		case !l.e.Wait(l.switching, switchPoll):
			return errLinkEnded
		case l.isClosed() && planted.OldLeaderStoppedFirst.On():
			return l.settle(l.leads())
		case l.isClosed() && l.endedFor() > endedMost:
			return errLeaderGone
		}
	}
	if err := l.drain(ctx, until, p); err != nil {
		return err
	}
	if l.others(p) != 0 && !planted.TakenOverFromMajority.On() {
		return fmt.Errorf("%w: a stopped server is running again; keep it stopped, and retry", ErrBeginAgain)
	}
	if l.isClosed() {
		return l.complete()
	}
	done := NewBell()
	taken := make(chan error, 1)
	err = l.log.add(l.e, 0, func() error { // behind every transaction
		err := l.settle(l.leads())
		taken <- err
		l.e.Ring(done)
		return err
	})
	for err == nil {
		over := l.log.isOver()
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
	// errSwitching and errGivenUp have changed nothing.
	errSwitching = fmt.Errorf("%w: another cutover is waiting for ZooKeeper's servers to be stopped; end that one first", ErrBeginAgain)
	errGivenUp   = fmt.Errorf("%w: the client that requested the cutover disconnected", ErrBeginAgain)
)

// leads is the command that ends the following.
func (l *link) leads() []byte {
	c := tree.Command{Kind: tree.KindLead, Term: l.term, Epoch: l.learner.Epoch()}
	return c.Append(nil)
}

// errLeaderGone ends a switch that ZooKeeper's leader did not live to see.
var errLeaderGone = fmt.Errorf("%w: the link to its leader was lost before all transactions arrived. Restart the stopped servers, wait until this ensemble is following, and retry", ErrBeginAgain)

// whole is the link, if it is one to take over by.
func (f *Follower) whole() (*link, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case f.link == nil:
		return nil, fmt.Errorf("%w: there is no link to its leader; see migrate status", ErrBeginAgain)
	case !f.account.Follows:
		return nil, fmt.Errorf("%w: its state is not fully loaded yet; see migrate status", ErrBeginAgain)
	}
	return f.link, nil
}

// knowsMembers looks whether ZooKeeper's members are still those of when the link began: a majority is one of them.
func (l *link) knowsMembers(ctx context.Context) error {
	lines, err := l.f.servers()
	for until := l.e.Now().Add(membersPatience); err != nil; lines, err = l.f.servers() { // some may have started a moment ago
		if ctx.Err() != nil || l.isClosed() || l.e.Now().After(until) || !l.e.Wait(l.switching, time.Second) {
			return fmt.Errorf("%w: its set of voters must be known: %w", ErrBeginAgain, err)
		}
	}
	for id, line := range lines {
		if was, ok := l.lines[id]; !ok || was.Observer != line.Observer {
			l.fail(errMembers)
			return fmt.Errorf("%w: its membership has changed; wait until this ensemble is following, and retry", ErrBeginAgain)
		}
	}
	if len(lines) != len(l.lines) {
		l.fail(errMembers)
		return fmt.Errorf("%w: its membership has changed; wait until this ensemble is following, and retry", ErrBeginAgain)
	}
	return nil
}

// others is how many voters have to be stopped still, so that those that are left are no majority.
func (l *link) others(p Processes) int {
	voters, running := 0, 0
	for _, id := range l.lines.IDs() {
		line := l.lines[id]
		if line.Observer {
			continue
		}
		voters++
		if id == l.line.ID || !p.IsDown(line) { // the leader has to run: that the link is there says so
			running++
		}
	}
	return max(0, running-voters/2)
}

// drain waits until everything that the leader has committed has come, and it can commit nothing more. The stopped servers may
// have agreed to transactions that the leader's own disk is still busy with. So either it answers a sync, for which nothing may
// be under way; or it gives up for lack of a majority, which it does within a tick.
func (l *link) drain(ctx context.Context, until time.Time, p Processes) error {
	l.asks.pause(true)
	defer l.asks.pause(false)
	idle := l.asks.probe(l)
	for {
		select {
		case <-idle:
			return nil
		default:
		}
		switch {
		case l.isClosed() && l.gaveUp(p):
			return nil
		case l.isClosed():
			return errLeaderGone
		case ctx.Err() != nil:
			return errGivenUp
		case l.e.Now().After(until):
			return fmt.Errorf("%w: its leader has not stepped down, although a majority is stopped", ErrBeginAgain)
		case !l.e.Wait(l.switching, switchPoll):
			return errLinkEnded
		}
	}
}

// endedFor is how long the link has been closed.
func (l *link) endedFor() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.e.Now().Sub(l.endedAt)
}

// gaveUp says whether ZooKeeper's leader has ended the link as it leads no more: it runs, and its port for the others is closed.
// It must have had nothing to say for a moment, or some of that may have been left in its buffers; and nobody else may be left
// to tell a client of what it commits while it gives up.
func (l *link) gaveUp(p Processes) bool {
	l.mu.Lock()
	ended := l.byThem && l.endedAt.Sub(l.cameAt) >= stillLeast
	l.mu.Unlock()
	for id, line := range l.lines {
		ended = ended && (id == l.line.ID || p.IsDown(line))
	}
	if !ended || !p.IsUp(l.line) {
		return false
	}
	nc, err := l.f.o.Dial(l.line.PeerAddr())
	if err == nil {
		_ = nc.Close() // nothing was said
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}

// complete takes over after the link has ended, if all that had come by it is here.
func (l *link) complete() error {
	if err := l.settle((&tree.Command{Kind: tree.KindAnswer, Term: l.term}).Append(nil)); err != nil { // behind all of that
		return fmt.Errorf("%w: %w", ErrBeginAgain, err)
	}
	here := int64(0)
	l.e.Read(func(t *tree.Tree) { here = t.LastZxid() })
	if here != l.lastZxid() {
		return errLeaderGone
	}
	return l.settle(l.leads())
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
	// switchPoll is how often a switch looks at ZooKeeper's servers. Its leader gives up within a tick after it has lost its
	// majority, and the switch has to be over by then.
	switchPoll = 10 * time.Millisecond
	// membersPatience is how long ZooKeeper's servers may take to say who they are.
	membersPatience = 20 * time.Second
	// endedMost is how long the link may have ended before the last server was seen to be down: too short for one to start again,
	// and to be elected.
	endedMost = 300 * time.Millisecond
	// stillLeast is how long a leader has to have committed nothing when it gives up, so that nothing was left in its buffers.
	stillLeast = 50 * time.Millisecond
)
