package server

import (
	"time"

	"gopherwood/internal/coord/server/metrics"
	"gopherwood/internal/coord/state"
	"gopherwood/internal/coord/state/leadership"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/state/watch"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/task"
)

// What a server tells people and monitors of itself; package adminserver puts it into words. Nothing here is called by the
// loop goroutine.

// Account is a server's figures at one moment. Stats and Operations go on counting.
type Account struct {
	Mode       string // see Server.Mode
	Leader     int64  // the number of the server that leads; -1: none is known
	LeadingFor time.Duration
	Uptime     time.Duration
	ClientAddr string       // "host:port" where clients reach this server
	Members    member.Lines // of the ensemble, as /zookeeper/config has them or, before it is written, the configuration

	// the state
	Zxid                        int64
	DataBytes                   int64 // about
	Nodes, Ephemerals, Sessions int
	Quotas                      QuotaFigures

	// this server's clients
	Connections int64
	Outstanding int64 // writes and syncs that are not answered yet
	Watches     watch.Counts
	DropChance  float64         // share of new connections that are dropped at random
	Deficit     metrics.Summary // tokens that were gone from the bucket when a connection took some

	Stats         *Stats
	SlowRequests  int64
	Reads, Writes *metrics.Latency
	Operations    []Operation
	Stages        *[metrics.StageCount]metrics.Latency // of writes; nil if they are not observed
}

// Operation is the figures of one kind of request.
type Operation struct {
	Name    string
	Count   int64
	Latency *metrics.Latency // nil if it is not observed
}

// Account may take as long as a batch of the log, and as an answer of the replica.
func (s *Server) Account() *Account {
	a := &Account{
		Mode: s.Mode(), Leader: -1, LeadingFor: s.LeadingFor(), Uptime: s.Age(), ClientAddr: s.Client(),
		Quotas: quotaFigures(&s.Store, s.quotaRefused.Counts()), Connections: s.connCount.Load(), Outstanding: s.outstanding.Load(), DropChance: s.tokens.DropChance(), Deficit: s.tokens.Deficit.Summary(),
		Stats: &s.stats, SlowRequests: s.slow.Total(),
	}
	if id := member.ID(s.LeaderID.Load()); id != 0 {
		a.Leader = int64(id.Number())
	}
	s.Read(func(t *tree.Tree) {
		a.Zxid, a.DataBytes, a.Nodes, a.Ephemerals, a.Sessions = t.LastZxid(), t.ApproximateDataSize(), t.NodeCount(), t.EphemeralCount(), t.SessionCount()
		a.Members, _ = member.ParseConfig(string(configOf(t)))
	})
	if len(a.Members) == 0 {
		a.Members = s.configured
	}
	s.watches.mu.Lock()
	a.Watches = s.watches.table.Counts()
	s.watches.mu.Unlock()
	a.Reads, a.Writes = s.observed.latencies()
	if s.observed.on {
		a.Stages = &s.observed.stages
	}
	for slot, info := range opTable {
		if info.metric == "" {
			continue
		}
		op := Operation{Name: info.metric, Count: s.stats.ops[slot].Load()}
		if s.observed.on {
			op.Latency = &s.observed.ops[slot]
		}
		a.Operations = append(a.Operations, op)
	}
	return a
}

// Mode is what srvr calls the server's role: standalone, leader, follower, observer read-only or, without a leader,
// looking.
func (s *Server) Mode() string {
	leader := member.ID(s.LeaderID.Load())
	switch {
	case s.cfg.alone():
		return "standalone"
	case s.IsReadOnly():
		return "read-only"
	case leader == 0:
		return "looking"
	case leader.Number() == s.cfg.ID:
		return "leader"
	case s.rep.Status().Role == "learner":
		return "observer" // has no vote: it joined instead of a server that lost its disk, and is catching up
	}
	return "follower"
}

// IsDraining says whether it is shutting down.
func (s *Server) IsDraining() bool { return s.draining.Load() }

// Replica is what Attach was given; nil before it.
func (s *Server) Replica() Replicator {
	if !s.Attached.Load() {
		return nil
	}
	return s.rep
}

// Config is the server's configuration with all defaults.
func (s *Server) Config() Config { return s.cfg }

// Talkers says who asks for what; nil if nobody counts it.
func (s *Server) Talkers() *metrics.Talkers { return s.top }

// SlowRequests are the last requests that took long, the newest first.
func (s *Server) SlowRequests() []metrics.SlowRequest { return s.slow.Recent() }

// OutOfTouch is for how long nothing has proven that this server knows what was acknowledged elsewhere; 0 for one that is alone.
func (s *Server) OutOfTouch() time.Duration {
	if s.cfg.alone() {
		return 0
	}
	return s.contact.silence(time.Duration(s.Nanos()), 0)
}

// LastSnapshot is the last snapshot that was written or taken over: when, and of which zxid. The zero time: none.
func (s *Server) LastSnapshot() (zxid int64, at time.Time) {
	if last := s.lastSnapshot.Load(); last != nil {
		return last.zxid, last.at
	}
	return 0, time.Time{}
}

// Expiries are the sessions by when they are due, in ms since 1970; at most limit. ok is false on a server that does
// not lead, or that gets no answer in time from the loop goroutine, which alone knows: then nobody here does.
func (s *Server) Expiries(limit int) (due map[int64][]int64, ok bool) {
	if !s.Attached.Load() || s.LeadingFor() == 0 {
		return nil, false
	}
	answer := make(chan map[int64][]int64, 1)
	s.rep.ReadIndex(replica.WaiterFunc(func(_ any, err error) { // on the loop goroutine, unless it has failed
		if err != nil || !s.lead.Leadership().Mine {
			task.Post(&s.Runner, answer, nil)
			return
		}
		due, n := make(map[int64][]int64), 0
		s.lead.Expiries(func(id, dueMs int64) bool {
			due[dueMs] = append(due[dueMs], id)
			n++
			return n < limit
		})
		task.Post(&s.Runner, answer, due)
	}))
	due, _ = task.Receive(&s.Runner, answer, askLoopTimeout)
	return due, due != nil
}

// Watched are this server's watches: which session watches which paths, until more returns false for one.
// Connections that have gone meanwhile are left out. more is called under watchGuard.mu.
func (s *Server) Watched(more func(path string) bool) map[int64][]string {
	paths := make(map[watch.Handle][]string)
	s.watches.mu.Lock()
	s.watches.table.Walk(func(h watch.Handle, path string, _ watch.Kind) bool {
		paths[h] = append(paths[h], path)
		return more(path)
	})
	s.watches.mu.Unlock()
	all := make(map[int64][]string)
	for _, c := range s.conns() {
		c.mu.Lock()
		id := c.session
		c.mu.Unlock()
		if id != 0 && paths[c.handle] != nil {
			all[id] = append(all[id], paths[c.handle]...)
		}
	}
	return all
}

// WatchedBy are the paths that a session watches whose client is connected here; at most limit.
func (s *Server) WatchedBy(session int64, limit int) (paths []string) {
	c := s.sessionConn(session)
	if c == nil {
		return nil
	}
	s.watches.mu.Lock()
	defer s.watches.mu.Unlock()
	s.watches.table.WalkOf(c.handle, func(path string) bool {
		paths = append(paths, path)
		return len(paths) < limit
	})
	return paths
}

// ResetStats begins to count anew what srst says.
func (s *Server) ResetStats() {
	s.stats.reset()
	s.observed.reset()
}

// EnsembleConfig is the data of /zookeeper/config.
func (s *Server) EnsembleConfig() (data string) {
	s.Read(func(t *tree.Tree) { data = string(configOf(t)) })
	return data
}

// configOf is the data of /zookeeper/config.
func configOf(t *tree.Tree) []byte {
	data, _, _ := t.Get(leadership.ConfigPath, state.SuperAuth)
	return data
}

// Listed is what /zookeeper/config says, or is about to.
func (s *Server) Listed() string {
	data := s.EnsembleConfig()
	if data == "" && !s.cfg.alone() {
		return s.configured.String()
	}
	return data
}

// Configured are the members as this server's configuration names them.
func (s *Server) Configured() member.Lines { return s.configured }
