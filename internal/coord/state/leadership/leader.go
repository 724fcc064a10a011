package leadership

import (
	"iter"
	"log/slog"
	"slices"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/member"
	"gopherwood/zk"
)

// Options are constant.
type Options struct {
	Configured member.Lines // the ensemble as it was configured; empty for a server that is alone
	StartedMs  int64        // when this server started, since the Unix epoch
	TickMs     int64        // sessions expire at multiples of it (tickTime); 0: DefaultTickMs
	PauseMs    int64        // a longer time between two Ticks is a pause of the leader itself; 0: half a tick
	ReportMs   int64        // how often every server reports
	ReapMs     int64        // how often to look for container and TTL nodes to delete
	MaxReap    int          // how many nodes one such look deletes
	LeastVotes int          // a reconfig has to leave so many voters

	// MonotonicMs reads a monotonic clock. The time given to Clock may step, and is stale after a stall, so
	// a session expires only when both clocks agree. If it is nil, Clock alone decides.
	MonotonicMs func() int64

	NoClientAddrs bool // members announce no client addresses

	Heard func(session int64) // told of each session that was heard from, while a ZooKeeper has the say and keeps their clocks

	Log *slog.Logger
	// Often is for lines that may come very often; whoever gets them leaves some out.
	Often func(msg string, args ...any)
}

// Leadership says who leads.
type Leadership struct {
	Leader member.ID // 0: nobody
	Term   uint64
	Mine   bool // this server leads, and its state has everything that was acknowledged before
}

// Host is the server that a Leader belongs to, as far as it changes anything.
type Host interface {
	// Propose proposes a command; an error says that it can't be now. done, if it is not nil, is called once the
	// command was applied or given up.
	Propose(c *tree.Command, done func()) error
	// Reconfigure makes target the members of the ensemble. done is told whether that has begun: OK, or why not, as a
	// code for the client and as an error for the log; an *AbsentError names servers that can't count yet.
	Reconfigure(target member.Lines, done func(zk.Code, error))
	// Reached is "host:port" where the other servers reach this one; "" while that is not known.
	Reached() string
	// Tell sends a datagram to a server, this one or another, best effort.
	Tell(to member.ID, data []byte)
}

// Leader is a server's part as the leader.
type Leader struct {
	opts  Options
	host  Host
	state *tree.Tree // as of the last command; only read

	leadership Leadership
	live       *liveness
	heardMs    map[uint16]int64  // when each server was last heard, by its number; at most maxMembers
	nowMs      int64             // of the last Clock
	fresh      bool              // no Tick since this server began to lead
	sinceMs    int64             // first Tick as the leader
	reapMs     int64             // when to look for nodes to reap
	addrs      map[uint64]string // client addresses that members have announced
	configMs   int64             // when to look at /zookeeper/config again
	proposed   bool              // a KindConfig is under way
	due        []int64

	// On every server: the members, the guests, and whether one set of voters is taking over from another.
	members  []Member
	guests   map[uint64]bool
	joint    bool
	outdated map[uint64]int64 // servers that left or changed sides, and up to which version /zookeeper/config may not know it
	// On the leader: the change that is being made, and the lines that it asked for.
	job   *reconfigJob
	asked member.Lines
	done  *reconfigJob // the last that was completed; a retransmission may have crossed its answer
	// Likewise: until when an expected server may be being let in, 0 for none, and which was tried last.
	admitMs int64
	tried   uint64
}

// New is the Leader of a server that does not lead.
func New(o Options, host Host, state *tree.Tree) *Leader {
	return &Leader{
		opts: o, host: host, state: state, addrs: make(map[uint64]string), outdated: make(map[uint64]int64),
		live: newLiveness(o),
	}
}

// Leadership is what LeaderChanged said last.
func (l *Leader) Leadership() Leadership { return l.leadership }

// LeaderChanged says who leads now.
func (l *Leader) LeaderChanged(now Leadership) {
	was := l.leadership
	l.leadership = now
	switch {
	case now.Mine && (!was.Mine || was.Term != now.Term): // a term of office begins: every session has its full timeout again
		l.live.Lead(l.nowMs, l.sessions())
		l.fresh, l.proposed = true, false
		l.heardMs = make(map[uint16]int64)
	case !now.Mine && was.Mine:
		l.live.Follow()
		l.job, l.asked, l.admitMs = nil, nil, 0
	}
}

func (l *Leader) sessions() iter.Seq2[int64, int32] {
	return func(yield func(int64, int32) bool) {
		l.state.Sessions(func(i tree.SessionInfo) bool { return yield(i.ID, i.TimeoutMs) })
	}
}

// Restored says that a restore has made another state of the tree: other sessions, each with its full timeout.
func (l *Leader) Restored() {
	if l.leadership.Mine {
		l.live.Lead(l.nowMs, l.sessions())
	}
}

// SessionOpened says that a session was made, or has come back.
func (l *Leader) SessionOpened(id int64, timeoutMs int32) { l.live.Add(id, timeoutMs) }

// SessionEnded says that a session was closed or has expired.
func (l *Leader) SessionEnded(id int64) { l.live.Remove(id) }

// Expiries yields every session and when it is due, in no particular order, until yield returns false. On a server that
// doesn't lead there are none.
func (l *Leader) Expiries(yield func(id, dueMs int64) bool) { l.live.Walk(yield) }

// Clock says what time it is. The server calls it at every tick of its own, also while it can't propose yet, and Tick
// after it when it can.
func (l *Leader) Clock(nowMs int64) { l.nowMs = nowMs }

// Tick decides what is due.
func (l *Leader) Tick() {
	if !l.leadership.Mine {
		return
	}
	nowMs := l.nowMs
	if l.fresh { // the first Tick of all may only come now
		l.fresh = false
		l.sinceMs, l.configMs, l.reapMs = nowMs, nowMs, nowMs+l.opts.ReapMs
	}
	if l.state.Follows() {
		return
	}
	l.forgiveSilent()
	l.due = l.live.Tick(nowMs, l.due[:0])
	for ids := range slices.Chunk(l.due, maxExpirePerCommand) {
		l.decide(&tree.Command{Kind: tree.KindExpire, Term: l.leadership.Term, Sessions: ids})
	}
	if nowMs >= l.reapMs || nowMs < l.reapMs-2*l.opts.ReapMs { // the clock may have been put back
		l.reapMs = nowMs + l.opts.ReapMs
		l.reap(nowMs)
	}
	if nowMs >= l.configMs || nowMs < l.configMs-configEveryMs {
		l.configMs = nowMs + configEveryMs
		l.publishConfig()
	}
}

// Sweep looks for container and TTL nodes to delete between two Ticks.
func (l *Leader) Sweep(nowMs int64) {
	if l.leadership.Mine && !l.fresh && !l.state.Follows() {
		l.reap(max(nowMs, l.nowMs))
	}
}

// reap proposes to delete the container and TTL nodes that are due.
func (l *Leader) reap(nowMs int64) {
	paths := l.state.Reapable(nowMs, l.opts.MaxReap)
	for part := range slices.Chunk(paths, maxReapPerCommand) {
		cmd := tree.Command{Kind: tree.KindReap, Term: l.leadership.Term}
		for _, p := range part {
			cmd.Ops = append(cmd.Ops, tree.Op{Code: zk.OpDeleteContainer, Path: p})
		}
		l.decide(&cmd)
	}
}

// decide proposes a command of the leader. If the replica is busy it is not proposed: what it was for will be due
// again.
func (l *Leader) decide(c *tree.Command) {
	if err := l.host.Propose(c, nil); err != nil {
		l.opts.Often("the replica is busy; session expiry and node cleanup are delayed", "error", err)
	}
}

// hear notes a report of a server.
func (l *Leader) hear(from member.ID) {
	if id := from.Server(); len(l.heardMs) < maxMembers || l.heardMs[id] != 0 {
		l.heardMs[id] = max(1, l.nowMs)
	}
}

// forgiveSilent gives the sessions of servers that have fallen silent their full timeout; see liveness.Excuse.
func (l *Leader) forgiveSilent() {
	limit := silentRounds * l.opts.ReportMs
	for id, at := range l.heardMs { // in any order: each has its own sessions
		if l.nowMs-at <= limit {
			continue
		}
		delete(l.heardMs, id)
		n := 0
		l.state.Sessions(func(i tree.SessionInfo) bool {
			if member.ID(i.Owner).Server() == id && l.live.Excuse(i.ID) {
				n++
			}
			return true
		})
		if n > 0 {
			l.opts.Often("a server stopped reporting session activity; resetting the timeouts of its clients' sessions", "silent", member.Number(id), "sessions", n)
		}
	}
}
