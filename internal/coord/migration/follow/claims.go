package follow

import (
	"gopherwood/internal/coord/state/tree"
)

// A ZooKeeper session is owned by the connection that claimed it last, and its requests from other connections are
// refused. That keeps a late request of an older link from executing twice, provided that on each link
//
//   - no request is forwarded for a session until ZooKeeper has confirmed the claim, and the log has then confirmed
//     that this server still leads: the next leader's claim comes later;
//   - no session is claimed again while one of its requests is unanswered.
//
// So a session has in flight either a claim without requests, or requests without a claim, which are then refused.

// claim is a link's state for one session.
type claim struct {
	open int      // claims that are not confirmed yet
	ours bool     // the last one was confirmed
	last uint64   // the request that was forwarded last; 0: none
	held []uint64 // requests that wait until a claim is confirmed, or may be made; in order
}

// claims holds a link's claims. The sender owns it.
type claims struct {
	all     map[int64]*claim
	waiting []int64 // sessions to claim again once their requests are answered
	sweepAt int     // the size of all above which ended sessions are dropped
}

func (a *claims) of(session int64) *claim {
	c := a.all[session]
	if c == nil {
		if a.all == nil {
			a.all = make(map[int64]*claim)
		}
		c = &claim{}
		a.all[session] = c
	}
	return c
}

// release returns the held requests that may be forwarded, given the newly confirmed claims.
func (a *claims) release(t *tree.Tree, confirmed []int64) (free []uint64) {
	let := func(c *claim) { free, c.held = append(free, c.held...), nil }
	for _, session := range confirmed {
		if c := a.all[session]; c != nil {
			if c.open--; c.open == 0 {
				c.ours = true
				let(c)
			}
		}
	}
	still := a.waiting[:0]
	for _, session := range a.waiting {
		if c := a.all[session]; isUnanswered(t, c.last) {
			still = append(still, session)
		} else if c.open == 0 {
			let(c)
		}
	}
	a.waiting = still
	if len(a.all) > a.sweepAt {
		a.sweep(t)
	}
	return free
}

// sweep drops the claims to sessions that have ended.
func (a *claims) sweep(t *tree.Tree) {
	for session, c := range a.all {
		if _, lives := t.Session(session); !lives && c.open == 0 && c.held == nil {
			delete(a.all, session)
		}
	}
	a.sweepAt = 2*len(a.all) + minSweepClaims
}

// isUnanswered reports whether request n is still unanswered.
func isUnanswered(t *tree.Tree, n uint64) (is bool) {
	t.Asks(n, func(ask tree.Ask) bool {
		is = ask.N == n
		return false
	})
	return is && n != 0
}

// hold holds back a request that may not be forwarded yet, and reports whether it did.
func (l *link) hold(p *pendingRequest, c *claim) bool {
	switch {
	case len(c.held) > 0: // keep the order
	case p.Kind == tree.KindAttachSession:
		asked := false
		l.e.Read(func(t *tree.Tree) { asked = isUnanswered(t, c.last) })
		if !asked {
			return false
		}
		l.fwd.waiting = append(l.fwd.waiting, p.Session)
	case c.ours, p.timeoutMs == 0: // a timeout of 0: the session has ended
		return false
	default:
		if c.open == 0 {
			l.claim(p, 0)
		}
	}
	c.held = append(c.held, p.N)
	return true
}

// claim makes this link a session's owner. The response also answers request ask, unless that is 0.
func (l *link) claim(p *pendingRequest, ask uint64) {
	c := l.fwd.of(p.Session)
	c.open++
	c.ours = false
	l.revalidate(p.Session, p.timeoutMs, ask)
}
