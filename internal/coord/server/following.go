package server

import (
	"iter"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/coord/migration/follow"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/member"
	"gopherwood/zk"
)

// While a ZooKeeper ensemble has the say, clients are served as ever: reads here, and what they write goes through the log
// as an ask, whose waiter is kept here until ZooKeeper's transaction comes (internal/coord/state/tree/follow.go, package follow).

// following is what a server has for that.
type following struct {
	follower atomic.Pointer[follow.Follower] // nil: nobody was ever to be followed
	on       atomic.Bool                     // ZooKeeper is the source of truth
	silent   atomic.Bool                     // or it had, or is to have: nobody answers there
	number   atomic.Uint64                   // this server's among ZooKeeper's, for session ids; 0: its own

	// owned by the loop
	asked    map[uint64]replica.Waiter // of this server's clients, by ask
	awaits   bool                      // this server serves once there is something of ZooKeeper's
	returned bool                      // it serves nobody: what is here goes back to ZooKeeper

	mu    sync.Mutex
	heard map[int64]bool // sessions heard from since the last ping; guarded by mu
}

// reasonReturned is why clients are let go.
const reasonReturned = "rollback: this ensemble's data is being handed back to ZooKeeper"

// Following says how it goes with the ZooKeeper that is followed; false: none is.
func (m *Migration) Following() (a follow.Status, state tree.Following, on bool) {
	m.srv.treeMu.RLock()
	state, on = m.srv.tree.Following()
	m.srv.treeMu.RUnlock()
	if f := m.following.follower.Load(); f != nil {
		a = f.Status()
	}
	return a, state, on
}

// awaitsZooKeeper says whether clients would find nothing here, and ZooKeeper's data a moment later.
func (m *Migration) awaitsZooKeeper() bool {
	return m.srv.cfg.Follow != nil && m.srv.tree.LastZxid() == 0 && !m.srv.tree.Follows()
}

// hold keeps the waiter of a command that ZooKeeper has to answer. false: result is the answer.
func (m *Migration) hold(w replica.Waiter, result any) bool {
	r, _ := result.(*tree.Result)
	if r == nil || r.Asked == 0 {
		return false
	}
	if m.following.asked == nil {
		m.following.asked = make(map[uint64]replica.Waiter)
	}
	m.following.asked[r.Asked] = w
	return true
}

// answered gives an answer to who waits for it.
func (m *Migration) answered(res *tree.Result) {
	if w := m.following.asked[res.Answers]; w != nil {
		delete(m.following.asked, res.Answers)
		if m.srv.cfg.Audit != nil && len(res.Command) > 0 {
			m.srv.auditAsked(res)
		}
		w.Done(res, nil)
	}
}

// followChanged notes who has the say, behind a command or a snapshot that may have changed it.
func (m *Migration) followChanged(whole bool) {
	f := &m.following
	m.standbyChanged(whole)
	state, on := m.srv.tree.Following()
	f.on.Store(on)
	if silent := state.Elected || state.Returned; f.silent.Swap(silent) != silent && silent {
		for n, w := range f.asked { // in any order: whether this server is in touch is for the ensemble to say from here on
			if q, ok := w.(*probe); ok {
				delete(f.asked, n)
				q.Done(nil, replica.ErrOutcomeUnknown)
			}
		}
	}
	f.number.Store(0)
	if lines := m.standby.theirs.Load(); lines != nil { // their servers go on giving out ids, too
		f.number.Store(follow.Number(m.srv.cfg.ID, *lines))
	} else if on {
		lines, _ := member.ParseConfig(state.Source)
		f.number.Store(follow.Number(m.srv.cfg.ID, lines))
	}
	if whole { // what was asked is void
		for n, w := range f.asked { // in any order: their connections end
			delete(f.asked, n)
			w.Done(nil, replica.ErrOutcomeUnknown)
		}
	}
	switch {
	case on && state.Returned:
		if f.returned = true; m.srv.caughtUp.Load() {
			m.srv.setCaughtUp(false)
			m.srv.killAll(reasonReturned)
		}
	case f.awaits && on, f.returned:
		f.awaits, f.returned = false, false
		m.srv.setCaughtUp(true)
	}
}

// carryOut carries out what ZooKeeper has left unanswered when it lost the say.
func (m *Migration) carryOut(c replica.Command) {
	var cmd tree.Command
	var res tree.Result
	env := envOf(m.srv.tree, &c)
	for before := m.srv.tree.LastZxid(); m.srv.tree.NextAsk(&env, &cmd, &res); before = m.srv.tree.LastZxid() {
		m.keepTxns(before, &env, &cmd, &res)
		c.Origin = member.ID(env.Origin)
		m.srv.applied(&c, &cmd, &res)
		m.answered(&res)
	}
	m.followChanged(false)
	m.srv.lead.Restored()
	m.srv.log.Info("cutover complete: this ensemble is now the source of truth instead of ZooKeeper", "zxid", hex(m.srv.tree.LastZxid()))
}

// carryElected carries out what ZooKeeper had proposed when its voters became this ensemble's servers.
func (m *Migration) carryElected(c replica.Command) {
	var cmd tree.Command
	var res tree.Result
	env := envOf(m.srv.tree, &c)
	last := m.srv.tree.LastZxid()
	for ; m.srv.tree.NextProposed(env, &cmd, &res); last = m.srv.tree.LastZxid() {
		m.srv.applied(&c, &cmd, &res)
		m.answered(&res)
	}
	m.standby.continues(last, m.srv.tree.LastZxid())
	m.followChanged(false)
	m.srv.log.Info("ZooKeeper has handed over; this ensemble becomes the source of truth once a majority of the old voters has acknowledged", "zxid", hex(m.srv.tree.LastZxid()))
}

// imported tells of a transaction of ZooKeeper's what it means to sessions.
func (m *Migration) imported(x *tree.Txn, res *tree.Result) {
	if res.Code != zk.OK {
		return
	}
	switch x.Type {
	case zk.OpCreateSession:
		m.srv.lead.SessionOpened(x.Session, x.Timeout)
	case zk.OpCloseSession:
		for _, e := range res.Closed {
			m.srv.lead.SessionEnded(e.ID)
			if c, _ := m.srv.forgetSession(e.ID); c != nil && m.following.asked[res.Answers] == nil {
				c.kill("its session has ended at ZooKeeper")
			}
		}
	}
}

// reach tells w when this server has applied everything that was acknowledged to anybody before the call. session is whose
// question it is; 0: nobody's.
func (m *Migration) reach(session int64, w replica.Waiter) {
	if !m.following.on.Load() || session == 0 && m.following.silent.Load() {
		m.srv.rep.ReadIndex(w)
		return
	}
	cmd := tree.Command{Kind: tree.KindSync, Session: session}
	if err := m.srv.rep.TryPropose(cmd.Append(nil), w); err != nil {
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
	f := &h.migration.following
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
func (h *followed) Wait(b *follow.Signal, d time.Duration) bool {
	receive(&h.runner, b.C, d)
	return !h.isClosed()
}

// Notify implements follow.Ensemble.
func (h *followed) Notify(b *follow.Signal) {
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
