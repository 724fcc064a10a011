package server

import (
	"iter"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/member"
	"gopherwood/internal/migration/follow"
	"gopherwood/internal/state/tree"
	"gopherwood/replica"
	"gopherwood/zk"
)

// While a ZooKeeper ensemble has the say, clients are served as ever: reads here, and what they write goes through the log
// as an ask, whose waiter is kept here until ZooKeeper's transaction comes (internal/state/tree/follow.go, package follow).

// following is what a server has for that.
type following struct {
	follower *follow.Follower // nil: nobody was ever to be followed
	on       atomic.Bool      // ZooKeeper has the say
	silent   atomic.Bool      // or it had, or is to have: nobody answers there
	wants    atomic.Bool      // an operator has asked for what all servers have to know first
	number   atomic.Uint64    // this server's among ZooKeeper's, for session ids; 0: its own

	// owned by the loop
	asked    map[uint64]replica.Waiter // of this server's clients, by ask
	awaits   bool                      // this server serves once there is something of ZooKeeper's
	returned bool                      // it serves nobody: what is here goes back to ZooKeeper

	mu    sync.Mutex
	heard map[int64]bool // sessions heard from since the last ping; guarded by mu
}

// reasonReturned is why clients are let go.
const reasonReturned = "what is here goes back to ZooKeeper, which is to serve it"

// startFollowing begins once the replica is there.
func (s *Server) startFollowing() {
	if s.cfg.Follow == nil {
		return
	}
	o := *s.cfg.Follow
	o.Number, o.Log = s.cfg.ID, s.log
	s.following.follower = follow.New(o, (*followed)(s))
	s.spawn(s.following.follower.Run)
	s.spawn(s.following.follower.Vote)
}

// Following says how it goes with the ZooKeeper that is followed; false: none is.
func (s *Server) Following() (a follow.Account, state tree.Following, on bool) {
	s.treeMu.RLock()
	state, on = s.tree.Following()
	s.treeMu.RUnlock()
	if s.following.follower != nil {
		a = s.following.follower.Account()
	}
	return a, state, on
}

// awaitsZooKeeper says whether clients would find nothing here, and ZooKeeper's data a moment later.
func (s *Server) awaitsZooKeeper() bool {
	return s.cfg.Follow != nil && s.tree.LastZxid() == 0 && !s.tree.Follows()
}

// hold keeps the waiter of a command that ZooKeeper has to answer. false: result is the answer.
func (s *Server) hold(w replica.Waiter, result any) bool {
	r, _ := result.(*tree.Result)
	if r == nil || r.Asked == 0 {
		return false
	}
	if s.following.asked == nil {
		s.following.asked = make(map[uint64]replica.Waiter)
	}
	s.following.asked[r.Asked] = w
	return true
}

// answered gives an answer to who waits for it.
func (s *Server) answered(res *tree.Result) {
	if w := s.following.asked[res.Answers]; w != nil {
		delete(s.following.asked, res.Answers)
		if s.cfg.Audit != nil && len(res.Command) > 0 {
			s.auditAsked(res)
		}
		w.Done(res, nil)
	}
}

// followChanged notes who has the say, behind a command or a snapshot that may have changed it.
func (s *Server) followChanged(whole bool) {
	f := &s.following
	s.standbyChanged(whole)
	state, on := s.tree.Following()
	f.on.Store(on)
	if silent := state.Elected || state.Returned; f.silent.Swap(silent) != silent && silent {
		for n, w := range f.asked { // in any order: whether this server is in touch is for the ensemble to say from here on
			if q, ok := w.(*question); ok {
				delete(f.asked, n)
				q.Done(nil, replica.ErrOutcomeUnknown)
			}
		}
	}
	f.number.Store(0)
	if lines := s.standby.theirs.Load(); lines != nil { // their servers go on giving out ids, too
		f.number.Store(follow.Number(s.cfg.ID, *lines))
	} else if on {
		lines, _ := member.ParseConfig(state.Source)
		f.number.Store(follow.Number(s.cfg.ID, lines))
	}
	if whole { // what was asked is void
		for n, w := range f.asked { // in any order: their connections end
			delete(f.asked, n)
			w.Done(nil, replica.ErrOutcomeUnknown)
		}
	}
	switch {
	case on && state.Returned:
		if f.returned = true; s.caughtUp.Load() {
			s.setCaughtUp(false)
			s.killAll(reasonReturned)
		}
	case f.awaits && on, f.returned:
		f.awaits, f.returned = false, false
		s.setCaughtUp(true)
	}
}

// carryOut carries out what ZooKeeper has left unanswered when it lost the say.
func (s *Server) carryOut(c replica.Command) {
	var cmd tree.Command
	var res tree.Result
	env := tree.Env{Index: c.Index, Term: c.Term, TimeMs: c.TimeMs}
	for before := s.tree.LastZxid(); s.tree.NextAsk(&env, &cmd, &res); before = s.tree.LastZxid() {
		s.keepTxns(before, &env, &cmd, &res)
		c.Origin = env.Origin
		s.applied(&c, &cmd, &res)
		s.answered(&res)
	}
	s.followChanged(false)
	s.lead.Restored()
	s.log.Info("this ensemble has the say now; ZooKeeper has none any more", "zxid", hex(s.tree.LastZxid()))
}

// carryElected carries out what ZooKeeper had proposed when its voters became this ensemble's servers.
func (s *Server) carryElected(c replica.Command) {
	var cmd tree.Command
	var res tree.Result
	env := tree.Env{Index: c.Index, Term: c.Term, TimeMs: c.TimeMs, Origin: c.Origin}
	last := s.tree.LastZxid()
	for ; s.tree.NextProposed(env, &cmd, &res); last = s.tree.LastZxid() {
		s.applied(&c, &cmd, &res)
		s.answered(&res)
	}
	s.standby.continues(last, s.tree.LastZxid())
	s.followChanged(false)
	s.log.Info("ZooKeeper has handed over to this ensemble, which has the say once a majority of its old voters has agreed", "zxid", hex(s.tree.LastZxid()))
}

// imported tells of a transaction of ZooKeeper's what it means to sessions.
func (s *Server) imported(x *tree.Txn, res *tree.Result) {
	if res.Code != zk.OK {
		return
	}
	switch x.Type {
	case zk.OpCreateSession:
		s.lead.SessionOpened(x.Session, x.Timeout)
	case zk.OpCloseSession:
		for _, e := range res.Closed {
			s.lead.SessionEnded(e.ID)
			if c := s.sessionConn(e.ID); c != nil && s.following.asked[res.Answers] == nil {
				c.kill("its session has ended at ZooKeeper")
			}
		}
	}
}

// reach tells w when this server has applied everything that was acknowledged to anybody before the call. session is whose
// question it is; 0: nobody's.
func (s *Server) reach(session int64, w replica.Waiter) {
	if !s.following.on.Load() || session == 0 && s.following.silent.Load() {
		s.rep.ReadIndex(w)
		return
	}
	cmd := tree.Command{Kind: tree.KindSync, Session: session}
	if err := s.rep.TryPropose(cmd.Append(nil), w); err != nil {
		w.Done(nil, err)
	}
}

// followed is the server as package follow sees it.
type followed Server

// Leads implements follow.Ensemble.
func (h *followed) Leads() (term uint64, leads bool) {
	s := (*Server)(h)
	term = s.leadsIn.Load()
	return term, term != 0
}

// Read implements follow.Ensemble.
func (h *followed) Read(do func(*tree.Tree)) {
	h.treeMu.RLock()
	defer h.treeMu.RUnlock()
	do(h.tree)
}

// Propose implements follow.Ensemble.
func (h *followed) Propose(command []byte, done func(zk.Code, error)) error {
	if done == nil {
		return h.rep.Propose(command, nil)
	}
	return h.rep.Propose(command, outcome(done))
}

// outcome is a waiter that wants to know the code.
type outcome func(zk.Code, error)

// Done implements replica.Waiter.
func (f outcome) Done(result any, err error) {
	code := zk.OK
	if r, ok := result.(*tree.Result); ok && r != nil {
		code = r.Code
	}
	f(code, err)
}

// note remembers for the next ping that a session was heard from.
func (f *following) note(session int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.heard == nil {
		f.heard = make(map[int64]bool)
	}
	f.heard[session] = true
}

// Heard implements follow.Ensemble.
func (h *followed) Heard() iter.Seq2[int64, int32] {
	f := &h.following
	f.mu.Lock()
	heard := f.heard
	f.heard = nil
	f.mu.Unlock()
	return func(yield func(int64, int32) bool) {
		h.treeMu.RLock()
		defer h.treeMu.RUnlock()
		for id := range heard { // ZooKeeper does not care for their order
			if i, ok := h.tree.Session(id); ok && !yield(id, i.TimeoutMs) {
				return
			}
		}
	}
}

// Go implements follow.Ensemble.
func (h *followed) Go(f func()) { h.spawn(f) }

// Wait implements follow.Ensemble.
func (h *followed) Wait(b *follow.Bell, d time.Duration) bool {
	receive(&h.runner, b.C, d)
	return !h.isClosed()
}

// Ring implements follow.Ensemble.
func (h *followed) Ring(b *follow.Bell) {
	select {
	case b.C <- struct{}{}:
		if h.rt != nil {
			h.rt.Wake(b.C)
		}
	default:
	}
}

// Now implements follow.Ensemble.
func (h *followed) Now() time.Time { return h.clock() }

var _ follow.Ensemble = (*followed)(nil)
