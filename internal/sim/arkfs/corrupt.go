package arkfs

import (
	"bytes"
	"fmt"
	"testing/synctest"
)

// corruptReplicas flips a bit in one, two or all replicas of some chunks.
func corruptReplicas(op *operator) {
	n, prefix := 1+op.Rand.IntN(replicas), ""
	if n == replicas-1 && op.faults.enabled {
		prefix = "/op/" // an append while the intact replica is away would leave no good one
	}
	op.auditor.excuse(n)
	victims := shuffled(op.NewRand(), op.model.certain(prefix))
	for _, e := range victims[:min(len(victims), maxVictims)] {
		spared := false // removing the file would not end the corruption of an open file, or of an orphan with its bytes
		if n == replicas {
			op.model.locked(func() { spared, e.file.atRisk = e.file.leftOpen || e.file.retried, true })
		}
		if !spared {
			op.corrupt(e, n)
		}
	}
	op.Pause(maxPause)
	if n < replicas && op.OneIn(4) {
		op.verifyScrub()
	}
}

// corruptAndNewDisk refills a new disk while the only intact replica is away. Once the cluster reports all replicas
// again, it has to survive the loss of that one.
func corruptAndNewDisk(op *operator) {
	resume := op.faults.suspend()
	e := op.writeNewFile()
	op.Wait(reportWithin / 4) // small chunks reach their blocks later
	resume()
	op.auditor.excuse(1)
	hosts, disks := op.corrupt(e, 1)
	op.crash(hosts[1:]...)
	op.wipe(disks[2])
	op.start(hosts[2])
	op.Pause(maxPause)
	op.Pause(maxPause)
	op.settle()
	op.crash(hosts[1])
	op.wipe(disks[1])
}

// corrupt flips the same bit in n replicas of a file. It returns the members of that chain, the affected ones first,
// or nothing if it has hit a hole.
func (op *operator) corrupt(e entry, n int) ([]*host, []*disk) {
	var f file
	var data []byte
	op.model.locked(func() { f, data = *e.file, e.file.contents(never, false)[:e.file.synced] })
	if f.attr.ID == 0 || len(data) < patternBytes {
		return nil, nil
	}
	off := op.Rand.IntN(len(data)/patternBytes) * patternBytes
	pattern := data[off:][:patternBytes]
	if bytes.Count(pattern, []byte{0}) > patternBytes/2 {
		return nil, nil
	}
	hosts, disks := op.membersOf(chainOf(op.topology(), f.attr.Layout, off/op.chunkBytes))
	synctest.Wait()
	for _, d := range disks[:n] {
		if d.flip(pattern) {
			op.Count("fault: bit flip", fmt.Sprintf("%s, inode %d, offset %d, on %s", e.path, f.attr.ID, off, d.dir))
		}
	}
	return hosts, disks
}

// verifyScrub leaves it to the scrub to find and repair corrupt replicas.
func (op *operator) verifyScrub() {
	defer op.heal()()
	op.Count("check: scrub")
	op.Wait(scrubWithin)
	op.awaitWhole()
	inParallel(op.world, op.model.allPaths(), func(path string) { op.verifyReplicas(path) })
}
