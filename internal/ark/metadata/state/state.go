// Package state is the replicated state machine of the metadata servers: the topology (servers, disks and chains), the
// namespace and the sessions. It validates and applies commands (ops.go), answers queries, and keeps itself in a
// database. Of file data it has only those of small files; see namespace.Inline.
//
// A client's command is applied exactly once, however often and to whichever server it is sent: each channel of a
// session has one command in flight, and the result of the last one is part of the state.
package state

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/database"
	"gopherwood/internal/ark/common/foreground"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/member"
)

// MachineName is the name of the state machine in data directories and backups. It never changes.
const MachineName = "*masters.State"

// Config configures a State.
type Config struct {
	Database    database.Config
	Replaceable bool                 // other servers have the state too, so a corrupt database is set aside
	ChunkBytes  uint32               // of new files; 0: the constant ChunkBytes
	Clients     *foreground.Activity // that snapshots yield to; may be nil

	// These are called with the state locked, and may be nil.
	ClusterChanged func(before, after topology.Cluster)
	SessionExpired func(id uint64, client string)
}

// State is the replicated state machine of the metadata servers. It implements replica.StateMachine and
// fsm.Durable.
type State struct {
	cfg     Config
	yielded atomic.Int64 // nanoseconds for which snapshots have yielded to clients

	mu sync.RWMutex // guards the following fields
	value
	changed       concurrent.Event // when the topology changes
	recalled      concurrent.Event // when namespace.Tree.Recalls changes
	leaseRecalled concurrent.Event // when namespace.Leases.LastRecall changes
	layouts       layouts
	unwritableAt  time.Time            // when an unwritable chain last changed; not replicated
	lastActive    map[uint64]time.Time // when each session last had a command applied; not replicated
	uptime        uptime               // not replicated

	viewing sync.Mutex // with mu held for reading: taking a view of a tree changes it
	storage storage
	closed  atomic.Bool
	clock   Clock
	leader  atomic.Uint32 // the leader's server ID; 0: unknown
	halted  atomic.Pointer[error]

	observations chan []byte // for the leader; see Message
}

// value is the replicated part of State.
type value struct {
	cluster       topology.Cluster
	names         *namespace.Tree
	sessions      map[uint64]*session
	lastSession   uint64 // the highest session ID assigned
	files         uint64 // files created; selects the first chain of the next one
	reservedUntil int64  // upper bound on the cluster time issued, in microseconds
	lineage       Lineage
	extraLeaseMs  int64    // by which the leader has extended the leases of storage servers
	evicted       []uint64 // the last maxEvicted sessions that were evicted; copied on write
}

// New returns the State in a database. It can be used after Open.
func New(cfg Config) *State {
	cfg.ChunkBytes = cmp.Or(cfg.ChunkBytes, ChunkBytes)
	return &State{
		cfg: cfg, lastActive: make(map[uint64]time.Time), observations: make(chan []byte, maxObservations),
		storage: storage{cfg: cfg.Database, turn: make(chan struct{}, 1), sessions: make(map[uint64]bool)},
	}
}

// MachineName returns the name that data directories and backups record.
func (s *State) MachineName() string { return MachineName }

// LeaderID returns the leader's server ID; 0 if it is unknown.
func (s *State) LeaderID() uint16 { return uint16(s.leader.Load()) }

// Message implements node.MessageHandler. The datagram is a wire.Observation.
func (s *State) Message(_ member.ID, data []byte) {
	select {
	case s.observations <- data:
	default: // it is repeated
	}
}

// Observations returns the messages that wait for the leader's failure detector.
func (s *State) Observations() <-chan []byte { return s.observations }

// LeaderChanged implements replica.LeaderObserver.
func (s *State) LeaderChanged(l replica.Leadership) {
	s.leader.Store(uint32(l.Leader.Server()))
}

// Apply implements replica.StateMachine. It runs the command's handler from the operations table, under the lock that
// BeginBatch took. The result is a *wire.Result, or the *Obstacle that has kept the command from being applied.
func (s *State) Apply(c replica.Command) (result any) {
	defer func() {
		if result == nil {
			s.abandonBatch()
		}
	}()
	if err := s.Err(); err != nil {
		return &wire.Result{Text: err.Error()}
	}
	var cmd wire.Command
	if err := codec.Decode(c.Data, codec.Exact{V: &cmd}); err != nil {
		return s.halt(err)
	}
	if cmd.Term != 0 && cmd.Term != c.Term {
		return &wire.Result{Text: "another metadata server is now the leader"}
	}
	if cmd.Level > topology.MaxLevel {
		return s.halt(fmt.Errorf("it has feature level %d", cmd.Level))
	}
	if s.tracksLineage() && s.lineage.Term != c.Term {
		s.lineage.Term, s.lineage.TermBegan = c.Term, s.lineage.WrittenBy
		s.skipTo(uint64(c.TimeMs))
	}
	before, recalls, lastRecall := s.cluster, s.names.Recalls(), s.nameLeases().LastRecall()
	s.uptime.tick()
	s.storage.unflushed++
	d := newTxnAsLogged(s, &c).applyOnce(&cmd)
	if s.cluster.Rev != before.Rev {
		if s.cfg.ClusterChanged != nil {
			s.cfg.ClusterChanged(before, s.cluster)
		}
		s.changed.Signal()
	}
	if s.names.Recalls() != recalls {
		s.recalled.Signal()
	}
	if s.nameLeases().LastRecall() != lastRecall {
		s.leaseRecalled.Signal()
	}
	return d
}

// applyOnce applies a command, unless it is a duplicate on its channel.
func (t txn) applyOnce(c *wire.Command) any {
	s, now := t.State, t.logged()
	if c.Session == 0 {
		return t.doAsLogged(c)
	}
	v := s.sessions[c.Session]
	if v == nil || v.Evicted || v.Ended && c.Op != wire.OpCloseSession || !v.admits(c) {
		return &wire.Result{NoSession: true, Evicted: slices.Contains(s.evicted, c.Session)}
	}
	v.Seen, v.saved, s.lastActive[v.ID] = now, false, time.Now()
	l := v.Last[c.Channel]
	switch {
	case c.Seq == l.Seq && c.Seq > 0:
		return &l.Result
	case c.Seq < l.Seq:
		return &wire.Result{Text: "a delayed duplicate of an earlier command"}
	}
	if o := s.obstacleToCommand(c); o != nil {
		return o
	}
	if recalled := t.recallLeases(c); len(recalled) > 0 {
		return &Obstacle{Leased: recalled}
	}
	v.describe(c, now)
	d := t.doAsLogged(c)
	if v.Last == nil {
		v.Last = make(map[uint32]lastCommand)
	}
	if c.Op != wire.OpCloseSession {
		v.Last[c.Channel] = lastCommand{c.Seq, *d}
	}
	return d
}

// NextRecall returns a channel that is closed when namespace.Tree.Recalls changes.
func (s *State) NextRecall() <-chan struct{} {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.recalled.After()
}

// halt stops applying commands: skipping one that it does not understand would make this server diverge.
func (s *State) halt(why error) *wire.Result {
	err := fmt.Errorf("the metadata log is from a later version (%w): upgrade this server", why)
	s.halted.CompareAndSwap(nil, &err)
	return &wire.Result{Text: err.Error()}
}

// Err returns the error that has halted the state machine or has failed its database, or nil.
func (s *State) Err() error {
	if err := s.halted.Load(); err != nil {
		return *err
	}
	return s.storage.db.Err()
}
