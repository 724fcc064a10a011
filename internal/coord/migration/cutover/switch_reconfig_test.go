package cutover

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/platform/member"
	"gopherwood/zk"
)

// switchWith is Switch from a ZooKeeper of so many voters.
func switchWith(voters int, options func(w *world) Options) method {
	return method{
		goal:  "leading",
		world: func(t *testing.T) *world { return following(t, voters) },
		command: func(w *world) command {
			o := options(w)
			o.DryRun = w.dryRun
			return func(ctx context.Context, m *Migration) (*adminserver.Migration, error) { return m.with(o).Switch(ctx) }
		},
	}
}

var switchByReconfig = switchWith(3, func(*world) Options { return Options{} })

func TestSwitchByReconfig(t *testing.T) {
	switchByReconfig.test(t, []scenario{{
		name: "normal", sweep: true, actions: "/join, reconfig", state: "leading",
		output: []string{"  server.1=zk1:2888:3888:observer", "3 new servers are ready to vote"},
		check: func(t *testing.T, w *world) {
			if want := []string{"zk1:2181", "zk2:2181", "zk3:2181"}; !slices.Equal(w.reconfigAddrs, want) {
				t.Errorf("reconfig went to %q, want %q", w.reconfigAddrs, want)
			}
			if left := untilPing(w.reconfigAt); left > reconfigLead {
				t.Errorf("the reconfig was sent %v before ZooKeeper's leader checks its quorum", left)
			}
			lines, _ := member.ParseConfig(strings.ReplaceAll(w.reconfigMembers, ",", "\n"))
			var voters []string
			for _, l := range lines.Voters() {
				voters = append(voters, l.ClientAddr())
			}
			if len(lines) != 6 || strings.Contains(w.reconfigMembers, "\n") ||
				!slices.Equal(voters, []string{"new1:2181", "new2:2181", "new3:2181"}) {
				t.Errorf("new members: %q", w.reconfigMembers)
			}
		},
	}, {
		name: "dry run", sweep: true, prepare: dryRun,
		actions: "/join, /join?off=1", state: "following", output: []string{"dry run", "unverified: 2"},
	}, {
		name:    "a ZooKeeper has no client port",
		prepare: func(w *world) { w.server(2).ClientPort, w.server(2).mute = 0, true },
		actions: "/join, reconfig", state: "leading",
		check: func(t *testing.T, w *world) {
			if want := []string{"zk1:2181", "zk3:2181"}; !slices.Equal(w.reconfigAddrs, want) {
				t.Errorf("reconfig went to %q, want %q", w.reconfigAddrs, want)
			}
		},
	}})
}

func TestSwitchByReconfigRefuses(t *testing.T) {
	switchByReconfig.test(t, []scenario{
		{name: "no migration", prepare: func(w *world) { w.state = "none" }, state: "none", fails: true},
		{name: "rollback begun", prepare: func(w *world) { w.state = "returned" }, state: "returned", fails: true},
		{name: "no link", prepare: func(w *world) { w.problem = "refused" }, state: "following", errText: "refused"},
		{name: "trees differ", prepare: func(w *world) { w.differs = "0x7" }, state: "following", errText: "not ready"},
		{name: "one server", prepare: func(w *world) { w.alone = true }, state: "following", errText: "--by-stopping"},
		{
			name:    "a new server never votes",
			prepare: func(w *world) { w.members[1].neverVotes = true },
			actions: "/join, /join?off=1", state: "following", errText: "only 2 of 3", check: wantLeftVote,
		}, {
			name: "the reply to join is lost", prepare: inject("/join", lostReply),
			actions: "/join, /join?off=1", state: "following", errIs: errInjected, check: wantLeftVote,
		}, {
			name: "reconfig is disabled", sweep: true,
			prepare: func(w *world) { w.reconfigErr = zk.ErrReconfigDisabled },
			actions: "/join, reconfig, /join?off=1", state: "following", check: wantLeftVote,
			errIs: zk.ErrReconfigDisabled, errText: "reconfigEnabled=true",
		}, {
			name:    "reconfig is not authorized",
			prepare: func(w *world) { w.reconfigErr = zk.ErrNoAuth },
			actions: "/join, reconfig, /join?off=1", state: "following", check: wantLeftVote,
			errIs: zk.ErrNoAuth, errText: "--zookeeper-auth",
		},
	})
}

func TestSwitchByReconfigWithUnknownOutcome(t *testing.T) {
	switchByReconfig.test(t, []scenario{{
		name: "it arrives late", sweep: true, prepare: inject("reconfig", lateEffect),
		actions: "/join, reconfig", state: "leading",
	}, {
		name: "it never arrives", sweep: true,
		prepare: func(w *world) { w.faultsOn["reconfig"], w.reconfigErr = lostReply, zk.ErrNewConfigNoQuorum },
		actions: "/join, reconfig, /join?off=1", state: "following", errIs: zk.ErrConnectionLoss, check: wantLeftVote,
	}, {
		name:    "it is in doubt for long, then committed",
		prepare: func(w *world) { w.faultsOn["reconfig"], w.doubtFor = lostReply, 20*time.Second },
		actions: "/join, reconfig", state: "leading",
	}, {
		name: "it is in doubt for long, then dropped",
		prepare: func(w *world) {
			w.faultsOn["reconfig"], w.doubtFor, w.reconfigDropped = lostReply, 20*time.Second, true
		},
		actions: "/join, reconfig, /join?off=1", state: "following", errText: "nothing has changed",
	}, {
		name:    "it is in doubt beyond the timeout",
		prepare: func(w *world) { w.faultsOn["reconfig"], w.doubtFor = lostReply, 10*time.Minute },
		actions: "/join, reconfig", state: "leading", errIs: context.DeadlineExceeded,
	}, {
		name: "it arrives just before the servers would leave",
		prepare: func(w *world) {
			w.faultsOn["reconfig"], w.reconfigErr = lostReply, zk.ErrNewConfigNoQuorum
			w.before["/join?off=1"] = w.proposeReconfig
		},
		actions: "/join, reconfig, /join?off=1", state: "leading",
	}, {
		name: "the link is down, so the ensemble can't know",
		prepare: func(w *world) {
			w.faultsOn["reconfig"], w.reconfigErr = lostReply, zk.ErrNewConfigNoQuorum
			w.before["reconfig"] = func() { w.problem = "refused" }
		},
		actions: "/join, reconfig", state: "following", errIs: context.DeadlineExceeded,
	}})
}
