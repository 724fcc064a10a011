package cutover

import (
	"context"
	"strings"
	"testing"
	"time"
)

// switchByStopping is Switch with both hooks, and with changes to these options.
func switchByStopping(voters int, changes ...func(*Options)) method {
	return switchWith(voters, func(w *world) Options {
		o := Options{ByStopping: true, Stop: w.stop, Start: w.start, Timeout: 5 * time.Second}
		for _, change := range changes {
			change(&o)
		}
		return o
	})
}

func withoutHooks(o *Options)     { o.Stop, o.Start = nil, nil }
func withoutStartHook(o *Options) { o.Start = nil }

func wantAllStopped(t *testing.T, w *world) {
	for _, z := range w.servers {
		if z.up {
			t.Errorf("ZooKeeper %d still runs", z.ID)
		}
	}
}

func TestSwitchByStopping(t *testing.T) {
	switchByStopping(3).test(t, []scenario{{
		name: "normal", sweep: true,
		actions: "/switch, stop 1, stop 2, stop 3", state: "leading", check: wantAllStopped,
	}, {
		name:    "the leader is last whatever its number",
		prepare: func(w *world) { w.zkLeader = 1 },
		actions: "/switch, stop 2, stop 3, stop 1", state: "leading", check: wantAllStopped,
	}, {
		name:    "the stop command stops nothing",
		prepare: func(w *world) { w.server(1).ignoresStop, w.server(2).ignoresStop = true, true },
		actions: anyActions, state: "following", fails: true, output: []string{"for ZooKeeper's server 1 (zk1) to stop"},
	}, {
		name:    "observers are stopped too",
		prepare: func(w *world) { w.addServer().Observer = true },
		actions: "/switch, stop 1, stop 2, stop 4, stop 3", state: "leading", check: wantAllStopped,
	}, {
		name:    "the leader has exited by itself",
		prepare: func(w *world) { w.before["srvr 3"] = func() { w.server(3).up = w.state != "leading" } },
		actions: "/switch, stop 1, stop 2", state: "leading",
	}, {
		name: "dry run", sweep: true, prepare: dryRun, state: "following",
		output: []string{"1 (zk1), then 2 (zk2)", "leave server 3 (zk3) running"},
	}})
	switchByStopping(5).test(t, []scenario{{
		name: "five voters", sweep: true,
		actions: "/switch, stop 1, stop 2, stop 3, stop 4, stop 5", state: "leading", check: wantAllStopped,
	}})
	switchByStopping(3, withoutHooks).test(t, []scenario{{
		name: "by hand", sweep: true, actions: "/switch", state: "leading",
		output: []string{"1 (zk1), then 2 (zk2)", "leave server 3 (zk3) running"},
	}})
	switchByStopping(3, func(o *Options) { o.Gone = "1" }).test(t, []scenario{{
		name: "one is gone", sweep: true,
		prepare: func(w *world) { w.server(1).up, w.server(1).unreachable = false, true },
		actions: "/switch, stop 2, stop 3", state: "leading",
		check: func(t *testing.T, w *world) {
			if got, want := w.switchArgs.Encode(), "gone=1&seconds=5"; got != want {
				t.Errorf("/switch?%s, want %s", got, want)
			}
		},
	}})
}

func TestSwitchByStoppingRefuses(t *testing.T) {
	switchByStopping(3).test(t, []scenario{
		{name: "no migration", prepare: func(w *world) { w.state = "none" }, state: "none", fails: true},
		{name: "reconfig in doubt", prepare: func(w *world) { w.inDoubt = true }, state: "following", errIs: ErrOutOfOrder},
		{name: "no link", prepare: func(w *world) { w.problem = "refused" }, state: "following", errText: "refused"},
		{name: "trees differ", prepare: func(w *world) { w.differs = "0x7" }, state: "following", errText: "not ready"},
	})
	switchByStopping(3, withoutStartHook).test(t, []scenario{{
		name: "nothing is stopped if the step fails", prepare: inject("/switch", failedRequest),
		actions: "/switch", state: "following", errIs: errInjected, check: wantZooKeeperQuorum,
	}, {
		name: "no retry without a start hook", prepare: inject("stop 2", failedRequest),
		actions: "/switch, stop 1, stop 2", state: "following", errIs: errInjected, errText: "server 2",
	}})
	switchByStopping(3, withoutHooks).test(t, []scenario{{
		name: "nobody stops the servers", prepare: func(w *world) { w.operatorAway = true },
		actions: "/switch", state: "following", errIs: errAborted, check: wantZooKeeperQuorum,
	}})
}

func TestSwitchByStoppingRecovers(t *testing.T) {
	const failedTry = "/switch, stop 1, stop 2, start 1, start 2, "
	switchByStopping(3).test(t, []scenario{{
		name: "a stop hook fails once", sweep: true, prepare: inject("stop 2", failedRequest),
		actions: failedTry + "/switch, stop 1, stop 2, stop 3", state: "leading", check: wantAllStopped,
	}, {
		name:    "a stop hook always fails",
		prepare: func(w *world) { w.before["stop 1"] = func() { w.faultsOn["stop 2"] = failedRequest } },
		actions: strings.TrimSuffix(strings.Repeat(failedTry, maxSwitchTries), ", "),
		state:   "following", errIs: errInjected, check: wantZooKeeperQuorum,
	}, {
		name:    "a start hook fails",
		prepare: func(w *world) { w.faultsOn["stop 2"], w.faultsOn["start 1"] = failedRequest, failedRequest },
		actions: anyActions, state: "following", errIs: errInjected,
	}, {
		name: "the link does not come back",
		prepare: func(w *world) {
			w.faultsOn["stop 2"] = failedRequest
			w.before["start 2"] = func() { w.problem = "refused" }
		},
		actions: strings.TrimSuffix(failedTry, ", "), state: "following", errIs: context.DeadlineExceeded,
	}, {
		name: "stopping the leader fails after the takeover", prepare: inject("stop 3", failedRequest),
		actions: "/switch, stop 1, stop 2, stop 3", state: "leading", errIs: errInjected, errText: "has taken over",
	}})
}

// TestSwitchByStoppingStartsNothingInDoubt has the takeover commit although the command gets an error for it.
func TestSwitchByStoppingStartsNothingInDoubt(t *testing.T) {
	var scenarios []scenario
	for _, f := range []fault{lostReply, lateEffect, leaderCrash} {
		scenarios = append(scenarios, scenario{
			name: string(f), sweep: true, prepare: inject("/switch", f),
			actions: "/switch, stop 1, stop 2, stop 3", state: "leading", check: wantAllStopped,
		})
	}
	switchByStopping(3).test(t, scenarios)
}

// TestSwitchByStoppingOutlivesFailedHook has the hook of a server fail that the takeover did not have to wait for.
func TestSwitchByStoppingOutlivesFailedHook(t *testing.T) {
	var scenarios []scenario
	for name, delay := range map[string]time.Duration{"after the takeover": 2 * commitDelay, "during the takeover": commitDelay / 2} {
		scenarios = append(scenarios, scenario{
			name: name, actions: "/switch, stop 1, stop 2, stop 3, stop 4, stop 4, stop 5", state: "leading", check: wantAllStopped,
			prepare: func(w *world) {
				w.faultsOn["stop 4"] = failedRequest
				w.before["stop 4"] = func() { w.wait(context.Background(), delay) }
			},
		})
	}
	switchByStopping(5).test(t, scenarios)
}

func stopped(ids ...uint64) func(*world) {
	return func(w *world) {
		for _, id := range ids {
			w.server(id).up = false
		}
	}
}

func TestSwitchByStoppingResumes(t *testing.T) {
	switchByStopping(3).test(t, []scenario{{
		name: "ZooKeeper has no quorum", prepare: stopped(1, 2),
		actions: "start 1, start 2, /switch, stop 1, stop 2, stop 3", state: "leading", check: wantAllStopped,
	}, {
		name: "one is stopped", prepare: func(w *world) { stopped(1)(w) },
		actions: "stop 1, /switch, stop 2, stop 3", state: "leading", check: wantAllStopped,
	}, {
		name: "an interruption starts the stopped servers again", prepare: inject("stop 2", cancelBefore),
		actions: "/switch, stop 1, stop 2, start 1, start 2", state: "following", errText: "interrupted", check: wantZooKeeperQuorum,
	}, {
		name:    "ZooKeeper elects another leader during the checks",
		prepare: func(w *world) { w.before["access"] = func() { w.zkLeader = 1 } },
		actions: "/switch, stop 2, stop 3, stop 1", state: "leading", check: wantAllStopped,
	}, {
		name:    "a standby is left running",
		prepare: func(w *world) { w.state, w.server(1).standby, w.server(2).up = "leading", true, false },
		actions: "stop 3", state: "leading",
	}, {
		name: "nothing is stopped after finish", prepare: func(w *world) { w.state, w.finished = "leading", true; stopped(1, 2)(w) }, state: "leading",
	}})
	switchByStopping(3, withoutHooks).test(t, []scenario{
		{name: "one is stopped, by hand", prepare: stopped(1), state: "following", refused: true, errText: "--gone 1"},
		{name: "no quorum, by hand", prepare: stopped(1, 2), state: "following", refused: true, errText: "start its server 1 (zk1), 2 (zk2)"},
	})
}
