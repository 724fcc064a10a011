package cutover

import (
	"strings"
	"testing"
	"time"

	"gopherwood/internal/coord/migration/follow"
)

// awaitService applies no remedy, unlike settle.
func (op *operator) awaitService() {
	since := time.Now()
	op.until(2*recoverWithin, func() bool { return op.serves(since) }, "the new servers serve")
}

func (op *operator) restartWithFollow(h *newHost) {
	op.stopNew(h)
	h.follow = true
	op.startNew(h)
}

func (h *newHost) isReady() bool {
	ready, _ := h.process.Load().operator.Ready()
	return ready
}

// The data of a cutover is not the ensemble's own, and a standby is no second ensemble.
func TestFollowLeftSetAfterACutoverStopsNoServer(t *testing.T) {
	r := scenario(t, zooKeeper39, func(op *operator) {
		for _, c := range []command{switchByReconfig, finishByForce} {
			op.succeed(c)
			for _, h := range op.news {
				op.restartWithFollow(h)
			}
			op.awaitService()
		}
	})
	if strings.Contains(r.Trace, "to prevent split brain") {
		t.Error("a server has refused to serve")
	}
}

func TestSecondZooKeeperHoldsOnlyAStartingServer(t *testing.T) {
	scenario(t, zooKeeper39, func(op *operator) {
		op.succeed(switchByReconfig, finishByForce)
		op.stopAllOld()
		op.startOriginal(op.olds...)
		op.awaitOldLeader()
		op.restartWithFollow(op.news[0])
		if op.Within(10*time.Second, op.news[0].isReady) || !op.news[1].isReady() || !op.news[2].isReady() {
			op.Fatalf("the restarted server is ready, or another is not")
		}
		op.stopAllOld()
		op.until(recoverWithin, op.news[0].isReady, "the server serves without another restart")
	})
}

func TestWritesResumeWhenZooKeeperIsReachableAgain(t *testing.T) {
	scenario(t, zooKeeper39, func(op *operator) {
		reconnect := op.Net.Block(func(a, b uint16) bool { return isNewHost(a) != isNewHost(b) })
		op.until(2*recoverWithin, func() bool { return !op.reportsHealthy() }, "the status reports blocked writes")
		reconnect()
		op.awaitService()
		op.until(recoverWithin, op.reportsHealthy, "the status is healthy")
	})
}

// A new leader has never heard from the command, which says nothing about it.
func TestNewLeaderAbandonsNoCutoverEarly(t *testing.T) {
	scenario(t, zooKeeper39, func(op *operator) {
		leader := op.newLeader()
		op.Must(leader.process.Load().server.Migration().Join(true), "join")
		op.Wait(follow.JoinLease * 2 / 3)
		op.restartWithFollow(leader)
		abandoned := func() bool { return !op.isJoining() }
		if op.Within(follow.JoinLease*2/3, abandoned) {
			op.Fatalf("the new leader has not granted a whole lease")
		}
		op.until(10*follow.JoinLease, abandoned, "the cutover is abandoned")
	})
}
