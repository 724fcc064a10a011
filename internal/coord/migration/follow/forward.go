package follow

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"gopherwood/internal/coord/migration/zab"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// forwarder holds a link's state for forwarding requests to ZooKeeper, and for responses that are not transactions.
type forwarder struct {
	// owned by the sender
	claims
	next    uint64 // the next request to forward
	fresh   uint64 // the first request that no older link can have forwarded
	cmd     tree.Command
	open    bool // the requests of older links are resolved, and forwarding has begun
	barrier bool // the sync that shows this was sent

	started  atomic.Bool // the sender may begin
	paused   atomic.Bool // a cutover is ending: ZooKeeper can't commit, and its leader must close the link cleanly
	legacy   atomic.Bool // ZooKeeper 3.4, which closes the link on an unknown operation
	resolved atomic.Bool // no request of an older link can commit any more

	mu sync.Mutex
	// guarded by mu
	claimed     []int64  // sessions that ZooKeeper has confirmed
	confirmed   []int64  // those after which this server's leadership was confirmed
	revalidates []uint64 // requests that await a REVALIDATE response, in order; 0: no request
	syncs       []uint64 // likewise for a sync; 0: the barrier; probeID: a cutover
}

// pendingRequest is a client request with its session's timeout.
type pendingRequest struct {
	tree.Ask
	timeoutMs int32
}

// forwardPending forwards a batch of client requests. It reports whether more may be ready.
func (l *link) forwardPending() (more bool) {
	a := &l.fwd
	if !a.started.Load() || a.paused.Load() || l.backlog() > maxOut {
		return false
	}
	a.mu.Lock()
	resolved, confirmed := a.resolved.Load(), a.confirmed
	a.confirmed = nil
	a.mu.Unlock()
	var free []uint64
	var all []pendingRequest
	var f tree.Following
	var on bool
	l.e.Read(func(t *tree.Tree) {
		f, on = t.Following()
		add := func(ask tree.Ask) {
			s, _ := t.Session(ask.Session)
			all = append(all, pendingRequest{ask, s.TimeoutMs})
		}
		free = a.release(t, confirmed)
		for _, n := range free {
			t.Asks(n, func(ask tree.Ask) bool {
				if ask.N == n { // else it is answered
					add(ask)
				}
				return false
			})
		}
		t.Asks(a.next, func(ask tree.Ask) bool {
			add(ask)
			return len(all) < len(free)+requestBatch
		})
	})
	if !on {
		return false
	}
	if f.Term != l.term { // the requests may be another leader's to forward
		l.fail(errDeposed)
		return false
	}
	if f.Wrong != 0 {
		l.fail(fmt.Errorf("digest mismatch with ZooKeeper after transaction 0x%x; resyncing from a full snapshot", f.Wrong))
		return false
	}
	if !a.open {
		if !a.barrier {
			l.claimAll(all)
			return len(all) == requestBatch
		}
		if a.open = resolved; !a.open {
			return false
		}
		a.fresh, a.next = a.next, 0 // restart from the first request
		return true
	}
	for i := range all {
		if err := l.forward(&all[i], f.Link); err != nil {
			l.fail(err)
			return false
		}
		a.next = max(a.next, all[i].N+1)
	}
	return len(all) > 0
}

// claimAll claims the sessions of the requests for this link. After the last batch it sends the barrier sync, after
// which no request of an older link can become a transaction.
func (l *link) claimAll(all []pendingRequest) {
	a := &l.fwd
	for i := range all {
		p := &all[i]
		if k := p.Kind; k != tree.KindCreateSession && k != tree.KindAttachSession && a.of(p.Session).open == 0 && p.timeoutMs != 0 { // those are idempotent
			l.claim(p, 0)
		}
		a.next = all[i].N + 1
	}
	if len(all) < requestBatch {
		a.barrier = true
		l.sync(0, 0)
	}
}

// revalidate asks whether a session is alive. Responses arrive in request order.
func (l *link) revalidate(session int64, timeoutMs int32, ask uint64) {
	l.fwd.mu.Lock()
	defer l.fwd.mu.Unlock()
	l.fwd.revalidates = append(l.fwd.revalidates, ask)
	l.learner.Revalidate(session, timeoutMs)
}

// sync sends a sync, which is answered after all earlier proposals.
func (l *link) sync(session int64, ask uint64) {
	l.fwd.mu.Lock()
	defer l.fwd.mu.Unlock()
	l.fwd.syncs = append(l.fwd.syncs, ask)
	l.learner.Sync(session)
}

// forward sends one request.
func (l *link) forward(p *pendingRequest, number uint32) error {
	c := &l.fwd.cmd
	if err := c.Decode(p.Command); err != nil {
		return err
	}
	own := l.fwd.of(p.Session)
	switch {
	case c.Kind == tree.KindCreateSession:
		own.ours = p.N >= l.fwd.fresh // else an older link may still create and own it
	case l.hold(p, own):
		return nil
	case c.Kind == tree.KindAttachSession:
		if c.Timeout > 0 {
			p.timeoutMs = c.Timeout
		}
		l.claim(p, p.N)
		return nil
	}
	own.last = p.N
	if c.Kind == tree.KindSync {
		l.sync(p.Session, p.N)
		return nil
	}
	if l.fwd.legacy.Load() && !toLegacy(c) {
		return l.proposeAsync((&tree.Command{Kind: tree.KindAnswer, Offset: p.N, Code: zk.ErrUnimplemented}).Append(nil))
	}
	op, body, err := request(c)
	if err != nil {
		return err
	}
	l.learner.Forward(p.Session, tree.AskCxid(number, p.N), op, body, c.Auth)
	return nil
}

// probeID stands in for a request number in forwarder.syncs.
const probeID = ^uint64(0)

// isProbing reports whether a cutover's sync is unanswered. ZooKeeper answers once it has no proposal in flight, and
// all earlier ones have arrived.
func (a *forwarder) isProbing() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Contains(a.syncs, probeID)
}

// Revalidated implements zab.Host.
func (l *link) Revalidated(session int64, alive bool) {
	code := zk.OK
	if !alive {
		code = zk.ErrSessionExpired
	}
	if _, ok := l.respond(&l.fwd.revalidates, code); ok {
		l.noteClaimed(session)
	}
}

// noteClaimed records that ZooKeeper has given a session to this link. If this server still leads after that, every
// claim by an older link came earlier.
func (l *link) noteClaimed(session int64) {
	a := &l.fwd
	a.mu.Lock()
	a.claimed = append(a.claimed, session)
	first := len(a.claimed) == 1
	a.mu.Unlock()
	if !first {
		return // one leadership check covers all
	}
	var those []int64
	l.confirmLeadership(func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		those, a.claimed = a.claimed, nil
	}, func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.confirmed = append(a.confirmed, those...)
	})
}

// confirmLeadership checks through the log, after all queued jobs, that this server still leads, and then calls do.
// Otherwise the link fails. before is called just before the check is proposed.
func (l *link) confirmLeadership(before, do func()) {
	c := tree.Command{Kind: tree.KindAnswer, Term: l.term}
	question := c.Append(nil)
	_ = l.queue.add(l.e, 0, func() error {
		before()
		return l.e.Propose(question, func(code zk.Code, err error) {
			if err != nil || code != zk.OK {
				l.fail(errDeposed)
				return
			}
			do()
			l.e.Notify(l.signal)
		})
	})
}

// Synced implements zab.Host.
func (l *link) Synced() {
	switch n, ok := l.respond(&l.fwd.syncs, zk.OK); {
	case !ok:
	case n == 0:
		l.confirmLeadership(func() {}, func() { l.fwd.resolved.Store(true) })
	case n == probeID:
		l.e.Notify(l.switching)
	}
}

// respond pops the oldest entry of a queue and, if it is a client request, proposes its response.
func (l *link) respond(queue *[]uint64, code zk.Code) (ask uint64, ok bool) {
	a := &l.fwd
	a.mu.Lock()
	if len(*queue) > 0 {
		ask, ok = (*queue)[0], true
		*queue = (*queue)[1:]
	}
	a.mu.Unlock()
	if ask != 0 && ask != probeID {
		_ = l.proposeAsync((&tree.Command{Kind: tree.KindAnswer, Offset: ask, Code: code}).Append(nil))
	}
	return ask, ok
}

var _ zab.Host = (*link)(nil)
