package cutover

import (
	"testing"
	"time"

	"gopherwood/internal/sim/bubble"
	"gopherwood/internal/sim/cutover/zkmodel"
)

// scenario runs a script against a ZooKeeper with these settings.
func scenario(t *testing.T, s zkmodel.Settings, script func(*operator)) bubble.Result {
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
		op.Must(err, c.name)
		op.settle()
	}
}

func (op *operator) expectPhase(want phase) {
	if got := op.phase(); got != want {
		op.Fatalf("the phase is %q, want %q", got, want)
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
			w.Wait(time.Second)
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
		op.Must(err, "back by files")
		op.judge.meddle()
		op.startOriginal(op.olds...)
		op.awaitOldLeader()
		op.Wait(16 * time.Second) // until the new servers try seldom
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
		if op.Within(5*time.Second, left.serves) {
			op.Fatalf("a standby serves although the new servers follow ZooKeeper")
		}
	})
}

func TestOldServersAreRememberedOverARestartAfterFinish(t *testing.T) {
	scenario(t, zooKeeper39, func(op *operator) {
		op.succeed(switchByReconfig)
		op.Wait(rememberWithin)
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

// The voters log transactions that the leader's link has missed, and then that link gets a snapshot.
func TestSnapshotReplacesProposedWrites(t *testing.T) {
	scenario(t, zooKeeper39, func(op *operator) {
		op.offerSnapshotOverProposals()
		op.awaitService() // unlike settle, it applies no remedy
	})
}

func TestSnapshotReplacesProposedWritesWhileAServerIsDown(t *testing.T) {
	scenario(t, zooKeeper39, func(op *operator) {
		for _, h := range op.news {
			op.stopNew(h)
		}
		op.startNew(op.news[0])
		op.startNew(op.news[1])
		op.until(recoverWithin, func() bool {
			return op.newLeader() != nil && op.newLeader().process.Load().operator.Migration().Follows
		}, "two new servers follow ZooKeeper")
		leader := op.offerSnapshotOverProposals()
		op.until(2*recoverWithin, func() bool { return leader.operator.Migration().Follows }, "the snapshot is loaded")
		op.startNew(op.news[2])
		op.awaitService()
	})
}

// offerSnapshotOverProposals cuts the new leader off from ZooKeeper until the other servers have logged writes as
// voters, and until it is too far behind for a DIFF. It returns that leader.
func (op *operator) offerSnapshotOverProposals() *process {
	host := op.newLeader()
	leader := host.process.Load()
	migration := leader.server.Migration()
	reconnect := op.Net.Block(func(a, b uint16) bool {
		return isNewHost(a) != isNewHost(b) && (a == host.id || b == host.id)
	})
	written := len(op.ledger.writes())
	op.until(2*recoverWithin, func() bool {
		account, _, _ := migration.Following()
		return !account.Follows && len(op.ledger.writes()) > written+5
	}, "the link has ended, and ZooKeeper is ahead")
	op.Must(migration.Join(true), "join")
	op.until(recoverWithin, func() bool {
		_, state, _ := migration.Following()
		return state.Proposed != 0
	}, "the voters have logged a write")
	for _, h := range op.olds {
		h.SetDiffLimit(2)
	}
	reconnect()
	return leader
}

// A designated leader that was too slow keeps its quorum port open, and answers nobody, while the others elect another.
func TestRollbackDoesNotWaitForALeaderWithoutFollowers(t *testing.T) {
	scenario(t, zooKeeper39, func(op *operator) {
		op.succeed(switchByReconfig)
		op.olds[0].disable()
		op.until(recoverWithin, func() bool { return !op.olds[0].serves() }, "old server 1 has stopped")
		time.Sleep(time.Millisecond) // until its client port is closed too, or the rollback would restart all servers
		silent := op.openSockets(servers+1, nil)
		defer silent.Close()
		silent.Listen(zkmodel.QuorumPort)
		began := time.Now()
		_, err := op.invoke(back, plan{}, false)
		op.Must(err, "back")
		if took := time.Since(began); took > 5*time.Second {
			op.Fatalf("the rollback took %v", took)
		}
		op.expectPhase(phaseFollowing)
	})
}

// A server that was down during a rollback does not know of it when it starts, so the leader has to answer.
func TestUndoThroughAServerThatMissedTheRollback(t *testing.T) {
	scenario(t, zooKeeper38, func(op *operator) {
		op.succeed(switchByReconfig, finishByForce)
		op.stopAllOld()
		op.stopNew(op.news[0])
		op.until(recoverWithin, func() bool { return op.newLeader() != nil }, "the new servers have a leader")
		_, err := op.invoke(backByFiles, plan{}, false)
		op.Must(err, backByFiles.name)
		op.stopAllOld()
		op.startNew(op.news[0])
		op.succeed(undo)
		op.expectPhase(phaseFinished)
	})
}
