package cutover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"gopherwood/client"
	"gopherwood/internal/platform/member"
	"gopherwood/zk"
)

// zooKeeperState is the ZooKeeper side of a world, with the hooks that stop and start its servers.
type zooKeeperState struct {
	servers      []*fakeServer // server N is at N-1
	zkLeader     uint64
	logEnd       int64 // the last zxid in a standalone server's log
	operatorAway bool  // nobody follows the printed instructions

	access                 Access
	minSession, maxSession time.Duration // 0: as the new servers'
	lacksData              bool          // the servers' disks do not have what was written since the cutover
	needsVotes             bool          // a reconfig is pending, and there is no leader without the new servers

	reconfigErr      error         // the refusal of a reconfig
	doubtFor         time.Duration // how long a reconfig is in doubt; 0: commitDelay
	reconfigDropped  bool          // it is then found not to have been committed
	reconfigInFlight bool
	reconfigAddrs    []string
	reconfigAt       time.Time
	reconfigMembers  string
}

// fakeServer is one ZooKeeper.
type fakeServer struct {
	member.Line
	version     string
	up          bool
	unreachable bool // from the operator and the ensemble; it may run all the same
	ignoresStop bool
	mute        bool // it does not answer srvr
	noReconfig  bool

	standby    bool          // it is configured as an observer of the ensemble
	syncing    bool          // and still receives its snapshot
	lag        time.Duration // how long a transaction takes to get there
	caughtUpAt time.Time     // when it has the ensemble's last transaction; zero: never
}

func (z *fakeServer) isStandbyVoter() bool { return z.up && z.standby && !z.syncing && !z.Observer }

func (w *world) addServer() *fakeServer {
	id := uint64(len(w.servers) + 1)
	z := &fakeServer{version: "3.9.5", up: true, standby: w.state == "leading"}
	z.Line = member.Line{ID: id, Host: fmt.Sprint("zk", id), PeerPort: 2888, ElectPort: 3888, ClientPort: 2181}
	w.servers = append(w.servers, z)
	return z
}

func (w *world) server(id uint64) *fakeServer { return w.servers[id-1] }

func (w *world) countVoters(is func(*fakeServer) bool) (n int) {
	for _, z := range w.servers {
		if !z.Observer && is(z) {
			n++
		}
	}
	return n
}

func (w *world) isMajority(n int) bool {
	return n > w.countVoters(func(*fakeServer) bool { return true })/2
}

// hasQuorum reports whether ZooKeeper can commit by itself.
func (w *world) hasQuorum() bool {
	return w.isMajority(w.countVoters(func(z *fakeServer) bool { return z.up && !z.standby }))
}

// behind is how many transactions a standby lacks. One that is syncing reports none, so that only Follows tells.
func (w *world) behind(z *fakeServer) int64 {
	if z.syncing || !z.caughtUpAt.IsZero() && !time.Now().Before(z.caughtUpAt) {
		return 0
	}
	return z.lag.Milliseconds()
}

func (w *world) Reconfig(ctx context.Context, addrs []string, members string) error {
	sent := false
	err := w.call(ctx, "reconfig", func(f fault) error {
		w.change("reconfig")
		if w.state != "following" || w.inDoubt {
			return zk.ErrReconfigInProgress
		}
		w.reconfigAddrs, w.reconfigMembers, w.reconfigAt = addrs, members, time.Now()
		if slices.ContainsFunc(w.members, func(m *fakeMember) bool { return !m.down && !m.votes() }) {
			w.violate("reconfig before all new servers vote")
		}
		sent = f != noFault || w.reconfigErr == nil
		switch {
		case w.reconfigErr != nil:
		case f == lateEffect:
			w.reconfigInFlight = true
			w.after(inFlightDelay, w.proposeReconfig)
		default:
			w.proposeReconfig()
		}
		return w.reconfigErr
	})
	if err != nil && sent && !errors.Is(err, w.reconfigErr) {
		return &client.Error{Op: "reconfig", Cause: errors.Join(zk.ErrConnectionLoss, err), OutcomeUnknown: true}
	}
	return err
}

// proposeReconfig is the reconfig's arrival at ZooKeeper's leader: in doubt, then elected, then leading.
func (w *world) proposeReconfig() {
	w.reconfigInFlight = false
	if w.state != "following" || w.inDoubt { // another one was first
		return
	}
	if !w.joining {
		w.violate("the reconfig arrived after the new servers had left the vote, so ZooKeeper has no quorum")
		return
	}
	w.inDoubt = true
	w.after(max(w.doubtFor, commitDelay), func() {
		w.inDoubt, w.joining = false, false
		if w.reconfigDropped {
			return
		}
		w.state, w.handed = "elected", true
		for _, z := range w.servers {
			z.standby = true
		}
		if !w.firewall {
			w.after(time.Second, func() { w.state = "leading" })
		}
	})
}

func (w *world) Srvr(ctx context.Context, l member.Line) (text string) {
	err := w.call(ctx, fmt.Sprint("srvr ", l.ID), func(fault) error {
		z, mode := w.server(l.ID), "follower"
		switch {
		case !z.up || z.unreachable || z.mute:
			return nil
		case z.standby && !w.firewall || z.Observer:
			mode = "observer"
		case !w.hasQuorum() || w.needsVotes:
			text = "This ZooKeeper instance is not currently serving requests\n"
			return nil
		case len(w.servers) == 1:
			mode = "standalone"
		case z.ID == w.zkLeader:
			mode = "leader"
		}
		text = "Zookeeper version: " + z.version + "-293c895, built on 2026-02-11 20:18 UTC\nMode: " + mode + "\n"
		return nil
	})
	if err != nil {
		return ""
	}
	return text
}

func (w *world) Inspect(ctx context.Context, l member.Line, asked time.Duration) (x Inspection, err error) {
	err = w.call(ctx, fmt.Sprint("inspect ", l.ID, " ", asked), func(fault) error {
		x.ReconfigEnabled = !w.server(l.ID).noReconfig
		x.SessionTimeout = min(max(asked, cmp.Or(w.minSession, 4*time.Second)), cmp.Or(w.maxSession, 40*time.Second))
		return nil
	})
	if err != nil {
		return Inspection{}, err
	}
	return x, nil
}

func (w *world) Access(ctx context.Context, _ []string) (Access, error) {
	return w.access, w.call(ctx, "access", func(fault) error { return nil })
}

func (w *world) IsDown(l member.Line) (down bool) {
	err := w.call(context.Background(), fmt.Sprint("probe ", l.ID), func(fault) error {
		z := w.server(l.ID)
		down = !z.up && !z.unreachable
		return nil
	})
	return down && err == nil
}

// ReadLog sees the log files that exist now, as the real one does.
func (w *world) ReadLog(_ string, from int64, out io.Writer) (last int64, err error) {
	if err := w.call(context.Background(), "open log", func(fault) error { last = w.logEnd; return nil }); err != nil {
		return 0, err
	}
	return last, w.call(context.Background(), "read log", func(fault) error {
		_, err := io.WriteString(out, logText(from, last))
		return err
	})
}

func logText(from, to int64) string { return fmt.Sprintf("%#x to %#x", from, to) }

// stop is a Hook.
func (w *world) stop(ctx context.Context, l member.Line, env ...string) error {
	return w.hook(ctx, "stop", l, env, w.stopServer)
}

// start is a Hook.
func (w *world) start(ctx context.Context, l member.Line, env ...string) error {
	return w.hook(ctx, "start", l, env, w.startServer)
}

func (w *world) hook(ctx context.Context, verb string, l member.Line, env []string, do func(*fakeServer)) error {
	return w.call(ctx, fmt.Sprint(verb, " ", l.ID), func(fault) error {
		w.change(verb)
		if w.state == "returned" && !slices.Contains(env, "ZK_SERVERS="+cmp.Or(w.original, w.lines().String())) {
			w.violate("%s %d without the original members: %q", verb, l.ID, env)
		}
		if w.server(l.ID).unreachable {
			return errors.New("no route to host")
		}
		do(w.server(l.ID))
		return nil
	})
}

func (w *world) stopServer(z *fakeServer) {
	onDisk := w.countVoters(func(z *fakeServer) bool {
		return !z.caughtUpAt.IsZero() && time.Since(z.caughtUpAt) >= diskDelay
	})
	switch {
	case !z.up:
	case w.state == "following" && z.standby: // only an operator does that
	case z.standby && w.state == "leading" && !w.firewall:
		w.violate("standby %d was stopped while the ensemble serves", z.ID)
	case z.standby && w.state == "returned" && !w.isMajority(onDisk):
		w.violate("standby %d was stopped before a majority had everything on disk", z.ID)
	case w.pending && !z.standby && w.hasQuorum() && !w.lacksData:
		w.violate("server %d was stopped after it had taken over", z.ID)
	case w.state != "following" || w.pending:
	case len(w.servers) == 1:
		if z.up {
			w.logEnd += 5 // it commits until it stops, in a new log file
		}
	case z.ID == w.zkLeader:
		w.violate("ZooKeeper's leader %d was stopped before the takeover", z.ID)
	case !w.wasReady:
		w.violate("server %d was stopped before the ensemble was ready", z.ID)
	}
	z.up = z.up && z.ignoresStop
	if !w.hasQuorum() {
		w.stale = ""
	}
}

// startServer starts a server with its original configuration, unless it runs.
func (w *world) startServer(z *fakeServer) {
	switch {
	case w.state == "leading" || w.state == "elected":
		w.violate("server %d was started after the takeover", z.ID)
	case w.switching || w.committing:
		w.violate("server %d was started while the outcome of the takeover was unknown", z.ID)
	case slices.ContainsFunc(w.servers, func(z *fakeServer) bool { return z.up && z.standby }):
		w.violate("server %d was started while another still ran as a standby", z.ID)
	}
	w.wasReady = false
	if z.up {
		return
	}
	had := w.hasQuorum()
	z.up, z.standby = true, false
	if had || !w.hasQuorum() {
		return
	}
	w.linkedAt = time.Now().Add(electionDelay + time.Second)
	w.after(electionDelay, func() {
		switch {
		case !w.pending || !w.canFollow || !w.hasQuorum():
		case w.lacksData:
			w.stale = "ZooKeeper lacks writes"
		default:
			w.state, w.pending = "following", false
		}
	})
}
