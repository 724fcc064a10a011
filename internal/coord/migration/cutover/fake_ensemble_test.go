package cutover

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strconv"
	"strings"
	"time"

	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/platform/vfs"
)

var (
	errWrongState = errors.New("not allowed in the current migration state")
	errAborted    = errors.New("the takeover was aborted")
)

// ensembleState is the Gopherwood side of a world. It models adminserver's /migration.
type ensembleState struct {
	keeperExtensions bool

	members   []*fakeMember
	state     string
	zxid      int64
	canFollow bool
	handed    bool   // the cutover was by reconfig
	differs   string // as in the status
	problem   string // not empty: there is no link to ZooKeeper
	alone     bool   // it has no port for other servers
	finished  bool   // it has forgotten ZooKeeper's members

	provable bool
	pending  bool // a rollback has ended writes
	stale    string
	clients  map[uint64]int
	rivals   []adminserver.Rival
	phantoms []adminserver.Standby // further entries of the status
	original string
	hasRival bool // the test has started a second ensemble
	firewall bool // the old servers can't connect here

	term      int
	electedAt time.Time // there is no leader before
	linkedAt  time.Time // nor a link to ZooKeeper

	joining       bool
	votesAt       time.Time
	leaseEnd      time.Time
	inDoubt       bool // the reconfig is proposed, and its outcome is unknown
	doubtReported bool

	switching  bool // the leader runs /switch or /rest
	ready      bool
	wasReady   bool // since ZooKeeper's servers were last started
	committing bool // the takeover is proposed and will be applied, whoever leads
	switchArgs url.Values

	serversText, linesText string // the status's Servers and Lines, computed once

	fs        vfs.FS
	backupErr error
	backups   []int64 // the zxid of each that was saved
	truncated bool    // backups are cut short
}

func (w *world) hasLeader() bool { return !time.Now().Before(w.electedAt) }

func (w *world) isLinked() bool {
	return w.state == "following" && w.problem == "" && w.hasQuorum() && !w.pending && !w.needsVotes && !time.Now().Before(w.linkedAt)
}

// loseLeader begins an election. What only the leader knows is lost.
func (w *world) loseLeader() {
	w.term++
	w.switching, w.ready = false, false
	w.electedAt = time.Now().Add(electionDelay)
	w.linkedAt = w.electedAt.Add(time.Second)
}

// status is the leader's, or during an election a follower's.
func (w *world) status() *adminserver.Migration {
	if w.finished || w.state == "none" {
		w.serversText, w.linesText = "", ""
	} else if w.serversText == "" {
		w.serversText = w.lines().String()
		w.linesText = w.linesAfterCutover()
	}
	s := &adminserver.Migration{
		State: w.state, Leads: w.hasLeader(), Servers: w.serversText, Lines: w.linesText, Follows: w.isLinked(),
		Switching: w.switching, Ready: w.ready, Problem: w.problem, Differs: w.differs, Joining: w.joining,
		InDoubt: w.inDoubt, CanFollow: w.canFollow, Handed: w.handed, Zxid: hex(w.zxid),
		MayFollow: !w.finished && w.state != "none" && (w.state != "following" || w.pending), Rivals: w.rivals,
	}
	s.Original, s.KeeperExtensions = w.original, w.keeperExtensions
	s.Members, s.Provable, s.Pending, s.Stale, s.Clients = []uint64{1, 2, 3}, w.provable, w.pending, w.stale, w.clients
	if s.Follows {
		s.Leader, s.NextPingMs = w.server(w.zkLeader).PeerAddr(), untilPing(time.Now()).Milliseconds()
	}
	for _, z := range w.servers {
		if z.up && z.standby && !w.firewall && !w.finished { // Behind is 0, as from a member that lags itself
			s.Standby = append(s.Standby, adminserver.Standby{ID: z.ID, Follows: !z.syncing, Zxid: hex(w.zxid - w.behind(z))})
		}
	}
	for _, z := range w.servers {
		if w.pending && !z.caughtUpAt.IsZero() && w.behind(z) == 0 {
			s.Departed = append(s.Departed, adminserver.Standby{ID: z.ID, Follows: true, Zxid: hex(w.zxid)})
		}
	}
	if w.finished && w.state != "none" {
		s.Former = w.lines().String()
	}
	s.Standby = append(s.Standby, w.phantoms...)
	return s
}

// untilPing is the time until ZooKeeper's leader pings, which it does every second.
func untilPing(now time.Time) time.Duration {
	return now.Truncate(time.Second).Add(time.Second).Sub(now)
}

func hex(zxid int64) string { return "0x" + strconv.FormatInt(zxid, 16) }

// linesAfterCutover has the old servers as observers, and the new ones as voters without client ports.
func (w *world) linesAfterCutover() string {
	if w.alone {
		return ""
	}
	lines := strings.ReplaceAll(w.serversText, "participant", "observer")
	for i, m := range w.members {
		lines += fmt.Sprintf("server.%d=new%d:2888:3888:participant\n", m.number, i+1)
	}
	return lines
}

// answer is a call that returns a status.
func (w *world) answer(ctx context.Context, name string, do func(fault) error) (*adminserver.Migration, error) {
	var s *adminserver.Migration
	err := w.call(ctx, name, func(f fault) error {
		err := do(f)
		s = w.status()
		return err
	})
	if err != nil {
		return nil, err
	}
	return s, nil
}

// onLeader is a call that waits for a leader, as the admin client does.
func (w *world) onLeader(ctx context.Context, name string, do func(fault) error) (*adminserver.Migration, error) {
	return w.answer(ctx, name, func(f fault) error {
		for !w.hasLeader() {
			if !w.wait(ctx, time.Until(w.electedAt)) {
				return ctx.Err()
			}
		}
		return do(f)
	})
}

func (w *world) Status(ctx context.Context) (*adminserver.Migration, error) {
	return w.answer(ctx, "status", func(fault) error {
		w.doubtReported = w.inDoubt
		return nil
	})
}

func (w *world) Step(ctx context.Context, step string, query url.Values) (*adminserver.Migration, error) {
	name := step
	if step != "/switch" && len(query) > 0 {
		name += "?" + query.Encode()
	}
	return w.onLeader(ctx, name, func(f fault) error {
		if step != "/join" { // a dry run may join, if it leaves again
			w.change(name)
		}
		switch {
		case step == "/join" && query.Has("off"):
			return w.leave()
		case step == "/join":
			return w.join()
		case step == "/switch":
			return w.takeOver(ctx, query, f)
		case step == "/back" && query.Has("heir"):
			w.wantBackup()
			return w.backByReconfig(query.Get("heir"))
		case step == "/back":
			w.wantBackup()
			return w.stopServing()
		case step == "/lead":
			return w.leadAgain()
		case step == "/finish" && w.state == "leading":
			w.finished = true
			return nil
		}
		w.violate("unknown step %s", step)
		return errWrongState
	})
}

func (w *world) join() error {
	if w.state != "following" || w.differs != "" {
		return errWrongState
	}
	if !w.joining {
		w.joining, w.votesAt = true, time.Now().Add(voteDelay)
	}
	if w.needsVotes {
		w.needsVotes = false
		w.change("votes for a pending reconfig")
		w.proposeReconfig()
	}
	w.leaseEnd = time.Now().Add(leaseTime)
	w.after(leaseTime, func() { w.joining = w.joining && (w.inDoubt || time.Now().Before(w.leaseEnd)) })
	return nil
}

func (w *world) wantBackup() {
	if len(w.backups) == 0 {
		w.violate("a rollback began without a backup")
	}
}

func (w *world) leave() error {
	if w.reconfigInFlight || w.inDoubt && w.doubtReported {
		w.violate("asked to leave the vote while a reconfig may still commit")
	}
	if w.state != "following" || w.inDoubt {
		return errWrongState
	}
	w.joining = false
	return nil
}

// takeOver is /switch: it waits until ZooKeeper's leader is left without a majority.
func (w *world) takeOver(ctx context.Context, query url.Values, f fault) error {
	w.switchArgs = query
	elected := w.state == "elected"
	if !elected && !w.isLinked() || w.switching {
		return errWrongState
	}
	seconds, _ := strconv.Atoi(query.Get("seconds"))
	term, deadline := w.term, time.Now().Add(time.Duration(seconds)*time.Second)
	wasDown := map[uint64]bool{} // such a server has never answered, and counts as running
	for _, z := range w.servers {
		wasDown[z.ID] = !z.up
	}
	w.switching = true
	for d := readyDelay; ; d = 101 * time.Millisecond {
		if !w.wait(ctx, d) || w.term != term || time.Now().After(deadline) || !elected && !w.server(w.zkLeader).up {
			w.switching, w.ready = false, false
			return errAborted
		}
		w.ready, w.wasReady = true, true
		running := w.countVoters(func(z *fakeServer) bool {
			return z.up || (z.unreachable || wasDown[z.ID] && !elected) && !strings.Contains(query.Get("gone"), fmt.Sprint(z.ID))
		})
		if !w.isMajority(running) {
			return w.commit(ctx, f)
		}
	}
}

// commit proposes the takeover. From here on it happens, whatever becomes of the request or of the leader.
func (w *world) commit(ctx context.Context, f fault) error {
	w.committing = true
	w.after(commitDelay, func() { w.state, w.committing, w.switching, w.ready = "leading", false, false, false })
	if f == lateEffect || f == leaderCrash || f == cancelAfter || f == killAfter {
		return errInjected
	}
	if !w.wait(ctx, commitDelay+callLatency) {
		return ctx.Err()
	}
	return nil
}

func (w *world) SendRest(ctx context.Context, write func(io.Writer) error) (*adminserver.Migration, error) {
	return w.onLeader(ctx, "/rest", func(f fault) error {
		w.change("/rest")
		if w.state != "following" || w.switching || w.server(1).up {
			return errWrongState
		}
		var rest strings.Builder
		w.mu.Unlock()
		err := write(&rest)
		w.mu.Lock()
		if err != nil {
			return err
		}
		if want := logText(w.zxid, w.logEnd); rest.String() != want {
			w.violate("took over with transactions %s instead of %s", &rest, want)
		}
		w.zxid, w.switching = w.logEnd, true
		return w.commit(ctx, f)
	})
}

// backByReconfig is /back with the next leader.
func (w *world) backByReconfig(next string) error {
	id, _ := strconv.ParseUint(next, 10, 8)
	if w.state != "leading" || !w.handed || !w.canFollow {
		return errWrongState
	}
	if !w.server(id).isStandbyVoter() || !w.isMajority(w.countVoters((*fakeServer).isStandbyVoter)) {
		w.violate("rollback by reconfig to server %d, which does not follow or has no majority", id)
	}
	for _, z := range w.servers {
		if z.isStandbyVoter() && z.version != "3.9.4" && z.version != "3.9.5" && z.version != "3.10.0" {
			w.violate("rollback by reconfig to version %s, which can lose data", z.version)
		}
	}
	w.state, w.pending, w.zkLeader = "following", true, id
	w.after(time.Second, func() {
		if w.pending && w.isMajority(w.countVoters((*fakeServer).isStandbyVoter)) {
			for _, z := range w.servers {
				z.standby = false
			}
			w.pending = false
		}
	})
	return nil
}

// stopServing is /back without a next leader.
func (w *world) stopServing() error {
	if w.state != "leading" && w.state != "none" {
		return errWrongState
	}
	w.finished = w.finished || w.state == "none"
	w.state, w.pending = "returned", true
	w.zxid += 2 // a last write, and the marker
	for _, z := range w.servers {
		if z.up && z.standby && !z.syncing {
			z.caughtUpAt = time.Now().Add(z.lag)
		}
	}
	return nil
}

// leadAgain is /lead. Like the real step, it does not look at ZooKeeper.
func (w *world) leadAgain() error {
	if !w.pending {
		return errWrongState
	}
	for _, z := range w.servers {
		if z.up && (!z.standby || w.state == "following") && !z.Observer {
			w.violate("/lead while ZooKeeper %d runs as a voter, or is about to", z.ID)
		}
	}
	w.state, w.pending, w.stale = "leading", false, ""
	w.zxid += 1 << 32
	return nil
}
