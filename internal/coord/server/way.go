package server

import (
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/coord/server/metrics"
	"gopherwood/internal/coord/state/leadership"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/meter"
	"gopherwood/internal/platform/member"
	"gopherwood/zk"
)

// Way is how long commands take from the leader's stamp, by the leader's clock in whole ms, to each stage on this
// server, and from there on. Commands from before the server had caught up are left out.
type Way struct {
	Received  metrics.Latency // into this server's log; not as the leader
	Synced    metrics.Latency // onto this server's disk
	Quorum    metrics.Latency // as the leader: until they are committed
	Committed metrics.Latency // until this server knows that they are committed; not as the leader
	Applied   metrics.Latency // until this server applies them

	Own, Others metrics.Latency // from there to the end of their batch: of this server's clients, and of others
	Batches     metrics.Latency // likewise, once for each batch
}

// measureWay adds an entry's times, once for all of its commands.
func (s *Server) measureWay(e *entryStages) {
	n := e.commands
	if e.commands = 0; n == 0 || !s.CaughtUp.Load() {
		return
	}
	w, began := &s.stats.Way, s.loop.began
	sinceStamp := func(t time.Time) time.Duration { return ms(t.UnixMilli() - e.stampMs) }
	add := func(l *metrics.Latency, d time.Duration) {
		if d >= 0 { // clocks differ
			l.Add(n, d)
		}
	}
	add(&w.Applied, sinceStamp(began))
	if !s.isMember() {
		return
	}
	t := s.rep.Times(e.index)
	leads := s.lead.Leadership().Mine
	if !leads {
		add(&w.Committed, sinceStamp(began))
	}
	switch {
	case t.Logged.IsZero(), s.observes.Load(): // long ago, or in a snapshot; and observers are asked for no vote
		return
	case leads:
		add(&w.Quorum, began.Sub(t.Logged))
	default:
		add(&w.Received, sinceStamp(t.Logged))
	}
	if !t.Synced.IsZero() {
		add(&w.Synced, sinceStamp(t.Synced))
	}
}

// measureBatch adds how long it took to apply a batch, which holds so many writes of this server's clients.
func (s *Server) measureBatch(writes, endNs int64) {
	l := &s.loop
	if l.applied == 0 || !s.isMember() || !s.CaughtUp.Load() {
		return
	}
	w, took := &s.stats.Way, s.Started.Add(time.Duration(endNs)).Sub(l.began)
	w.Batches.Add(1, took)
	w.Own.Add(writes, took)
	w.Others.Add(max(0, l.applied-writes), took)
}

// countAway counts a time in which this server took no requests, and how long it took to catch up with the leader.
func (s *Server) countAway(away, caughtUp time.Duration) {
	if !s.isMember() {
		return
	}
	s.stats.Away.Add(1, away)
	switch {
	case member.ID(s.LeaderID.Load()).Number() == s.cfg.ID:
		s.stats.LeaderAway.Add(1, away)
	case s.observes.Load():
		s.stats.ObserverSyncs.Add(1, caughtUp)
	default:
		s.stats.FollowerSyncs.Add(1, caughtUp)
	}
}

// isMember says whether the server belongs to an ensemble of several.
func (s *Server) isMember() bool { return len(s.cfg.Members) > 1 }

// countCommands counts a batch's commands for the role in which this server applied them.
func (s *Server) countCommands(n int64) {
	if !s.CaughtUp.Load() {
		return
	}
	s.stats.Live.Add(n)
	switch {
	case !s.isMember():
	case s.lead.Leadership().Mine:
		s.stats.Led.Add(n)
	default:
		s.stats.Followed.Add(n)
		if !s.observes.Load() {
			s.stats.Voted.Add(n)
		}
	}
}

// countWritten counts the bytes that a command has written, by namespace (DataTree.updateWriteStat).
func (s *Server) countWritten(cmd *tree.Command, res *tree.Result) {
	to, l := &s.stats.Written, &s.loop
	switch cmd.Kind {
	case tree.KindConfig:
		l.written.Add(to, leadership.ConfigPath, len(cmd.Ops[0].Data))
	case tree.KindWrite, tree.KindMulti:
		if res.Code != zk.OK || cmd.Kind == tree.KindMulti && res.Failed() != zk.OK {
			return
		}
		for i := range cmd.Ops {
			if op := &cmd.Ops[i]; tree.EffectOf(op.Code) != tree.Checks && op.Code != zk.OpSetACL {
				l.written.Add(to, op.Path, len(op.Data))
			}
		}
	case tree.KindExpire, tree.KindCloseSession, tree.KindReap:
		for i := range res.Events {
			if ev := &res.Events[i]; ev.Type == zk.EventNodeDeleted {
				l.written.Add(to, ev.Path, 0)
			}
		}
	}
}

// countLooked counts what a read has seen that is not one of a burst (DataTree.updateReadStat).
func (c *conn) countLooked(path string) {
	var one metrics.NamespaceSpan
	one.Add(&c.srv.stats.Read, path, c.looked)
	one.Flush()
	chargeReply(c, path)
	c.looked = 0
}

// statBytes is what ZooKeeper counts a Stat for (DataTree.STAT_OVERHEAD_BYTES).
const statBytes = 6*8 + 5*4

// Followers is how the other members follow this server when it leads.
type Followers struct {
	Diffs, Snaps atomic.Int64   // times that one began to follow: from the log, or with a snapshot
	Sending      metrics.Spread // snapshots under way when one began to be sent

	mu sync.Mutex
	// guarded by mu, by the member's number
	acks  map[uint16]*metrics.Latency
	since map[uint16]time.Time
}

// Since is when a member began to follow; the zero time if it does not, or nobody measures.
func (f *Followers) Since(server uint16) time.Time {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.since[server]
}

// Acks is how long it takes until a member has an entry on its disk, by the member's number.
func (f *Followers) Acks() metrics.ByKey[metrics.Summary] {
	f.mu.Lock()
	defer f.mu.Unlock()
	all := metrics.ByKey[metrics.Summary]{}
	for id, l := range f.acks {
		all[strconv.FormatUint(member.Number(id), 10)] = l.Summary()
	}
	return all
}

// Followed implements meter.FollowObserver.
func (s *Server) Followed(server uint16, snapshot bool) {
	f := &s.stats.Followers
	if snapshot {
		f.Snaps.Add(1)
	} else {
		f.Diffs.Add(1)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.since[server] = s.Now()
}

// Sending implements meter.FollowObserver.
func (s *Server) Sending(snapshots int) { s.stats.Followers.Sending.Add(int64(snapshots)) }

// Acked implements meter.FollowObserver.
func (s *Server) Acked(server uint16, d time.Duration) {
	f := &s.stats.Followers
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.acks[server] == nil {
		f.acks[server] = new(metrics.Latency)
	}
	f.acks[server].Add(1, d)
}

var _ meter.FollowObserver = (*Server)(nil)
