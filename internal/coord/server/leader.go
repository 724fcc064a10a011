package server

import (
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"gopherwood/internal/coord/state/leadership"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/member"
	"gopherwood/zk"
)

// What this server does for the ensemble: package leadership decides it, and this file tells it what happens and carries out
// what it says. All methods but report and runSweeper belong to the loop goroutine.

// newLeader makes the part that decides.
func (s *Server) newLeader() *leadership.Leader {
	o := leadership.Options{
		Configured: s.configured, StartedMs: s.Started.UnixMilli(),
		TickMs: s.cfg.TickMs, PauseMs: leaderPause(&s.cfg).Milliseconds(), ReportMs: s.reportEvery().Milliseconds(),
		Heard: s.migration.Heard, ReapMs: s.cfg.ReapInterval.Milliseconds(), MaxReap: s.cfg.MaxReap, LeastVotes: s.cfg.leastVotes(), NoClientAddrs: s.cfg.NoClientAddr,
		Log: s.log, Often: s.noisy.info,
	}
	if !s.cfg.Manual {
		o.MonotonicMs = func() int64 { return s.Age().Milliseconds() }
	}
	return leadership.New(o, (*leaderHost)(s), s.Tree)
}

// leaderPause is the gap between two ticks above which a leader concludes that it was paused.
func leaderPause(cfg *Config) time.Duration { return ms(cfg.MinSessionTimeoutMs) / 4 }

// leastVotes is how many voters a reconfig has to leave.
func (c *Config) leastVotes() int {
	if c.StandaloneOff {
		return 1
	}
	return 2
}

// leaderHost is the server as its leader's part sees it.
type leaderHost Server

// Propose implements leadership.Host.
func (h *leaderHost) Propose(c *tree.Command, done func()) error {
	if done == nil {
		return h.rep.TryPropose(c.Append(nil), nil)
	}
	return h.rep.TryPropose(c.Append(nil), replica.WaiterFunc(func(any, error) { done() }))
}

// Reconfigure implements leadership.Host.
func (h *leaderHost) Reconfigure(target member.Lines, done func(zk.Code, error)) {
	var members []replica.Member
	for _, id := range target.IDs() {
		line := target[id]
		addr := line.PeerAddr()
		if line.Unspecified() {
			addr = "" // keep the address at which the server is reached
		}
		members = append(members, replica.Member{ServerID: member.Inside(id), PeerAddr: addr, ClientAddr: line.ClientListen(), Observer: line.Observer})
	}
	h.rep.BeginReconfigure(members, func(err error) {
		done(reconfigOutcome(err))
	})
}

// reconfigOutcome is what a client and the leader's part are told of a change of members that was begun, or not.
func reconfigOutcome(err error) (zk.Code, error) {
	switch absent, isAbsent := errors.AsType[*replica.NotSyncedError](err); {
	case err == nil:
		return zk.OK, nil
	case errors.Is(err, replica.ErrNotLeader):
		return leadership.AskAgain, err
	case errors.Is(err, replica.ErrReconfigInProgress):
		return zk.ErrReconfigInProgress, err
	case isAbsent:
		return zk.ErrNewConfigNoQuorum, &leadership.AbsentError{Servers: member.Numbers(absent.Servers), Err: err}
	}
	return zk.ErrBadArguments, err
}

// Reached implements leadership.Host.
func (h *leaderHost) Reached() string { return h.rep.Reached() }

// Tell implements leadership.Host.
func (h *leaderHost) Tell(to member.ID, data []byte) {
	if l := h.lead.Leadership(); l.Mine && to == l.Leader {
		h.outcomes.take(&h.Runner, data)
		h.contact.take(data)
		return
	}
	h.rep.ToMember(to, data)
}

// LeaderChanged implements replica.LeaderObserver.
func (s *Server) LeaderChanged(l replica.Leadership) {
	was := s.lead.Leadership()
	now := leadership.Leadership{Leader: l.Leader, Term: l.Term, Mine: l.Mine}
	s.noteElection(was.Leader, now.Leader)
	s.SetLeader(now.Leader)
	defer s.migration.LeaderChanged()
	begins := now.Mine && (!was.Mine || was.Term != now.Term)
	if begins {
		s.log.Info("this server is the leader", "term", now.Term, "sessions", s.Tree.SessionCount())
	}
	s.lead.LeaderChanged(now)
	if begins || !now.Mine && was.Mine {
		s.SetLeading(now.Mine)
	}
	if s.LeaderTerm.Store(0); now.Mine {
		s.LeaderTerm.Store(now.Term)
	}
	switch {
	case now.Leader == was.Leader:
	case now.Leader == 0:
		s.log.Warn("there is no leader; writes are blocked until one is elected", "term", now.Term, "leader", "none")
	case now.Leader.Number() != s.cfg.ID:
		s.log.Info("another server is the leader", "term", now.Term, "leader", now.Leader.Number())
	}
}

// noteElection counts the times without a leader.
func (s *Server) noteElection(was, now member.ID) {
	switch {
	case now == 0 && was != 0:
		s.stats.Looked.Add(1) // and once at the start, see New
		s.loop.lostNs = s.Nanos()
	case now != 0 && was == 0 && s.isMember() && !s.observes.Load(): // others elect nobody
		s.stats.Elections.Add(1, time.Duration(s.Nanos()-s.loop.lostNs))
	}
}

// MembersChanged implements replica.MembersObserver.
func (s *Server) MembersChanged(members []replica.Member, joint bool) {
	var known []leadership.Member
	s.observes.Store(!slices.ContainsFunc(members, func(m replica.Member) bool { return member.Number(m.ServerID) == s.cfg.ID && !m.Learner }))
	for _, m := range members {
		voted := slices.ContainsFunc(members, func(o replica.Member) bool { return o.ServerID == m.ServerID && !o.Learner })
		if m.Learner && voted {
			continue // it is about to take its lost predecessor's place
		}
		known = append(known, leadership.Member{Server: member.Number(m.ServerID), PeerAddr: m.PeerAddr, ClientAddr: m.ClientAddr, Observer: m.Observer, Guest: m.Learner && !m.Observer})
	}
	s.memory.Members = slices.Clone(members)
	s.lead.MembersChanged(known, joint)
	i := slices.IndexFunc(known, func(m leadership.Member) bool { return m.Server == s.cfg.ID && !m.Guest })
	if i < 0 || known[i].ClientAddr == "" || known[i].ClientAddr == s.Client() {
		return
	}
	s.movedTo.Store(&known[i].ClientAddr)
	if s.cfg.ClientMoved != nil {
		s.cfg.ClientMoved(known[i].ClientAddr)
	}
}

// Client is where clients reach this server: what a reconfig has said, or the configuration; "" if it does not know.
func (s *Server) Client() string {
	if moved := s.movedTo.Load(); moved != nil {
		return *moved
	}
	return s.cfg.ClientAddr
}

// Tick implements replica.Ticker.
func (s *Server) Tick(nowMs int64) {
	s.lead.Clock(nowMs)
	if s.Attached.Load() {
		s.lead.Tick()
	}
	s.tickMs.Store(nowMs)
	s.memory.Tick()
}

// MayIdle returns replica.Config.MayIdle. Ticks may come late unless memory needs watching, or the settings ask for
// short times: a leader must not take its own sleep for a pause.
func MayIdle(s *Server) func() bool {
	if min(leaderPause(&s.cfg), s.cfg.ReapInterval) < minIdlePause {
		return nil
	}
	return func() bool { return !s.memory.NeedsTicks(s.connCount.Load() > 0) }
}

// Message implements node.MessageHandler: a datagram has come.
func (s *Server) Message(from member.ID, data []byte) {
	s.outcomes.take(&s.Runner, data)
	s.contact.take(data)
	s.memory.Receive(from, data)
	s.lead.Message(from, data)
}

// reportEvery is how often every server reports to the leader.
func (s *Server) reportEvery() time.Duration {
	return min(max(ms(s.cfg.MinSessionTimeoutMs)/8, 50*time.Millisecond), 500*time.Millisecond)
}

// report tells the leader which sessions were heard from, and where clients reach this server.
func (s *Server) report(heard []int64) {
	for data := range leadership.SessionReports(heard) {
		s.rep.ToLeader(data)
	}
	if data := leadership.AddressReport(s.Client()); data != nil {
		s.rep.ToLeader(data)
	}
}

// runSweeper deletes container and TTL nodes between the replica's ticks. It runs only if Config.ReapInterval is
// shorter than a tick, as it is in the tests of many applications. It reaches the loop goroutine through a barrier, so
// a leader without a quorum does not queue deletions.
func (s *Server) runSweeper() {
	var pending atomic.Bool // a barrier has not completed yet
	sweep := replica.WaiterFunc(func(_ any, err error) {
		if err == nil { // this is the loop goroutine
			// This server's clock may be ahead of the majority's, which the ticks follow.
			s.lead.Sweep(min(s.Now().UnixMilli(), s.LogTime().NowMs()+replicaTick.Milliseconds()))
		}
		pending.Store(false)
	})
	for s.Sleep(s.cfg.ReapInterval) {
		if s.IsLeading() && pending.CompareAndSwap(false, true) {
			s.rep.ReadIndex(sweep)
		}
	}
}
