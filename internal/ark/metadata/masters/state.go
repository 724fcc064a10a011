package masters

import (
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
)

// State is the replicated state machine of the metadata servers. It implements replica.StateMachine and
// fsm.Durable.
type State struct {
	chunkBytes     uint32                               // of new files
	clusterChanged func(before, after topology.Cluster) // may be nil
	sessionExpired func(*session)                       // may be nil
	clients        *foreground.Activity                 // may be nil
	rested         atomic.Int64                         // nanoseconds for which snapshots have yielded to those

	mu sync.RWMutex // guards the following fields
	value
	changed       chan struct{} // closed when the topology changes
	recalled      chan struct{} // closed when namespace.Tree.Recalls changes
	leaseRecalled chan struct{} // closed when namespace.Leases.LastRecall changes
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
	lineage       lineage
	extraLeaseMs  int64    // see leases
	evicted       []uint64 // the last maxEvicted sessions that were evicted; copied on write
}

// session is a client session.
type session struct {
	ID   uint64                 `cbor:"1,keyasint"`
	Seen int64                  `cbor:"2,keyasint"` // time of its last command, in milliseconds
	Last map[uint32]lastCommand `cbor:"3,keyasint,omitempty"`

	Lease int64 `cbor:"4,keyasint,omitempty"` // cluster time until which storage accepts its writes
	Ended bool  `cbor:"5,keyasint,omitempty"` // some of its files are still to be closed

	Peer       wire.Peer        `cbor:"6,keyasint,omitzero"`
	Client     *wire.ClientInfo `cbor:"7,keyasint,omitempty"` // as last reported; it is not modified
	ReportedAt int64            `cbor:"8,keyasint,omitempty"`
	ReadRate   int64            `cbor:"9,keyasint,omitempty"`
	WriteRate  int64            `cbor:"10,keyasint,omitempty"`
	Evicted    bool             `cbor:"11,keyasint,omitempty"`

	saved bool // the database has it as it is; guarded by storage.turn
}

// lastCommand is a channel's latest command, kept to deduplicate retries.
type lastCommand struct {
	Seq    uint64      `cbor:"1,keyasint"`
	Result wire.Result `cbor:"2,keyasint"`
}

// NewState returns the State in a database. It can be used after Open.
func NewState(cfg database.Config) *State {
	return &State{
		chunkBytes: ChunkBytes, changed: make(chan struct{}), recalled: make(chan struct{}), lastActive: make(map[uint64]time.Time),
		leaseRecalled: make(chan struct{}), observations: make(chan []byte, maxObservations),
		storage: storage{cfg: cfg, turn: make(chan struct{}, 1), sessions: make(map[uint64]bool)},
	}
}

// LeaderChanged implements replica.LeaderObserver.
func (s *State) LeaderChanged(l replica.Leadership) {
	s.leader.Store(uint32(l.Leader.Server()))
}

// Apply implements replica.StateMachine. It runs the command's handler from the operations table, under the lock that
// BeginBatch took. The result is a *wire.Result, or the *obstacle that has kept the command from being applied.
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
		if s.clusterChanged != nil {
			s.clusterChanged(before, s.cluster)
		}
		broadcast(&s.changed)
	}
	if s.names.Recalls() != recalls {
		broadcast(&s.recalled)
	}
	if s.nameLeases().LastRecall() != lastRecall {
		broadcast(&s.leaseRecalled)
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
		return &obstacle{leased: recalled}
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

// broadcast wakes all that wait on a channel, and replaces it.
func broadcast(c *chan struct{}) {
	close(*c)
	*c = make(chan struct{})
}

// nextRecall returns a channel that is closed when namespace.Tree.Recalls changes.
func (s *State) nextRecall() <-chan struct{} {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.recalled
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

// read returns the state, without its sessions and watermarks, for reading without a lock: the namespace may have to wait
// for the disk. The caller releases it, and checks Err before it acts on what it has read.
func (s *State) read() *value {
	s.mu.RLock()
	defer s.mu.RUnlock()
	s.viewing.Lock()
	defer s.viewing.Unlock()
	v := s.value
	v.names, v.sessions, v.lineage.Marks = s.names.View(), nil, nil
	return &v
}

func (v *value) release() { v.names.Release() }

// currentCluster returns the topology, and a channel that is closed when it changes.
func (s *State) currentCluster() (topology.Cluster, <-chan struct{}) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.cluster, s.changed
}
