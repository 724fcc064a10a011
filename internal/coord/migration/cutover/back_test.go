package cutover

import (
	"context"
	"testing"
	"time"

	"gopherwood/internal/coord/admin/adminserver"
)

// backTo is Back with both hooks, to so many voters of a version.
func backTo(voters int, version string) method {
	return method{
		goal:    "following",
		world:   func(t *testing.T) *world { return leading(t, voters, version) },
		command: func(w *world) command { return back(Options{Stop: w.stop, Start: w.start, DryRun: w.dryRun}) },
	}
}

func back(o Options) command {
	return func(ctx context.Context, m *Migration) (*adminserver.Migration, error) { return m.with(o).Back(ctx) }
}

// setLags gives each server its lag, from server 1 on.
func setLags(lags ...time.Duration) func(*world) {
	return func(w *world) {
		for i, lag := range lags {
			w.servers[i].lag = lag
		}
	}
}

const (
	restartThree = "stop 1, stop 2, stop 3, start 1, start 2, start 3"
	never        = 24 * time.Hour
)

func TestBackByReconfig(t *testing.T) {
	backTo(3, "3.9.4").test(t, []scenario{{
		name: "the least lag leads", sweep: true, prepare: setLags(2*time.Second, time.Second, 3*time.Second),
		actions: "/back?heir=2", state: "following", check: wantZooKeeperQuorum,
	}, {
		name: "neither an observer nor a syncing server leads",
		prepare: func(w *world) {
			setLags(time.Second, 2*time.Second)(w)
			w.server(3).syncing = true
			w.addServer().Observer = true
		},
		actions: "/back?heir=1", state: "following",
	}, {
		name: "keeperExtensions", prepare: func(w *world) { setLags(0, time.Second, time.Second)(w); w.keeperExtensions = true },
		actions: "/back?heir=1", state: "following", output: []string{"use_xid_64"},
	}, {
		name: "one is down", sweep: true,
		prepare: func(w *world) { w.server(1).lag, w.server(3).up = time.Second, false },
		actions: "/back?heir=2", state: "following",
	}})
	backTo(3, "3.10.0").test(t, []scenario{{
		name: "versions compare as numbers", prepare: setLags(0, time.Second, time.Second),
		actions: "/back?heir=1", state: "following",
	}})
}

func TestBackChoosesRestart(t *testing.T) {
	backTo(3, "3.9.5").test(t, []scenario{{
		name: "one server is too old", prepare: func(w *world) { w.server(3).version = "3.9.3" },
		actions: "/back, " + restartThree, state: "following",
	}, {
		name: "the cutover was by stopping", sweep: true, prepare: func(w *world) { w.handed = false },
		actions: "/back, " + restartThree, state: "following",
	}})
	backTo(4, "3.9.5").test(t, []scenario{{
		name:    "a standby does not tell its version",
		prepare: func(w *world) { w.server(4).mute, w.server(4).version = true, "3.8.0" },
		actions: "/back, stop 1, stop 2, stop 3, stop 4, start 1, start 2, start 3, start 4", state: "following",
	}})
}

func TestBackByRestart(t *testing.T) {
	backTo(3, "3.8.0").test(t, []scenario{{
		name: "normal", sweep: true, actions: "/back, " + restartThree, state: "following", check: wantZooKeeperQuorum,
	}, {
		name: "it waits for a majority, not for all", sweep: true, prepare: setLags(never, 4*time.Second, 0),
		actions: "/back, " + restartThree, state: "following",
	}, {
		name: "it resumes after the ensemble has stopped serving", sweep: true,
		prepare: func(w *world) { _ = w.stopServing() },
		actions: restartThree, state: "following",
	}, {
		name: "nothing is started after a failed stop", prepare: inject("stop 3", failedRequest),
		actions: "/back, stop 1, stop 2, stop 3", state: "returned", errIs: errInjected,
	}, {
		name: "no majority catches up", prepare: setLags(never, never, 0),
		actions: "/back", state: "returned", errIs: context.DeadlineExceeded, errText: "only 1",
	}, {
		name: "an observer that has caught up does not count",
		prepare: func(w *world) {
			setLags(never, never, 0)(w)
			w.addServer().Observer = true
		},
		actions: "/back", state: "returned", errIs: context.DeadlineExceeded,
	}, {
		name:    "a syncing server does not count",
		prepare: func(w *world) { w.server(1).lag, w.server(2).syncing = never, true },
		actions: "/back", state: "returned", errIs: context.DeadlineExceeded,
	}})
	backTo(4, "3.8.0").test(t, []scenario{{
		name: "half are no majority", prepare: setLags(never, never, 0, 0),
		actions: "/back", state: "returned", errIs: context.DeadlineExceeded,
	}})
}

func TestBackByHand(t *testing.T) {
	m := backTo(3, "3.8.0")
	m.command = func(*world) command { return back(Options{ByHand: true}) }
	m.test(t, []scenario{{
		name: "normal", sweep: true, prepare: setLags(never, 2*time.Second, 0), actions: "/back", state: "following",
		output: []string{"  server.1=zk1:2888:3888:participant", "  server.3=zk3:2888:3888:participant"},
	}, {
		name: "nobody restarts the servers", prepare: func(w *world) { w.operatorAway = true },
		actions: "/back", state: "returned", errIs: context.DeadlineExceeded,
	}})
}

func TestBackRefuses(t *testing.T) {
	backTo(3, "3.9.5").test(t, []scenario{
		{name: "no migration", prepare: func(w *world) { w.state = "none" }, state: "none", fails: true},
		{name: "cutover under way", prepare: func(w *world) { w.state = "elected" }, state: "elected", fails: true},
		{name: "can't follow", prepare: func(w *world) { w.canFollow = false }, state: "leading", errText: "--follow"},
		{name: "finished", prepare: func(w *world) { w.finished = true }, state: "leading", errText: "--by-files"},
		{name: "no place for the backup", prepare: func(w *world) { w.backupErr = errInjected }, state: "leading", errText: "--backup"},
		{name: "the backup fails", prepare: func(w *world) { w.truncated = true }, state: "leading", errText: "writing the backup"},
		{name: "a second ensemble", prepare: func(w *world) { w.hasRival, w.server(1).standby, w.server(2).standby = true, false, false }, state: "leading", refused: true, output: []string{"second ensemble"}},
		{
			name: "a minority follows",
			prepare: func(w *world) {
				w.server(1).up, w.server(2).syncing = false, true
				w.addServer().Observer = true
			},
			state: "leading", errText: "1 of ZooKeeper's 3 voters",
		},
	})
	backTo(4, "3.9.5").test(t, []scenario{{
		name: "half follow", prepare: func(w *world) { w.server(1).up, w.server(2).up = false, false },
		state: "leading", errText: "2 of ZooKeeper's 4 voters",
	}})
}

func TestBackCountsEachStandbyOnce(t *testing.T) {
	backTo(3, "3.8.0").test(t, []scenario{{
		name: "one is listed twice, and one is unknown",
		prepare: func(w *world) {
			setLags(never, never, 0)(w)
			w.phantoms = []adminserver.Standby{{ID: 3, Follows: true, Zxid: "0x200000000"}, {ID: 9, Follows: true, Zxid: "0x200000000"}}
		},
		actions: "/back", state: "returned", errIs: context.DeadlineExceeded,
	}})
}

func TestBackLeavesGoneServers(t *testing.T) {
	m := backTo(3, "3.8.0")
	lost := func(w *world) { w.server(2).up, w.server(2).unreachable = false, true }
	m.test(t, []scenario{{name: "not declared", prepare: lost, state: "leading", refused: true, errText: "--gone 2"}})
	m.command = func(w *world) command { return back(Options{Stop: w.stop, Start: w.start, Gone: "2"}) }
	m.test(t, []scenario{
		{name: "declared", prepare: lost, actions: "/back, stop 1, stop 3, start 1, start 3", state: "following"},
		{name: "declared, but it runs", state: "leading", refused: true, errText: "declared gone"},
	})
}

func TestBareBackStopsNoService(t *testing.T) {
	m := backTo(3, "3.9.5")
	m.command = func(*world) command { return back(Options{}) }
	m.test(t, []scenario{
		{name: "too old", prepare: func(w *world) { w.server(1).version = "3.8.0" }, state: "leading", refused: true, errText: "--by-hand"},
		{name: "not provable", prepare: func(w *world) { w.provable, w.members[2].down = false, true }, state: "leading", refused: true, errText: "all new servers up"},
		{name: "provable soon", prepare: func(w *world) { w.provable = false }, actions: "/back?heir=3", state: "following"},
	})
}

func TestBackToStaleZooKeeper(t *testing.T) {
	m := backTo(3, "3.8.0")
	lacksData := func(w *world) { w.lacksData = true }
	m.test(t, []scenario{{
		name: "it is undone", sweep: true, prepare: lacksData,
		actions: "/back, " + restartThree + ", stop 1, stop 2, stop 3, /lead", state: "leading", errText: "It was undone",
	}, {
		name: "not without proof that it is stale", prepare: func(w *world) { w.lacksData, w.provable = true, false },
		actions: "/back, " + restartThree, state: "returned", errText: "If ZooKeeper has all data",
	}})
	m.command = func(*world) command { return back(Options{ByHand: true}) }
	m.test(t, []scenario{{name: "by hand", prepare: lacksData, actions: "/back", state: "returned", errText: "--undo"}})
}

func TestBackStartsNoServerThatLacksData(t *testing.T) {
	backTo(3, "3.8.0").test(t, []scenario{{
		name: "after a rollback by files", state: "returned", refused: true, errText: "must not start on their own data",
		prepare: func(w *world) {
			stopped(1, 2, 3)(w)
			_ = w.stopServing()
		},
	}})
}

func TestBackBacksUpTheFinalState(t *testing.T) {
	backTo(3, "3.8.0").test(t, []scenario{{
		name: "with the original lines", prepare: func(w *world) { w.original = "server.1=zk1:2888:3888:participant\n" },
		actions: "/back, " + restartThree, state: "following",
		check: func(t *testing.T, w *world) {
			if len(w.backups) != 2 || w.backups[1] != w.zxid {
				t.Errorf("backups of %#x, and the last transaction is %#x", w.backups, w.zxid)
			}
		},
	}, {
		name: "a failed start keeps no other from starting", prepare: inject("start 1", failedRequest),
		actions: "/back, " + restartThree, state: "following", errText: "starting server 1", check: wantZooKeeperQuorum,
	}, {
		name: "the stop command stops nothing", prepare: func(w *world) { w.server(2).ignoresStop = true },
		actions: "/back, stop 1, stop 2, stop 3", state: "returned", errText: "still runs",
	}})
}
