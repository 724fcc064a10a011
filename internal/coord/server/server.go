package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync/atomic"
	"syscall"
	"time"

	"gopherwood/internal/coord/admission"
	"gopherwood/internal/coord/history/historyserver"
	"gopherwood/internal/coord/migration"
	"gopherwood/internal/coord/sasl"
	"gopherwood/internal/coord/server/audit"
	"gopherwood/internal/coord/server/metrics"
	"gopherwood/internal/coord/state"
	"gopherwood/internal/coord/state/leadership"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/state/watch"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/engine/meter"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/sock"
	"gopherwood/internal/platform/task"
)

// Replicator is what the server needs of the replica that it is the state machine of. *replica.Replica is one.
type Replicator interface {
	// Propose appends a command to this server's origin stream; it may block. The bytes are copied.
	Propose(data []byte, w replica.Waiter) error
	// TryPropose never blocks.
	TryPropose(data []byte, w replica.Waiter) error
	// ReadIndex tells w when this server has applied everything that was committed before the call.
	ReadIndex(w replica.Waiter)
	// BeginReconfigure makes target the ensemble; done is told on the loop goroutine whether the change is under way.
	BeginReconfigure(target []replica.Member, done func(error))
	// ToMember sends a datagram to another server's Server.Message, best effort; data becomes the replica's.
	ToMember(to member.ID, data []byte)
	// ToLeader sends a datagram to the leader's Server.Message, best effort; data becomes the replica's.
	ToLeader(data []byte)
	// Origin is what replica.Command.Origin says of this server's own commands.
	Origin() uint64
	// Status is an account for people. It must not be called on the loop goroutine.
	Status() replica.Status
	// TimeAhead is how far the log's time is ahead of the clock. It never blocks.
	TimeAhead() time.Duration
	// GivesWay reports whether this server's writes do not get through, while those of others do. It never blocks.
	GivesWay() bool
	// Reached is leadership.Host.Reached.
	Reached() string
	// Times is when an entry was where, as far as that is known.
	Times(index uint64) meter.Times
	// Snapshot takes one, and waits until it is written or the replica is closed.
	Snapshot(ctx context.Context) error
}

// ErrServerClosed is returned by Serve after Drain or Close.
var ErrServerClosed = errors.New("server: closed")

// Server is the state machine of one replica and the server of its clients. Make it with New, start the replica with it
// as the state machine, give it the replica with Attach, then Serve.
type Server struct {
	task.Runner     // goroutines and time
	state.Readiness // whether it takes requests
	state.Store
	contact   contact
	migration migration.Migration
	history   historyserver.History
	keeper    keeper
	memory    admission.Memory
	replay    replayGuard
	returns   returns
	sequences sequenceMonitor
	quotas    admission.Quotas
	Blocks    admission.Blocks // the clients that the ensemble refuses
	overflows overflows
	replies   replyMemory
	gates     admission.Gates
	watches   watchGuard
	registry  // what is open
	pools

	// constant after Attach
	cfg        Config
	configured member.Lines // Config.Members
	log        *slog.Logger
	noisy      *limiter
	words      map[string]func(Asker) []byte // see AnswerWords
	rep        Replicator
	auditUser  string // who the server is in its audit log
	slow       *metrics.SlowLog
	top        *metrics.Talkers // nil: off

	// owned by the loop goroutine
	loop loopState
	lead *leadership.Leader

	// atomic
	draining     atomic.Bool                      // Drain was called
	atBaseLevel  atomic.Bool                      // the tree has reached tree.BaseLevel
	tickMs       atomic.Int64                     // the clock at the last tick; 0: there was none
	observes     atomic.Bool                      // it has no vote
	zxid         atomic.Int64                     // the tree's last, as of the last batch
	movedTo      atomic.Pointer[string]           // see clientAddr
	mechanisms   atomic.Pointer[[]sasl.Mechanism] // see SetSASL
	nextSession  atomic.Int64
	inTotal      atomic.Int64 // bytes of long requests and of waiting reads
	outstanding  atomic.Int64 // requests proposed or queued
	lastSnapshot atomic.Pointer[snapshotTaken]
	stats        Stats
	observed     observing

	tokens       *admission.TokenBucket
	turns        admission.Turnstile // writes and syncs under way, if they are limited
	openings     admission.Turnstile // sessions being opened
	long         admission.Turnstile // writes being proposed in pieces
	large        admission.LargeRequests
	quotaRefused metrics.Namespaces // writes
	outcomes     outcomes
	stint        sock.Stint // not used under a Runtime: a simulation's processor is its own

	house  house  // owned by the housekeeper
	chores chores // owned by their goroutine
}

// New makes a server with an empty tree.
func New(cfg Config) (*Server, error) {
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	s := &Server{
		cfg: cfg, log: cfg.Log, stint: sock.Stint{Pieces: stintBursts},
	}
	s.Runner.Init(cfg.Runtime)
	s.mechanisms.Store(&s.cfg.Security.SASL)
	s.returns = returns{recentNs: int64(ms(cfg.MinSessionTimeoutMs) / 4), atNs: make(map[int64]int64)}
	s.outcomes.last.Store(uint64(s.Started.UnixNano()))
	s.stats.Followers = Followers{acks: make(map[uint16]*metrics.Latency), since: make(map[uint16]time.Time)}
	s.registry.init()
	s.watches = watchGuard{
		time: &s.Runner, conns: &s.registry, table: watch.New(cfg.Watches), capped: make(map[int64]watchCap),
	}
	s.replies.current = make(map[segmentKey]*segment)
	s.replies.versions = make(map[string]int)
	s.pools.init()
	s.noisy = newLimiter(s.log, s.Nanos)
	s.auditUser = audit.ServerUser()
	s.tokens = admission.NewTokenBucket(cfg.Throttle, cfg.LocalSessions)
	s.large.Threshold, s.large.Max, s.large.Refused = cfg.Throttle.LargeThreshold, cfg.Throttle.LargeMaxBytes, &s.stats.LargeRejected
	s.turns.Limit, s.openings.Limit, s.long.Limit = cfg.Throttle.MaxRequests, maxOpenings, 1
	s.gates.Init()
	s.loop.clock = s.Nanos
	s.observed.on = !cfg.Unobserved
	s.slow = metrics.NewSlowLog(0)
	if !cfg.Unobserved {
		s.slow = metrics.NewSlowLog(cfg.SlowRequest)
		s.top = metrics.NewTalkers(cfg.TopDepth, 0)
	}
	s.configured = make(member.Lines)
	for _, line := range cfg.Members {
		s.configured[line.ID] = line
	}
	if s.isMember() {
		s.stats.Looked.Store(1)
	}
	s.Readiness.InitReadiness(&s.Runner, func(away, since time.Duration) {
		s.contact.stall.reset()
		s.contact.provedNs.Store(s.Nanos())
		s.countAway(away, since)
	})
	// The probes' numbers are distinct from those of an earlier start, and from those of outcomes.
	s.contact.number = uint64(s.Started.UnixNano()) ^ 1<<63
	s.initParts()
	s.keeper.update(s.Tree)
	s.nextSession.Store(s.Started.UnixMilli() << 16)
	return s, nil
}

// Attach gives the server its replica, before Serve. The replica may have begun to apply its log.
func (s *Server) Attach(rep Replicator) {
	s.rep = rep
	s.Attached.Store(true)
	s.beginToCatchUp()
	if !s.cfg.Manual {
		s.Go(s.runHousekeeper)
		s.Go(s.runChores)
		if s.cfg.ReapInterval < replicaTick {
			s.Go(s.runSweeper)
		}
	}
	s.migration.Start()
}

// origin is this server's incarnation; 0 before Attach, when it has no clients.
func (s *Server) origin() uint64 {
	if !s.Attached.Load() {
		return 0
	}
	return s.rep.Origin()
}

// lastZxid is the tree's last zxid as of the last batch.
func (s *Server) lastZxid() int64 { return s.zxid.Load() }

// AnswerWords says what answers a connection that begins with a four-letter word in place of a frame's length. Call it
// before Serve.
func (s *Server) AnswerWords(words map[string]func(Asker) []byte) { s.words = words }

// beginToCatchUp makes this server serve once it has applied everything that is committed now, as a follower of
// ZooKeeper's does (Learner.syncWithLeader). A client that came earlier would wait, or be sent away when a snapshot
// arrives.
func (s *Server) beginToCatchUp() {
	s.SetCaughtUp(false)
	s.rep.ReadIndex(replica.WaiterFunc(s.catchUpDone))
}

// catchUpDone is the waiter of beginToCatchUp's barrier. It is called on the loop goroutine, or on another when the
// replica is closed.
func (s *Server) catchUpDone(_ any, err error) {
	again := func() { s.rep.ReadIndex(replica.WaiterFunc(s.catchUpDone)) }
	if err == nil {
		s.migration.Replayed()
	}
	switch {
	case err == nil && tree.BelowBaseLevel(s.Tree):
		if err := s.raiseToBaseLevel(replica.WaiterFunc(func(any, error) { again() })); err != nil {
			again()
		}
	case err == nil && s.migration.DelaysServing():
	case err == nil && s.lacksConfig():
		s.loop.lacksConfig = true
	case err == nil:
		s.loop.hasConfig = !s.cfg.alone()
		s.SetCaughtUp(true)
		s.tellListed()
	case !errors.Is(err, replica.ErrClosed):
		again()
	}
}

// tellListed passes on what /zookeeper/config says. Before this server has caught up that may be of the past.
func (s *Server) tellListed() {
	if s.cfg.Listed == nil || !s.CaughtUp.Load() || s.Tree.Follows() {
		return
	}
	if data := configOf(s.Tree); len(data) > 0 {
		s.cfg.Listed(string(data))
	}
}

// lacksConfig says whether nobody has written /zookeeper/config yet. In a new ensemble that is so for a moment, in
// which clients would read an empty one, while ZooKeeper's always have it. The leader writes it in any case after
// configWaitMs.
func (s *Server) lacksConfig() bool {
	return !s.cfg.alone() && len(configOf(s.Tree)) == 0 && !s.Tree.Follows()
}

// Serve accepts clients on l, which becomes the server's, until Close. It may be called for several listeners. The
// error is never nil; after Close it is ErrServerClosed.
func (s *Server) Serve(l net.Listener) error { return s.ServeTLS(l, nil) }

// ServeTLS is Serve for a port with TLS, unless g is nil.
func (s *Server) ServeTLS(l net.Listener, g *Guard) error {
	s.mu.Lock()
	if s.Closed() {
		s.mu.Unlock()
		return errors.Join(ErrServerClosed, l.Close())
	}
	s.listeners[l] = struct{}{}
	s.Goroutines.Add(1)
	s.mu.Unlock()
	defer s.Goroutines.Done()
	for {
		nc, err := l.Accept()
		switch {
		case err == nil:
			s.admitConn(s.newConn(nc, g))
		case s.Closed() || s.draining.Load():
			return ErrServerClosed
		case isTemporary(err): // out of descriptors, most likely
			s.noisy.warn("failed to accept a client connection; check the open file limit", "error", err)
			if !s.Sleep(acceptRetry) {
				return ErrServerClosed
			}
		default:
			s.mu.Lock()
			delete(s.listeners, l) // whoever has closed it may go on with another
			s.mu.Unlock()
			return fmt.Errorf("server: accept: %w", err)
		}
	}
}

// acceptRetry is how long Serve waits when the system has no room for another connection.
const acceptRetry = 50 * time.Millisecond

// isTemporary reports whether a listener is still usable after an error. Linux also passes on the network errors of the
// new connection, and those must not stop the server; see accept(2).
func isTemporary(err error) bool {
	errno, ok := errors.AsType[syscall.Errno](err)
	return ok && errno != syscall.EBADF && errno != syscall.EINVAL && errno != syscall.ENOTSOCK
}

// ServeConn serves one connection on a goroutine of its own.
func (s *Server) ServeConn(nc net.Conn) { s.admitConn(s.newConn(nc, nil)) }

// admitConn serves a connection if there is room for it.
func (s *Server) admitConn(c *conn) {
	if why := s.addConn(c); why != "" {
		s.stats.Rejected.Add(1)
		s.noisy.warn("rejected a client connection: "+why, "client", c)
		if c.raw != nil && why != whyClosing { // a new socket has room for it
			_, _ = c.nc.Write(wire.AppendLimitNotice(nil, why)) // its client may have gone
		}
		c.hangUp()
		return
	}
	s.Go(c.serve)
}

// Drain stops accepting, reads no further request and waits until everything that was read is answered, or ctx ends.
// Close comes next, and between the two the replica's: a reader may wait in Propose for a quorum that is not there.
func (s *Server) Drain(ctx context.Context) error {
	s.draining.Store(true) // first, so that Serve knows why its listener is closed
	s.stopAccepting()
	for busy := s.busy(); busy > 0; busy = s.busy() {
		if !concurrent.Sleep(ctx, drainPoll) {
			return fmt.Errorf("server: %d connections still had requests in flight: %w", busy, ctx.Err())
		}
	}
	return nil
}

// drainPoll is how often Drain looks whether everything is answered.
const drainPoll = 5 * time.Millisecond

// busy is how many connections have something unanswered or unsent.
func (s *Server) busy() (n int) {
	for _, c := range s.conns() {
		c.mu.Lock()
		if !c.dead && c.state == stateOpen && (c.queue.len > 0 || !c.idleLocked()) {
			n++
		}
		c.mu.Unlock()
	}
	return n
}

// Close ends every connection and returns when all goroutines of the server have ended. The replica should be closed
// before, so that none waits in it. It is idempotent.
func (s *Server) Close() error {
	s.mu.Lock()
	s.Stop()
	s.mu.Unlock()
	s.stopAccepting()
	s.killAll(reasonQuiet)
	for _, c := range s.conns() {
		c.hangUp() // its reader may not be waiting for its socket
	}
	s.migration.Close()
	s.Goroutines.Wait()
	return nil
}
