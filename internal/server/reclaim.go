package server

import (
	"sync"

	"gopherwood/internal/state/tree"
)

// A client comes back to its session while the leader may have proposed the session's end a moment before, and that may
// still be on its way. Nobody is to be told that he has a session, and lose it at once to one who gets his locks. So the
// takeover that is answered is one that was proposed after the leader knew of another: such an end comes before it in the
// log. Mostly that takes two takeovers. One is enough if the client was at some server a moment ago and gave up waiting.

// returns is when sessions were last taken over, as far as that is recent.
type returns struct {
	mu   sync.Mutex
	atNs map[int64]int64 // by session: now() when a takeover was applied here
	next int64           // when to look for old ones
}

// note notes a takeover, and forgets old ones now and then.
func (r *returns) note(id, nowNs, recentNs int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.atNs == nil {
		r.atNs = make(map[int64]int64)
	}
	if nowNs > r.next {
		r.next = nowNs + recentNs
		for id, at := range r.atNs { // any order
			if nowNs-at > recentNs {
				delete(r.atNs, id)
			}
		}
	}
	r.atNs[id] = nowNs
}

// isRecent says whether the session was taken over lately.
func (r *returns) isRecent(id, nowNs, recentNs int64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	at, ok := r.atNs[id]
	return ok && nowNs-at <= recentNs
}

// recentNs is for how long the leader is sure to keep a session that was taken over, with much to spare.
func (s *Server) recentNs() int64 { return int64(ms(s.cfg.MinSessionTimeoutMs) / 4) }

// reclaim takes a session over for the leader to know, unless it knows already.
func (c *conn) reclaim(cmd *tree.Command) error {
	s := c.srv
	if cmd.Kind != tree.KindAttachSession {
		return nil
	}
	if err := c.confirmQuorum(); err != nil || s.returns.isRecent(cmd.Session, s.now(), s.recentNs()) {
		return err
	}
	b := newBarrier(s)
	if err := s.rep.Propose(cmd.Append(nil), b); err != nil {
		return err
	}
	return c.awaitStep(b)
}
