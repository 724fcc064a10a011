package cutover

import (
	"errors"
	"testing"

	"gopherwood/internal/platform/test/virtualtime"
)

func withLog(o *Options) { o.Log = "/var/lib/zookeeper" }

func TestSwitchFromStandalone(t *testing.T) {
	switchByStopping(1, withLog).test(t, []scenario{
		{name: "normal", sweep: true, actions: "stop 1, /rest", state: "leading"},
		{name: "dry run", sweep: true, prepare: dryRun, state: "following", output: []string{"1 (zk1)"}},
		{
			name: "stopped already", sweep: true,
			prepare: func(w *world) { w.server(1).up, w.logEnd = false, w.zxid+3 },
			actions: "/rest", state: "leading",
		},
	})
	switchByStopping(1, withLog, withoutHooks).test(t, []scenario{
		{name: "by hand", sweep: true, actions: "/rest", state: "leading", output: []string{"1 (zk1)"}},
	})
}

func TestSwitchFromStandaloneRefuses(t *testing.T) {
	switchByStopping(1, withLog).test(t, []scenario{
		{name: "trees differ", prepare: func(w *world) { w.differs = "0x7" }, state: "following", errText: "not ready"},
		{name: "no log there", prepare: inject("open log", failedRequest), state: "following", errIs: errInjected},
		{name: "damaged log", prepare: inject("read log", failedRequest), state: "following", errIs: errInjected},
		{name: "short log", prepare: func(w *world) { w.logEnd-- }, state: "following", errText: "0x10000000f"},
		{
			name: "the stop hook fails", prepare: inject("stop 1", failedRequest),
			actions: "stop 1, start 1", state: "following", errIs: errInjected,
		}, {
			name: "it keeps running", prepare: func(w *world) { w.server(1).ignoresStop = true },
			actions: "stop 1, start 1", state: "following", errText: "still runs after 5s",
		},
	})
}

func TestSwitchFromStandaloneNeedsLog(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w, err := switchByStopping(1).play(t, scenario{}, nil)
		if _, ok := errors.AsType[UsageError](err); !ok {
			t.Errorf("error = %v, want a UsageError", err)
		}
		w.wantActions("")
	})
}

func TestSwitchFromStandaloneRecovers(t *testing.T) {
	scenarios := []scenario{{
		name: "it is started again if the takeover has failed", sweep: true, prepare: inject("/rest", failedRequest),
		actions: "stop 1, /rest, start 1", state: "following", errIs: errInjected, check: wantZooKeeperQuorum,
	}}
	for _, f := range []fault{lostReply, lateEffect, leaderCrash} {
		scenarios = append(scenarios, scenario{
			name: "it stays stopped after a " + string(f), sweep: true, prepare: inject("/rest", f),
			actions: "stop 1, /rest", state: "leading",
		})
	}
	switchByStopping(1, withLog).test(t, scenarios)
	switchByStopping(1, withLog, withoutStartHook).test(t, []scenario{{
		name: "without a start hook", prepare: inject("/rest", failedRequest),
		actions: "stop 1, /rest", state: "following", errIs: errInjected,
	}})
}
