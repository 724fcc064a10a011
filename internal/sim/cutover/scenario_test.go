package cutover

import (
	"testing"
	"time"

	"gopherwood/internal/sim/cutover/zkmodel"
)

// scenario runs a script against a ZooKeeper with these settings.
func scenario(t *testing.T, s zkmodel.Settings, script func(*operator)) Result {
	return mustPass(t, Options{Seed: 1, script: script, adjust: func(all *settings) { all.Settings, all.diffLimit = s, wholeLog }})
}

var (
	zooKeeper38 = zkmodel.Settings{Version: "3.8.0", ReconfigEnabled: true, SyncEnabled: true}
	zooKeeper39 = zkmodel.Settings{Version: "3.9.5", ReconfigEnabled: true, SyncEnabled: true}
)

// succeed runs commands that have to succeed, and then settles.
func (op *operator) succeed(commands ...command) {
	for _, c := range commands {
		_, err := op.invoke(c, plan{}, false)
		op.must(err, c.name)
		op.settle()
	}
}

func (op *operator) expectPhase(want phase) {
	if got := op.phase(); got != want {
		op.fatalf("the phase is %q, want %q", got, want)
	}
}

// In a seed any command may fail. Here they must not.
func TestRoundTrips(t *testing.T) {
	for _, s := range []zkmodel.Settings{zooKeeper38, zooKeeper39} {
		t.Run(s.Version, func(t *testing.T) {
			r := scenario(t, s, func(op *operator) {
				op.succeed(switchByReconfig, back, switchByStopping)
				op.startStandby()
				op.succeed(back, switchByReconfig, finishByForce)
			})
			if want := map[string]int{"3.8.0": 2, "3.9.5": 1}[s.Version]; r.Counts["phase: returned"] != want {
				t.Errorf("%d rollbacks by restart, want %d", r.Counts["phase: returned"], want)
			}
		})
	}
}

// Without dynamicConfigFile, ZooKeeper ignores zoo.cfg.dynamic.next. Its next leader commits the reconfig's transaction,
// and keeps its members.
func TestReconfigThatARevertedZooKeeperCommitsHandsNothingOver(t *testing.T) {
	scenario(t, zooKeeper39, func(op *operator) {
		revert := fault{"firewall, then revert", func(w *world) {
			w.raiseFirewall(newSide)
			w.firewall.until = time.Now().Add(time.Minute)
			w.wait(time.Second)
			op.stopAllOld()
			op.startOriginal(op.olds...)
			w.until(recoverWithin, func() bool { return w.countOld((*oldHost).serves) == servers }, "ZooKeeper serves")
			w.lowerFirewall()
		}}
		_, _ = op.invoke(switchByReconfig, plan{mishap: faulted, fault: revert, at: "reconfig"}, false)
		op.settle()
		op.expectPhase(phaseFollowing)
	})
}

// The status says that ZooKeeper lacks data until the new servers next try to follow it, seconds later.
func TestBackDoesNotUndoOnAnOutdatedVerdict(t *testing.T) {
	scenario(t, zooKeeper38, func(op *operator) {
		op.succeed(switchByStopping)
		in, err := op.invoke(backByFiles, plan{}, false)
		op.must(err, "back by files")
		op.judge.meddle()
		op.startOriginal(op.olds...)
		op.awaitOldLeader()
		op.wait(16 * time.Second) // until the new servers try seldom
		op.stopAllOld()
		op.installFiles(in)
		op.startOriginal(op.olds...)
		op.awaitOldLeader()
		op.succeed(back)
		op.expectPhase(phaseFollowing)
	})
}

func (op *operator) awaitOldLeader() {
	op.until(recoverWithin, func() bool { return op.oldLeader() != nil }, "ZooKeeper has a leader")
}

// An old server that missed the rollback would otherwise serve the state of that moment for ever.
func TestStandbyLeftOverFromARollbackDoesNotServe(t *testing.T) {
	scenario(t, zooKeeper38, func(op *operator) {
		op.succeed(switchByReconfig)
		_, _ = op.invoke(back, plan{mishap: lostRequest, at: "start " + oldName(3)}, false)
		op.expectPhase(phaseFollowing)
		left := op.olds[2]
		left.enable(0)
		if op.within(5*time.Second, left.serves) {
			op.fatalf("a standby serves although the new servers follow ZooKeeper")
		}
	})
}

func TestOldServersAreRememberedOverARestartAfterFinish(t *testing.T) {
	scenario(t, zooKeeper39, func(op *operator) {
		op.succeed(switchByReconfig)
		op.wait(rememberWithin)
		op.succeed(finishByForce)
		crashAllNew(op.world)
		op.settle()
		op.stopAllOld()
		op.startOriginal(op.olds...)
		op.awaitOldLeader()
		op.until(reportWithin, func() bool {
			return len(op.newLeader().process.Load().operator.Migration().Rivals) > 0
		}, "the status reports the second ensemble")
	})
}
