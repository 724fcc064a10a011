package follow

import (
	"gopherwood/internal/planted"
	"gopherwood/internal/state/tree"
)

// A session at ZooKeeper belongs to the connection that has spoken for it last, and what others ask for it is refused. That is
// what keeps a request from being carried out a second time that an older link has sent and that arrives late, if on each link
//
//   - nothing is asked for a session before ZooKeeper has confirmed that it is the link's, and the log has said after that that
//     this server still leads: whoever leads next claims the session later than that;
//   - no session is claimed anew while something that was asked for it is unanswered.
//
// So what is under way for a session is a claim with no requests, or requests with no claim, which then are refused.

// claim is what a link knows of a session that it speaks for.
type claim struct {
	open int      // claims that are not certain yet
	ours bool     // the last one was
	last uint64   // the ask that was passed on last; 0: none
	held []uint64 // asks that wait for a claim to be certain, or to be allowed; in order
}

// claims are a link's. They are the sender's.
type claims struct {
	all     map[int64]*claim
	waiting []int64 // sessions that are to be claimed anew when what was asked for them is answered
	sweepAt int     // how many there may be before those of ended sessions are dropped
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

// release takes the asks that need not wait any more, now that more claims are certain.
func (a *claims) release(t *tree.Tree, certain []int64) (free []uint64) {
	let := func(c *claim) { free, c.held = append(free, c.held...), nil }
	for _, session := range certain {
		if c := a.all[session]; c != nil {
			if c.open--; c.open == 0 {
				c.ours = true
				let(c)
			}
		}
	}
	still := a.waiting[:0]
	for _, session := range a.waiting {
		if c := a.all[session]; isAsked(t, c.last) {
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
	a.sweepAt = 2*len(a.all) + leastClaims
}

// isAsked says whether an ask is unanswered.
func isAsked(t *tree.Tree, n uint64) (is bool) {
	t.Asks(n, func(ask tree.Ask) bool {
		is = ask.N == n
		return false
	})
	return is && n != 0
}

// hold keeps an ask that may not be passed on yet.
func (l *link) hold(p *passed, c *claim) bool {
	switch {
	case len(c.held) > 0: // it comes behind them
	case p.Kind == tree.KindAttachSession:
		asked := false
		l.e.Read(func(t *tree.Tree) { asked = isAsked(t, c.last) })
		if !asked {
			return false
		}
		l.asks.waiting = append(l.asks.waiting, p.Session)
	case c.ours, p.timeoutMs == 0: // or it has ended
		return false
	default:
		if c.open == 0 {
			l.claim(p, 0)
		}
		if planted.ClaimedAtOnce.On() {
			return false
		}
	}
	c.held = append(c.held, p.N)
	return true
}

// claim makes a session the link's. ask is answered by that; 0: none.
func (l *link) claim(p *passed, ask uint64) {
	c := l.asks.of(p.Session)
	c.open++
	c.ours = false
	l.revalidate(p.Session, p.timeoutMs, ask)
}
