package server

import (
	"gopherwood/internal/coord/migration/follow"
	"gopherwood/internal/coord/state/tree"
)

// Migration is a server's part in a live migration: following a ZooKeeper ensemble (following.go), the cutover and
// rollback (takeover.go), and leading ZooKeepers that stand by (standby.go). It is idle in a server that never migrates.
type Migration struct {
	srv       *Server // constant
	following following
	standby   standingBy
	guard     startGuard

	calling bool // owned by the housekeeper
	warned  bool // owned by the chores
}

func (m *Migration) init(s *Server) {
	m.srv = s
	m.standby.init(s)
	m.guard.srv, m.guard.failed = s, make(chan error, 1)
	if s.cfg.Follow != nil {
		s.setHeld(reasonStarting)
	}
}

// Migration returns the server's migration state and steps.
func (s *Server) Migration() *Migration { return &s.migration }

// Failed gets an error if the server has to stop because its configuration contradicts its data.
func (m *Migration) Failed() <-chan error { return m.guard.failed }

// start begins once the replica is there.
func (m *Migration) start() {
	if m.srv.cfg.Follow != nil {
		m.startFollower(*m.srv.cfg.Follow)
		m.srv.spawn(m.guard.run)
	}
}

func (m *Migration) startFollower(o follow.Options) {
	o.Number, o.Log = m.srv.cfg.ID, m.srv.log
	f := follow.New(o, (*followed)(m.srv))
	m.following.follower.Store(f)
	m.srv.spawn(f.Run)
	m.srv.spawn(f.Vote)
	m.srv.spawn(f.ExpireJoins)
}

// housekeep starts what the state has come to need, and appends the sessions that old servers keep alive.
func (m *Migration) housekeep(heard []int64) []int64 {
	cfg, hasStandby, on := &m.srv.cfg, m.standby.theirs.Load() != nil, m.following.on.Load()
	if !m.srv.ready.Load() || !hasStandby && !on {
		return heard
	}
	if hasStandby && !m.calling && cfg.StandbyDoor.Dial != nil {
		m.calling = true
		m.srv.spawn(m.standby.KeepCalling)
	}
	if cfg.Rejoin != nil && m.following.follower.Load() == nil {
		m.startFollower(*cfg.Rejoin)
	}
	return m.appendHeld(m.standby.appendHeard(heard))
}

// warn logs once that the configuration no longer says what the server does.
func (m *Migration) warn() {
	if m.following.on.Load() && m.srv.cfg.Follow == nil && !m.warned && m.srv.IsServing() {
		m.warned = true
		m.srv.log.Warn("follow (--follow) is not set, but ZooKeeper is the source of truth of this data directory, so it is still followed; " +
			`set follow again, or cut over with "gopherwood migrate switch"`)
	}
}

// appendHeld appends the sessions whose old server is on its way back, and those that are on none yet.
func (m *Migration) appendHeld(heard []int64) []int64 {
	if !m.srv.IsLeading() {
		m.standby.ForgetReturning()
	}
	returning := m.standby.Returning()
	if len(returning) == 0 {
		return heard
	}
	m.srv.Read(func(t *tree.Tree) {
		t.Sessions(func(s tree.SessionInfo) bool {
			if via, through := tree.Via(s.Owner); through && returning[via] || s.Owner == 0 {
				heard = append(heard, s.ID)
			}
			return true
		})
	})
	return heard
}
