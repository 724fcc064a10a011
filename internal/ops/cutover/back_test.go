package cutover

import (
	"context"
	"testing"
	"time"

	"gopherwood/internal/ops/adminserver"
)

// backTo is Back with both hooks, to so many voters of a version.
func backTo(voters int, version string) method {
	return method{
		goal:    "following",
		world:   func(t *testing.T) *world { return leading(t, voters, version) },
		command: func(w *world) command { return back(BackOptions{Stop: w.stop, Start: w.start}) },
	}
}

func back(o BackOptions) command {
	return func(ctx context.Context, m *Migration) (*adminserver.Migration, error) { return m.Back(ctx, o) }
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
		name:    "only half tell their version",
		prepare: func(w *world) { w.faultsOn["srvr 1"], w.faultsOn["srvr 2"] = failedRequest, failedRequest },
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
	m.command = func(*world) command { return back(BackOptions{}) }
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
		{name: "bad version", prepare: func(w *world) { w.server(2).version = "x" }, state: "leading", errText: `"x"`},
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
