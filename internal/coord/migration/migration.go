package migration

import (
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"gopherwood/internal/coord/migration/follow"
	"gopherwood/internal/coord/migration/standby"
	"gopherwood/internal/coord/state"
	"gopherwood/internal/coord/state/leadership"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/task"
)

// Config is what Migration needs of its server. The server's own Config documents the first group.
type Config struct {
	ID               uint64
	Follow, Rejoin   *follow.Options
	Standby          func(may bool)
	StandbyDoor      standby.Access
	HandshakeTimeout time.Duration

	Store     *state.Store
	Readiness *state.Readiness
	Runner    *task.Runner
	Leader    *leadership.Leader // owned by the loop goroutine
	Log       *slog.Logger
	Clients   Clients
	Ensemble  Ensemble
}

// Clients is the server's side towards its clients. The loop goroutine calls all methods but Submit.
type Clients interface {
	// Applied tells the clients what a command has done.
	Applied(c *replica.Command, cmd *tree.Command, res *tree.Result)
	// Answered audits ZooKeeper's answer to a write of this server's client.
	Answered(res *tree.Result)
	// EndSession forgets a session. Unless the reason is empty, it also closes its connection.
	EndSession(id int64, reason string)
	// DisconnectAll closes all connections.
	DisconnectAll(reason string)
	// Submit proposes a request that a standby ZooKeeper has forwarded. It blocks under back-pressure.
	Submit(r *standby.Request, w replica.Waiter) error
}

// Ensemble is the way to the other servers. It is used only once the server is attached to its replica.
type Ensemble interface {
	Propose(data []byte, w replica.Waiter) error
	TryPropose(data []byte, w replica.Waiter) error
	ReadIndex(w replica.Waiter)
	// RequireBaseLevel sees to it that later proposals are applied at tree.BaseLevel.
	RequireBaseLevel() error
	// Listed is what /zookeeper/config says, or is about to.
	Listed() string
	// Silence is for how long nothing has proven that this server is in touch. From limit on it lets clients go.
	Silence() (silence, limit time.Duration)
	// Stalled reports whether no quorum has responded for so long.
	Stalled(d time.Duration) bool
}

// Migration is a server's part in a live migration. It is idle in a server that never migrates.
type Migration struct {
	cfg       Config // constant
	following following
	standby   standbyState

	failed   chan error  // constant; gets one error at most
	replayed atomic.Bool // everything is applied that was committed at the start

	calling bool // owned by the housekeeper
	warned  bool // owned by the chores
}

// Init prepares the zero value.
func (m *Migration) Init(cfg Config) {
	m.cfg, m.failed = cfg, make(chan error, 1)
	handover := func() int64 {
		if f := m.following.follower.Load(); f != nil {
			return f.HandoverEpoch()
		}
		return 0
	}
	m.standby.init(standby.Options{Access: cfg.StandbyDoor, HandoverEpoch: handover, Log: cfg.Log}, standbyHost{cfg.Runner, m})
	if cfg.Follow != nil {
		cfg.Readiness.Hold(reasonStarting)
	}
}

// Close ends the connections of standby ZooKeepers.
func (m *Migration) Close() { m.standby.Close() }

// Failed gets an error if the server has to stop because its configuration contradicts its data.
func (m *Migration) Failed() <-chan error { return m.failed }

// Start begins once the replica is there.
func (m *Migration) Start() {
	if m.cfg.Follow != nil {
		m.startFollower(*m.cfg.Follow)
		m.cfg.Runner.Go(m.guardStart)
	}
}

func (m *Migration) startFollower(o follow.Options) {
	o.Number, o.Log = m.cfg.ID, m.cfg.Log
	f := follow.New(o, followerHost{m.cfg.Runner, m})
	m.following.follower.Store(f)
	m.cfg.Runner.Go(f.Run)
	m.cfg.Runner.Go(f.Vote)
	m.cfg.Runner.Go(f.ExpireJoins)
}

// Housekeep starts what the state has come to need, and appends the sessions that old servers keep alive.
func (m *Migration) Housekeep(heard []int64) []int64 {
	cfg, hasStandby, on := &m.cfg, m.standby.theirs.Load() != nil, m.following.on.Load()
	if !m.cfg.Readiness.Attached.Load() || !hasStandby && !on {
		return heard
	}
	if hasStandby && !m.calling && cfg.StandbyDoor.Dial != nil {
		m.calling = true
		m.cfg.Runner.Go(m.standby.KeepCalling)
	}
	if cfg.Rejoin != nil && m.following.follower.Load() == nil {
		m.startFollower(*cfg.Rejoin)
	}
	// The standby's sessions come in any order: each counts by itself.
	return m.appendHeld(slices.AppendSeq(heard, maps.Keys(m.standby.heard.take())))
}

// Warn logs once that the configuration no longer says what the server does.
func (m *Migration) Warn() {
	if m.following.on.Load() && m.cfg.Follow == nil && !m.warned && m.cfg.Readiness.IsServing() {
		m.warned = true
		m.cfg.Log.Warn("follow (--follow) is not set, but ZooKeeper is the source of truth of this data directory, so it is still followed; " +
			`set follow again, or cut over with "gopherwood migrate switch"`)
	}
}

// appendHeld appends the sessions whose old server is on its way back, and those that are on none yet.
func (m *Migration) appendHeld(heard []int64) []int64 {
	if !m.cfg.Readiness.IsLeading() {
		m.standby.ForgetReturning()
	}
	returning := m.standby.Returning()
	if len(returning) == 0 {
		return heard
	}
	m.cfg.Store.Read(func(t *tree.Tree) {
		t.Sessions(func(s tree.SessionInfo) bool {
			if via, through := tree.Via(s.Owner); through && returning[via] || s.Owner == 0 {
				heard = append(heard, s.ID)
			}
			return true
		})
	})
	return heard
}
