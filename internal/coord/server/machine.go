package server

import (
	"fmt"
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	"gopherwood/internal/cluster/machine"
	"gopherwood/internal/coord/server/metrics"
	"gopherwood/internal/coord/state"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/state/watch"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/replica"
	"gopherwood/zk"
)

// The state machine: the tree, and what its changes mean to this server's clients. The methods of this file are called
// by the replica's loop goroutine alone.

// loopState belongs to the loop goroutine.
type loopState struct {
	cmd     tree.Command
	res     tree.Result
	handles []watch.Handle
	told    []*conn
	event   []byte
	dirty   []*conn // connections that got something in this batch

	long   bool // cmd and res hold on to the memory of a write that came in pieces
	entry  entryStages
	began  time.Time // of the batch's first command; only if that is observed
	lostNs int64     // Server.Nanos when there was no leader any more; 0: since the start

	lacksConfig bool       // this server serves once /zookeeper/config is written
	hasConfig   bool       // it was seen to be written
	early       []*opening // to be answered then: one for each connection at most

	clock func() int64 // Server.Nanos; constant
	nowNs int64        // it at the first Done of the batch; 0 before it

	inBatch    bool // readers are locked out
	burstBytes int  // of this batch's events in backlogs over outLow; counted only under a memory limit

	// of this batch, added to the counters at its end
	sent, answered, writes, eventBytes, applied int64
	proposal                                    metrics.Span // bytes of commands
	reply                                       metrics.Span // bytes of replies to writes
	written                                     metrics.NamespaceSpan
}

// touch notes that c has something to be sent at the end of the batch.
func (l *loopState) touch(c *conn) {
	if !c.dirty {
		c.dirty = true
		l.dirty = append(l.dirty, c)
	}
}

// since is how long ago startNs was, as of this batch.
func (l *loopState) since(startNs int64) time.Duration {
	if l.nowNs == 0 {
		l.nowNs = l.clock()
	}
	return time.Duration(l.nowNs - startNs)
}

// BeginBatch implements replica.Batcher: readers are locked out until EndBatch.
func (s *Server) BeginBatch() {
	s.Mu.Lock()
	s.loop.inBatch = true
	s.turns.Pause()
}

// EndBatch implements replica.Batcher: readers may go on, and what the batch has to say is sent.
func (s *Server) EndBatch() {
	l := &s.loop
	dirty := l.dirty
	for _, c := range dirty {
		c.dirty = false
		c.burstBytes = 0
		c.mu.Lock()
		if !c.dead {
			c.settleLocked()
		}
		c.mu.Unlock()
	}
	s.treeChanged()
	s.history.Recording.Flush()
	l.burstBytes = 0
	l.inBatch = false
	s.Mu.Unlock()
	s.migration.BatchEnded()
	if l.long {
		l.cmd, l.res, l.long = tree.Command{}, tree.Result{}, false
	}
	endNs := int64(0)
	if s.observed.on {
		endNs = s.observeBatch(l.writes)
	}
	if l.sent > 0 {
		s.stats.Sent.Add(l.sent)
	}
	if l.answered > 0 {
		s.outstanding.Add(-l.answered)
	}
	s.turns.Resume()
	if l.applied > 0 {
		s.countCommands(l.applied)
		l.written.Flush()
		l.proposal.Flush(&s.stats.Proposals)
		l.reply.Flush(&s.stats.Replies)
	}
	if l.eventBytes > 0 {
		s.stats.EventBytes.Add(l.eventBytes)
	}
	l.sent, l.answered, l.writes, l.eventBytes, l.applied, l.nowNs, l.began = 0, 0, 0, 0, 0, 0, time.Time{}
	s.flushAll(dirty, endNs)
	clear(dirty)
	l.dirty = dirty[:0]
}

// treeChanged publishes what other goroutines know of the tree without its lock. The caller holds that for writing.
func (s *Server) treeChanged() {
	s.zxid.Store(s.Tree.LastZxid())
	publish(&s.sequences.high, tree.SequencesOf(s.Tree).AnyHigh())
	publish(&s.atBaseLevel, !tree.BelowBaseLevel(s.Tree))
	s.keeper.update(s.Tree)
	if s.quotas.Update(s.Tree) {
		s.watches.mu.Lock()
		s.watches.table.CountWith(s.quotas.RestartWatchCounts())
		s.watches.mu.Unlock()
	}
	if s.Blocks.Update(s.Tree) {
		closeBlocked(s)
	}
	s.memory.Update(s.Tree)
}

// publish sets a flag that rarely changes, and otherwise leaves its readers' cache lines alone.
func publish(flag *atomic.Bool, value bool) {
	if value != flag.Load() {
		flag.Store(value)
	}
}

const (
	// flushAlone: the loop itself writes to so few connections; waking another goroutine would cost more.
	flushAlone = 2
	// flushEach is how many connections a flusher should have at least.
	flushEach = 8
	// simulatedFlushers bounds the flushers of a simulation, in which nothing may depend on the machine.
	simulatedFlushers = 4
)

// flushAll sends what the connections have, on flushers of their own if there are many.
// endNs is when they were appended; 0: nobody wants to know.
func (s *Server) flushAll(dirty []*conn, endNs int64) {
	if len(dirty) <= flushAlone {
		s.flush(dirty, endNs)
		return
	}
	flushers := simulatedFlushers
	if s.Runtime == nil {
		flushers = runtime.GOMAXPROCS(0)
	}
	parts := min(flushers, (len(dirty)+flushEach-1)/flushEach)
	conns := slices.Clone(dirty) // the loop reuses its own
	for i := range parts {
		part := conns[len(conns)*i/parts : len(conns)*(i+1)/parts]
		s.Go(func() { s.flush(part, endNs) })
	}
}

// flush is the work of one flusher. It measures how long it took since endNs, unless that is 0.
func (s *Server) flush(conns []*conn, endNs int64) {
	for _, c := range conns {
		c.flushNow()
	}
	if endNs != 0 && len(conns) > 0 {
		s.observed.stages[metrics.StageReply].Add(int64(len(conns)), time.Duration(s.Nanos()-endNs))
	}
}

// Apply implements replica.StateMachine. The result is a *tree.Result that lasts until the next Apply.
func (s *Server) Apply(c replica.Command) any {
	cmd, res := &s.loop.cmd, &s.loop.res
	if err := cmd.Decode(c.Data); err != nil {
		panic(fmt.Sprintf("server: entry %d of term %d holds a command that this version cannot read: %v", c.Index, c.Term, err))
	}
	s.nextEntry(&c)
	env := state.EnvOf(s.Tree, &c)
	s.history.Recording.Next(&c, env.TimeMs)
	s.loop.applied++
	if cmd.Kind != tree.KindLevel { // which ZooKeeper's metric has no counterpart for
		s.loop.proposal.Add(int64(len(c.Data)))
	}
	s.loop.long = s.loop.long || cmd.Kind == tree.KindPiece || cmd.Kind == tree.KindImportStaged
	before := s.Tree.LastZxid()
	s.Tree.Apply(env, cmd, res)
	if s.migration.Defers(before, &env, cmd, res) {
		return res
	}
	s.applied(&c, cmd, res)
	if cmd.Kind == tree.KindCloseSession || cmd.Kind == tree.KindExpire {
		s.auditEnded(res)
	}
	s.migration.Continue(before, &c, res)
	return res
}

// applied tells clients, and the part that leads, what a command has done.
func (s *Server) applied(c *replica.Command, cmd *tree.Command, res *tree.Result) {
	s.countWritten(cmd, res)
	if len(res.Ops) > 1 {
		s.replay.ops.Add(int64(len(res.Ops)))
	}
	if len(res.Events) > 0 {
		s.replies.changed(res.Events)
		s.fire(res.Events)
	}
	if s.cfg.Changed != nil {
		s.tellChanged(cmd, res)
	}
	if len(res.Quotas) > 0 && uint64(c.Origin) == s.origin() {
		s.tellQuotas(res.Quotas)
	}
	if s.cfg.Audit != nil && uint64(c.Origin) == s.origin() {
		s.auditWrite(cmd, res)
	}
	switch cmd.Kind {
	case tree.KindCreateSession:
		if res.Code == zk.OK {
			s.lead.SessionOpened(cmd.Session, res.Session.TimeoutMs)
		}
	case tree.KindAttachSession:
		if res.Code == zk.OK {
			s.attached(&res.Session, res.Session.Owner)
		}
	case tree.KindExpire, tree.KindCloseSession:
		s.ended(cmd.Kind, uint64(c.Origin), res.Closed)
	case tree.KindConfig:
		s.configWritten()
	case tree.KindRestore:
		if res.Code == zk.OK {
			s.replaced()
		}
	case tree.KindRevive:
		revived(s, c, cmd, res)
	case tree.KindReap:
		s.stats.Reaped.Add(int64(len(res.Ops)))
	case tree.KindImport:
		s.migration.Imported(cmd.Txn, res)
	case tree.KindAnswer:
		if res.Session.ID != 0 {
			s.attached(&res.Session, res.Session.Owner)
		}
	case tree.KindReturn, tree.KindStandby, tree.KindJoin:
		s.migration.StateChanged(false)
	case tree.KindFollow:
		if res.Code == zk.OK && cmd.Stage != 0 {
			s.replaced()
		}
		s.migration.StateChanged(cmd.Stage != 0)
	}
}

// tellChanged tells Config.Changed what a command has done. There is no event of a new ACL.
func (s *Server) tellChanged(cmd *tree.Command, res *tree.Result) {
	for i := range res.Events {
		if ev := &res.Events[i]; ev.Type != zk.EventNodeChildrenChanged {
			s.cfg.Changed(ev.Path, false)
		}
	}
	for i := range cmd.Ops {
		if o := &cmd.Ops[i]; o.Code == zk.OpSetACL && res.Code == zk.OK && res.Failed() == zk.OK {
			s.cfg.Changed(o.Path, true)
		}
	}
	if cmd.Kind == tree.KindImport && cmd.Txn.Err == zk.OK {
		for i := range cmd.Txn.Ops {
			if o := &cmd.Txn.Ops[i]; o.Type == zk.OpSetACL {
				s.cfg.Changed(o.Path, true)
			}
		}
	}
}

// attached notes a session's new owner. A connection that it still has here, if the new one is elsewhere, is left alone
// until it asks for something: its client is most likely gone, and if it is not, it would come back at once and take
// the session back.
func (s *Server) attached(info *tree.SessionInfo, origin uint64) {
	s.lead.SessionOpened(info.ID, info.TimeoutMs)
	s.returns.note(info.ID, s.Nanos())
	if origin == s.origin() {
		return
	}
	if s.lead.Leadership().Mine {
		s.stats.Revalidated.Add(1)
	}
	if c := s.sessionConn(info.ID); c != nil {
		c.movedNs.CompareAndSwap(0, s.Nanos())
	}
}

// ended forgets sessions, and closes their connections here at once: whoever goes on with one believes that it still has
// its ephemeral nodes. Only the connection through which a client closes its own session is left to be answered.
func (s *Server) ended(kind tree.Kind, origin uint64, closed []tree.SessionInfo) {
	var expired expiries
	for _, e := range closed {
		s.lead.SessionEnded(e.ID)
		c, last := s.forgetSession(e.ID)
		if kind == tree.KindExpire {
			expired = append(expired, expiry{e, c, last})
		} else if c != nil && (origin != s.origin() || !c.lease.closed.Load()) {
			c.kill("its session was closed on another server or connection")
		}
	}
	expired.finish(s)
}

// configWritten lets those in who have waited for /zookeeper/config.
func (s *Server) configWritten() {
	s.loop.hasConfig = true
	if s.loop.lacksConfig {
		s.loop.lacksConfig = false
		s.SetCaughtUp(true)
	}
	s.tellListed()
	s.migration.TellMembers()
	for _, o := range s.loop.early {
		o.finish(zk.OK)
	}
	s.loop.early = nil
}

// Digest implements replica.Digester.
func (s *Server) Digest() uint64 { return s.Tree.Digest() }

// MachineName is what data directories and backups call this state machine.
func (*Server) MachineName() string { return machine.Coordination }

var (
	_ replica.StateMachine = (*Server)(nil)
	_ node.Batcher         = (*Server)(nil)
	_ node.LeaderObserver  = (*Server)(nil)
	_ node.MembersObserver = (*Server)(nil)
	_ node.Ticker          = (*Server)(nil)
	_ node.MessageHandler  = (*Server)(nil)
	_ node.Digester        = (*Server)(nil)
)
