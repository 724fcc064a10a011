package ops

import (
	"syscall"
	"testing"
	"time"

	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/vfs/vfstest"
)

// scenario runs a script on three voters, without background faults.
func scenario(t *testing.T, script func(*operator)) {
	mustPass(t, Options{Voters: 3, Actions: []string{}, script: script})
}

// follower is a voter that does not lead.
func (op *operator) follower() uint16 { return except(op.members.voters(), op.awaitLeader().id)[0] }

func TestLeaderThatIsSwappedOutAdmitsItsSuccessor(t *testing.T) {
	scenario(t, func(op *operator) {
		leader := op.awaitLeader().id
		op.members = op.members.without(leader).with(4)
		op.roll(op.members, except(op.members.ids(), 4))
		op.startEmpty(op.members, 4)
		op.awaitMembers()
	})
}

func TestLeaderReportsFrozenFollower(t *testing.T) {
	scenario(t, func(op *operator) {
		defer op.faults.pause(op.hosts[op.follower()])()
		op.until(func() bool { return !op.examine(op.awaitLeader().id).Healthy }, "the doctor reports it")
	})
}

func TestSnapshotErrorClearsOnceThereIsSpace(t *testing.T) {
	scenario(t, func(op *operator) {
		h := op.hosts[op.follower()]
		op.snapshotBytes = 1 << 30 // no snapshot becomes due
		op.roll(op.members, []uint16{h.id})
		op.awaitWrites()
		defer op.faults.fullDisk(h)()
		if op.call(h.process.replica.Snapshot) == nil {
			op.Fatalf("a snapshot was written to a full disk")
		}
	})
}

func TestSnapshotWhoseDirectorySyncFailedIsPurged(t *testing.T) {
	mustPass(t, Options{Voters: 1, Actions: []string{"restore-snapshot"}, NoFaults: true, script: func(op *operator) {
		p := op.hosts[1].process
		p.diskFailed = true
		p.files.Add(&vfstest.Rule{Ops: vfstest.OpSyncDir, Path: logDir, Err: syscall.EIO})
		if op.call(p.replica.Snapshot) == nil {
			op.Fatalf("a failed sync was ignored")
		}
	}})
}

func TestObserverThatRejoinsAtOnceReplacesItsPredecessor(t *testing.T) {
	scenario(t, func(op *operator) {
		toggleObserver(op)
		op.startEmpty(op.members, except(op.members.ids(), op.members.voters()...)...)
	})
}

func TestObserverThatMissedItsRemovalRejoins(t *testing.T) {
	scenario(t, func(op *operator) {
		toggleObserver(op)
		id := except(op.members.ids(), op.members.voters()...)[0]
		heal := op.Net.Block(func(_, to uint16) bool { return to == id })
		op.clusterRemove(id)
		op.Net.DropInFlight(id) // only the entries are lost: the observer does not see its leader go
		heal()
		op.changeMembers([]uint16{id}, replica.Member{ServerID: id, Observer: true})
	})
}

func TestWitnessIsHeardByMachinesThatPowerOn(t *testing.T) {
	scenario(t, func(op *operator) {
		stale, witnesses := op.loseMajorityOfCopies()
		for _, id := range stale {
			op.powerOff(op.hosts[id])
		}
		op.start(witnesses...)
		op.Wait(300 * time.Millisecond) // its dials hang
		op.start(stale...)
		op.awaitWrites()
	})
}

func TestOldCopyOfFormerLeaderIsNoticedBeforeItCatchesUp(t *testing.T) {
	scenario(t, func(op *operator) { op.startOldCopy(op.awaitLeader().id) })
}
