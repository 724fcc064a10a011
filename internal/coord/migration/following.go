package migration

import (
	"fmt"
	"iter"
	"sync"
	"sync/atomic"

	"gopherwood/internal/coord/migration/follow"
	"gopherwood/internal/coord/state"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/task"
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

	heard sessionSet // sessions heard from since the last ping
}

// ReasonReturned is why clients are let go.
const ReasonReturned = "rollback: this ensemble's data is being handed back to ZooKeeper"

// Following says how it goes with the ZooKeeper that is followed; false: none is.
func (m *Migration) Following() (a follow.Status, state tree.Following, on bool) {
	m.cfg.Store.Mu.RLock()
	state, on = m.cfg.Store.Tree.Following()
	m.cfg.Store.Mu.RUnlock()
	if f := m.following.follower.Load(); f != nil {
		a = f.Status()
	}
	return a, state, on
}

// IsFollowing reports whether ZooKeeper is the source of truth.
func (m *Migration) IsFollowing() bool { return m.following.on.Load() }

// IsActive reports whether ZooKeeper is the source of truth, or stands by.
func (m *Migration) IsActive() bool { return m.IsFollowing() || m.standby.theirs.Load() != nil }

// Probe is a waiter that only wants to know whether this server is in touch with the ensemble.
type Probe interface {
	replica.Waiter
	IsProbe()
}

// awaitsZooKeeper says whether clients would find nothing here, and ZooKeeper's data a moment later.
func (m *Migration) awaitsZooKeeper() bool {
	return m.cfg.Follow != nil && m.cfg.Store.Tree.LastZxid() == 0 && !m.cfg.Store.Tree.Follows()
}

// Hold keeps the waiter of a command that ZooKeeper has to answer. false: result is the answer.
func (m *Migration) Hold(w replica.Waiter, result any) bool {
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
		m.cfg.Clients.Answered(res)
		w.Done(res, nil)
	}
}

// StateChanged notes who has the say, behind a command or a snapshot that may have changed it.
func (m *Migration) StateChanged(whole bool) {
	f := &m.following
	m.standbyChanged(whole)
	state, on := m.cfg.Store.Tree.Following()
	f.on.Store(on)
	if silent := state.Elected || state.Returned; f.silent.Swap(silent) != silent && silent {
		for n, w := range f.asked { // in any order: whether this server is in touch is for the ensemble to say from here on
			if q, ok := w.(Probe); ok {
				delete(f.asked, n)
				q.Done(nil, replica.ErrOutcomeUnknown)
			}
		}
	}
	f.number.Store(0)
	if lines := m.standby.theirs.Load(); lines != nil { // their servers go on giving out ids, too
		f.number.Store(follow.Number(m.cfg.ID, *lines))
	} else if on {
		lines, _ := member.ParseConfig(state.Source)
		f.number.Store(follow.Number(m.cfg.ID, lines))
	}
	if whole { // what was asked is void
		for n, w := range f.asked { // in any order: their connections end
			delete(f.asked, n)
			w.Done(nil, replica.ErrOutcomeUnknown)
		}
	}
	switch {
	case on && state.Returned:
		f.returned = true
		if m.cfg.Readiness.CaughtUp.Load() {
			m.cfg.Readiness.SetCaughtUp(false)
			m.cfg.Clients.DisconnectAll(ReasonReturned)
		}
	case f.awaits && on, f.returned:
		f.awaits, f.returned = false, false
		m.cfg.Readiness.SetCaughtUp(true)
	}
}

// applyUnanswered carries out what ZooKeeper has left unanswered when it lost the say.
func (m *Migration) applyUnanswered(c replica.Command) {
	var cmd tree.Command
	var res tree.Result
	env := state.EnvOf(m.cfg.Store.Tree, &c)
	for before := m.cfg.Store.Tree.LastZxid(); m.cfg.Store.Tree.NextAsk(&env, &cmd, &res); before = m.cfg.Store.Tree.LastZxid() {
		m.keepTxns(before, &env, &cmd, &res)
		c.Origin = member.ID(env.Origin)
		m.cfg.Clients.Applied(&c, &cmd, &res)
		m.answered(&res)
	}
	m.StateChanged(false)
	m.cfg.Leader.Restored()
	m.cfg.Log.Info("cutover complete: this ensemble is now the source of truth instead of ZooKeeper", "zxid", fmt.Sprintf("%#x", m.cfg.Store.Tree.LastZxid()))
}

// applyProposed carries out what ZooKeeper had proposed when its voters became this ensemble's servers.
func (m *Migration) applyProposed(c replica.Command) {
	var cmd tree.Command
	var res tree.Result
	env := state.EnvOf(m.cfg.Store.Tree, &c)
	last := m.cfg.Store.Tree.LastZxid()
	for ; m.cfg.Store.Tree.NextProposed(env, &cmd, &res); last = m.cfg.Store.Tree.LastZxid() {
		m.cfg.Clients.Applied(&c, &cmd, &res)
		m.answered(&res)
	}
	m.standby.continues(last, m.cfg.Store.Tree.LastZxid())
	m.StateChanged(false)
	m.cfg.Log.Info("ZooKeeper has handed over; this ensemble becomes the source of truth once a majority of the old voters has acknowledged", "zxid", fmt.Sprintf("%#x", m.cfg.Store.Tree.LastZxid()))
}

// Imported tells of a transaction of ZooKeeper's what it means to sessions.
func (m *Migration) Imported(x *tree.Txn, res *tree.Result) {
	if res.Code != zk.OK {
		return
	}
	switch x.Type {
	case zk.OpCreateSession:
		m.cfg.Leader.SessionOpened(x.Session, x.Timeout)
	case zk.OpCloseSession:
		for _, e := range res.Closed {
			m.cfg.Leader.SessionEnded(e.ID)
			reason := "its session has ended at ZooKeeper"
			if m.following.asked[res.Answers] != nil {
				reason = "" // its client has asked for that, and waits for the answer
			}
			m.cfg.Clients.EndSession(e.ID, reason)
		}
	}
}

// Barrier tells w when this server has applied everything that was acknowledged to anybody before the call. session is whose
// question it is; 0: nobody's.
func (m *Migration) Barrier(session int64, w replica.Waiter) {
	if !m.following.on.Load() || session == 0 && m.following.silent.Load() {
		m.cfg.Ensemble.ReadIndex(w)
		return
	}
	cmd := tree.Command{Kind: tree.KindSync, Session: session}
	if err := m.cfg.Ensemble.TryPropose(cmd.Append(nil), w); err != nil {
		w.Done(nil, err)
	}
}

// followerHost is the server as package follow sees it.
type followerHost struct {
	*task.Runner
	m *Migration
}

// Leads implements follow.Ensemble.
func (h followerHost) Leads() (term uint64, leads bool) {
	term = h.m.cfg.Readiness.LeaderTerm.Load()
	return term, term != 0
}

// Read implements follow.Ensemble.
func (h followerHost) Read(do func(*tree.Tree)) { h.m.cfg.Store.Read(do) }

// Propose implements follow.Ensemble.
func (h followerHost) Propose(command []byte, done func(zk.Code, error)) error {
	if done == nil {
		return h.m.cfg.Ensemble.Propose(command, nil)
	}
	return h.m.cfg.Ensemble.Propose(command, outcome(done))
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

// sessionSet collects sessions from several goroutines.
type sessionSet struct {
	mu  sync.Mutex
	ids map[int64]bool
}

func (s *sessionSet) add(id int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ids == nil {
		s.ids = make(map[int64]bool)
	}
	s.ids[id] = true
}

// take empties the set, and returns what it had.
func (s *sessionSet) take() map[int64]bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	ids := s.ids
	s.ids = nil
	return ids
}

// Heard implements follow.Ensemble.
func (h followerHost) Heard() iter.Seq2[int64, int32] {
	heard := h.m.following.heard.take()
	return func(yield func(int64, int32) bool) {
		h.m.cfg.Store.Mu.RLock()
		defer h.m.cfg.Store.Mu.RUnlock()
		for id := range heard { // ZooKeeper does not care for their order
			if i, ok := h.m.cfg.Store.Tree.Session(id); ok && !yield(id, i.TimeoutMs) {
				return
			}
		}
	}
}
