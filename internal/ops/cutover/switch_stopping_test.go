package cutover

import (
	"context"
	"strings"
	"testing"
	"time"
)

// switchByStopping is Switch with both hooks, and with changes to these options.
func switchByStopping(voters int, changes ...func(*SwitchOptions)) method {
	return switchWith(voters, func(w *world) SwitchOptions {
		o := SwitchOptions{ByStopping: true, Stop: w.stop, Start: w.start, Timeout: 5 * time.Second}
		for _, change := range changes {
			change(&o)
		}
		return o
	})
}

func withoutHooks(o *SwitchOptions)     { o.Stop, o.Start = nil, nil }
func withoutStartHook(o *SwitchOptions) { o.Start = nil }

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
		name:    "observers are stopped too",
		prepare: func(w *world) { w.addServer().Observer = true },
		actions: "/switch, stop 1, stop 2, stop 4, stop 3", state: "leading", check: wantAllStopped,
	}, {
		name:    "the leader has exited by itself",
		prepare: func(w *world) { w.before["probe 3"] = func() { w.server(3).up = false } },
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
	switchByStopping(3, func(o *SwitchOptions) { o.Gone = "1" }).test(t, []scenario{{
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
		{name: "reconfig begun", prepare: func(w *world) { w.state = "elected" }, state: "elected", fails: true},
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
		actions: strings.Repeat(failedTry, maxSwitchTries-1) + "/switch, stop 1, stop 2",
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
			actions: "/switch, stop 1, stop 2", state: "leading", errIs: errInjected, errText: "start none",
		})
	}
	switchByStopping(3).test(t, scenarios)
}

// TestSwitchByStoppingOutlivesFailedHook has the hook of a server fail that the takeover did not have to wait for.
func TestSwitchByStoppingOutlivesFailedHook(t *testing.T) {
	switchByStopping(5).test(t, []scenario{{
		name: "after the takeover",
		prepare: func(w *world) {
			w.faultsOn["stop 4"] = failedRequest
			w.before["stop 4"] = func() { w.wait(context.Background(), 2*commitDelay) }
		},
		actions: "/switch, stop 1, stop 2, stop 3, stop 4, stop 5", state: "leading",
		output: []string{errInjected.Error()},
	}, {
		name: "during the takeover",
		prepare: func(w *world) {
			w.faultsOn["stop 4"] = failedRequest
			w.before["stop 4"] = func() { w.wait(context.Background(), commitDelay/2) }
		},
		actions: "/switch, stop 1, stop 2, stop 3, stop 4", state: "leading", errText: "start none",
	}})
}
