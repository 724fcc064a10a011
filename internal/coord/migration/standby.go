package migration

import (
	"maps"
	"net"
	"sync/atomic"
	"time"

	"gopherwood/internal/coord/migration/follow"
	"gopherwood/internal/coord/migration/standby"
	"gopherwood/internal/coord/state"
	"gopherwood/internal/coord/state/leadership"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/member"
)

// standbyState is what a server has for the ZooKeepers that follow it (package standby). For the state each of them is a server of
// its own, and their clients' sessions are theirs.
type standbyState struct {
	*standby.Standby

	// owned by the loop
	may    bool
	open   bool            // ZooKeepers may follow, or ask for a vote
	keep   func(*tree.Txn) // keeps the transaction; constant
	before int64           // it

	history standby.History // guarded by Store.Mu

	theirs atomic.Pointer[member.Lines] // where ZooKeeper's servers are, or were when they lost the say; nil: none comes here
	// members is what ZooKeepers that follow get as their list of members; "" or nil: they have a good one
	members atomic.Pointer[string]
	joins   atomic.Bool // the servers here are about to be its voters

	heard sessionSet // sessions heard from since the last report
}

func (b *standbyState) init(o standby.Options, e standby.Ensemble) {
	b.Standby = standby.New(o, e)
	b.keep = func(x *tree.Txn) {
		b.history.Add(b.before, x)
		b.before = x.Zxid
	}
}

// continues says that ZooKeeper has had the say, and that its last transaction was zxid: its servers that have it lack nothing. What is
// in the history from a time before that has a gap behind it.
func (b *standbyState) continues(zxid, now int64) {
	b.history.Begin(zxid)
	b.history.Reach(now)
	b.may = true
}

// keepTxns keeps what a command has done for ZooKeepers that follow.
func (m *Migration) keepTxns(before int64, env *tree.Env, cmd *tree.Command, res *tree.Result) {
	if m.standby.may && res.Asked == 0 {
		m.standby.before = before
		m.cfg.Store.Tree.Txns(before, env, cmd, res, m.standby.keep)
	}
}

// ServeZooKeeper serves a connection of a ZooKeeper that looks for its leader, or follows, until it ends.
func (m *Migration) ServeZooKeeper(nc net.Conn) {
	if !m.cfg.Runner.Enter() {
		_ = nc.Close() // nothing was said
		return
	}
	defer m.cfg.Runner.Goroutines.Done()
	m.standby.Serve(nc)
}

// TakeZooKeeper is ServeZooKeeper for a port that others have, too. false: the connection is none of a ZooKeeper's.
func (m *Migration) TakeZooKeeper(nc net.Conn, first []byte) bool {
	if m.standby.theirs.Load() == nil || !standby.Is(first) {
		return false
	}
	m.ServeZooKeeper(nc)
	return true
}

// ZooKeeperTimeout is how long a connection to that port may be silent at first: a ZooKeeper connects before it has loaded its
// database.
func (m *Migration) ZooKeeperTimeout() time.Duration {
	if m.standby.theirs.Load() == nil {
		return 0
	}
	return m.cfg.StandbyDoor.InitTimeout()
}

// OldServers is this server's side of the standby.
func (m *Migration) OldServers() *standby.Standby { return m.standby.Standby }

// Standby are the ZooKeepers that follow over this server; where they were when they lost the say; and whether any may.
func (m *Migration) Standby() (all []standby.Follower, source string, may bool) {
	m.cfg.Store.Mu.RLock()
	source, may = m.cfg.Store.Tree.Standby()
	m.cfg.Store.Mu.RUnlock()
	return m.standby.Followers(), source, may
}

// LinesAfter are the server.N lines of ZooKeepers that follow this ensemble, whose members are ours; none if it is alone, and so has no
// port for others. source is where ZooKeeper's servers are.
func LinesAfter(source string, ours member.Lines) member.Lines {
	if len(ours) == 0 {
		return nil
	}
	theirs, _ := member.ParseConfig(source)
	all := member.Lines{}
	for id, l := range theirs {
		l.Observer = true
		all[id] = l
	}
	for id, l := range ours {
		l.ID = follow.Number(id, theirs)
		all[l.ID] = l
	}
	return all
}

// TellMembers has ZooKeepers that follow by a change of their members join again when the members here have changed: they bring the list
// up to date by which they find their leader. Those that were started with a list keep that.
func (m *Migration) TellMembers() {
	handed, _ := member.ParseConfig(m.cfg.Store.Tree.Members())
	data, _, _ := m.cfg.Store.Tree.Get(leadership.ConfigPath, state.SuperAuth)
	if len(handed) == 0 || len(data) == 0 || m.cfg.Store.Tree.Follows() {
		return
	}
	source, _ := m.cfg.Store.Tree.Standby()
	ours, _ := member.ParseConfig(string(data))
	now := LinesAfter(source, ours)
	config := ""
	if !maps.EqualFunc(now, handed, func(a, b member.Line) bool {
		return a.PeerAddr() == b.PeerAddr() && a.ElectionPort() == b.ElectionPort() && a.Observer == b.Observer
	}) {
		config = now.Config(m.cfg.Store.Tree.LastZxid())
	}
	if was := m.standby.members.Swap(&config); was != nil && *was != config {
		m.standby.Rejoin()
	}
}

// NumberThere is this server's number among ZooKeeper's; 0 without a ZooKeeper.
func (m *Migration) NumberThere() uint64 { return m.following.number.Load() }

// EndStandby has ZooKeepers follow no more, for good.
func (m *Migration) EndStandby() error {
	return m.proposeAsLeader(&tree.Command{Kind: tree.KindStandby})
}

// standbyChanged notes whether ZooKeepers may follow, behind a command or a snapshot that may have changed it.
func (m *Migration) standbyChanged(whole bool) {
	b := &m.standby
	source, may := m.cfg.Store.Tree.Standby()
	state, _ := m.cfg.Store.Tree.Following()
	b.joins.Store(state.Joining)
	if may && b.may && !whole {
		b.history.Reach(m.cfg.Store.Tree.LastZxid())
	} else {
		b.history.Begin(m.cfg.Store.Tree.LastZxid())
	}
	switch {
	case may:
		lines, _ := member.ParseConfig(source) // it was written here
		b.theirs.Store(&lines)
	case state.Joining:
		lines, _ := member.ParseConfig(state.Source)
		b.theirs.Store(&lines)
	default:
		b.theirs.Store(nil)
	}
	if b.may && !may {
		b.End()
	}
	b.may = may
	if open := may || state.Joining; open != b.open {
		b.open = open
		if m.cfg.Standby != nil {
			m.cfg.Standby(open)
		}
	}
	b.LeaderChanged()
}
