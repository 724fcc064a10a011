package ops

import (
	"bytes"
	"context"
	"time"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/vfs/vfstest"
	"gopherwood/internal/sim/bubble"
)

// replaceDisk gives one member an empty disk, and perhaps another while it rejoins.
func replaceDisk(op *operator) {
	id := bubble.Pick(op.Rand, op.members.ids())
	for range 1 + op.Rand.IntN(2) {
		op.crash(id)
		op.Pause(time.Second)
		op.startEmpty(op.members, id)
		op.Pause(3 * time.Second)
	}
}

// corruptDisk flips a bit of a synced write in a stopped member's log.
func corruptDisk(op *operator) {
	resume := op.faults.limit(noFaults)
	h := op.hosts[bubble.Pick(op.Rand, op.members.ids())]
	next := len(op.ledger.required(op.ensemble))
	op.awaitWrites()
	path := op.ledger.required(op.ensemble)[next]
	op.stop(h.id)
	for _, name := range bubble.FilesIn(h.disk, logDir, ".log") {
		if at := bytes.Index(op.readFile(h.disk, name), []byte(path)); at >= 0 {
			op.Count("corrupt: log", name)
			op.Must(h.disk.FlipBit(name, int64(at), 0), "flip a bit")
		}
	}
	resume()
	op.start(h.id)
	op.Pause(3 * time.Second)
}

// corruptState makes one member apply a write wrongly. That member has to stop, and no other.
func corruptState(op *operator) {
	op.faults.limit(mildFaults) // it takes a running majority to outvote it
	h := op.awaitLeader()
	if op.OneIn(2) {
		op.Count("corrupt: leader", h.id)
	} else {
		h = op.hosts[bubble.Pick(op.Rand, except(op.members.ids(), h.id))]
		op.Count("corrupt: follower", h.id)
	}
	h.mayExit = isDiverged
	h.process.corruptNext.Store(true)
	op.awaitExit("its state has diverged", h.id)
	op.awaitWrites()
	if op.OneIn(2) { // that corrects it, or it stops again because the error has reached a snapshot
		op.Count("corrupt: restarted", h.id)
		op.start(h.id)
		op.Wait(2 * quietTime)
	}
}

// revert gives a stopped server an earlier copy of its disk.
func (op *operator) revert(id uint16, old *vfstest.Mem) {
	op.Trace.Printf("give server %d an old copy of its disk", id)
	op.setDisk(id, old)
	op.hosts[id].mayExit = isRolledBack
}

// oldCopy brings back an old copy of one data directory while the other members run.
func oldCopy(op *operator) { op.startOldCopy(bubble.Pick(op.Rand, op.members.voters())) }

func (op *operator) startOldCopy(id uint16) {
	old := bubble.Clone(op.hosts[id].disk)
	op.awaitWrites()
	op.settle()
	r := op.hosts[id].process.replica
	commit := r.Status().Commit // it may have applied that from the other members' disks
	op.until(func() bool {
		stored, err := r.Log(context.Background(), commit, 1)
		return err == nil && stored.Last >= commit
	}, "server %d has stored the writes", id)
	op.Wait(2 * time.Second) // members report their progress once a second
	op.crash(id)
	op.Pause(2 * time.Second)
	op.revert(id, old)
	op.start(id)
	op.awaitExit("its directory went back in time", id)
}

// loseMajorityOfCopies has writes acknowledged by a bare majority, crashes all servers, and reverts one of that
// majority. So the stale voters could elect a leader, and only the witnesses have the writes.
func (op *operator) loseMajorityOfCopies() (stale, witnesses []uint16) {
	op.faults.limit(noFaults)
	voters := op.shuffled(op.members.voters())
	stale, witnesses = voters[:len(voters)/2+1], voters[len(voters)/2+1:]
	old := bubble.Clone(op.hosts[stale[0]].disk)
	op.stop(except(op.members.ids(), append([]uint16{stale[0]}, witnesses...)...)...)
	op.awaitWrites()
	op.awaitWrites()
	op.crash(op.members.ids()...)
	op.revert(stale[0], old)
	return stale, witnesses
}

// oldCopyInMajority starts the witnesses together with the stale majority. No write may be lost.
func oldCopyInMajority(op *operator) {
	stale, witnesses := op.loseMajorityOfCopies()
	op.start(witnesses...)
	op.Pause(time.Second)
	required := op.ledger.required(op.ensemble)
	op.start(stale...)
	leader := op.awaitLeader()
	var err error
	leader.process.Read(func(t *tree.Tree) { err = holdsAll(t, required) })
	op.Must(err, "the elected leader lacks acknowledged writes")
	op.awaitWrites()
}

// oldCopyWithoutWitness lets the stale majority elect a leader, which nothing can prevent. The witness has to stop when
// it returns, and a recovery from its disk brings the lost writes back.
func oldCopyWithoutWitness(op *operator) {
	stale, witnesses := op.loseMajorityOfCopies()
	op.Wait(time.Second)
	op.ledger.update(op.ensemble, func(h *ensembleHistory) { h.forked = true })
	witness := op.hosts[witnesses[0]]
	held := op.heldOn(witness.disk)
	op.start(stale...)
	op.awaitReady(stale...)
	op.Pause(quietTime)
	witness.mayExit = isFenced
	op.start(witness.id)
	op.awaitExit("the leader lacks its writes", witness.id)
	if now := op.heldOn(witness.disk); len(now) < len(held) {
		op.Fatalf("the only server with %d acknowledged writes has given them up", len(held)-len(now))
	}
	op.stop(stale...)
	op.recoverOn(witness.id, witnesses)
}
