package arkfs

import (
	"bytes"
	"context"

	"gopherwood/internal/engine/offline"
	"gopherwood/internal/platform/vfs/vfstest"
	"gopherwood/internal/sim/bubble"
)

// restoreMetadata restores a backup that is older than the disks, perhaps twice.
func restoreMetadata(op *operator) { prepareRestore(op)() }

// prepareRestore makes the backup.
func prepareRestore(op *operator) (restore func()) {
	defer op.faults.suspend()()
	op.awaitStarted()
	var backup bytes.Buffer
	s := op.model.snapshot(len(op.topology().Tables), func() {
		ctx, cancel := context.WithTimeout(op.ctx, commandTimeout)
		defer cancel()
		_, err := bubble.Pick(op.Rand, op.metadataHosts()).server().Master().Replica().Backup(ctx, &backup)
		op.Must(err, "back up the metadata")
	})
	replace := func() {
		for _, h := range op.metadataHosts() {
			h.state.mem = op.emptyDisk(h.state)
		}
		h := bubble.Pick(op.Rand, op.metadataHosts())
		c := offline.RestoreConfig{Dir: stateDir + "/master", ServerID: h.id, Logger: op.Trace.Logger(h.id)}
		c.FS = h.state.mem
		_, err := offline.Restore(c, bytes.NewReader(backup.Bytes()))
		op.Must(err, "restore the metadata")
		op.start(h)
	}
	return func() { op.goBack(s, "restored metadata", replace) }
}

// rollBackMetadata puts old copies of all metadata directories back, perhaps twice.
func rollBackMetadata(op *operator) { prepareRollBack(op)() }

const rolledBack = "rolled-back metadata"

// prepareRollBack makes the copies.
func prepareRollBack(op *operator) (rollBack func()) {
	var images []*vfstest.Mem
	s := op.model.snapshot(len(op.topology().Tables), func() {
		for _, h := range op.metadataHosts() {
			images = append(images, h.state.image())
		}
	})
	replace := func() {
		for i, h := range op.metadataHosts() {
			h.state.mem = clone(images[i])
		}
	}
	return func() { op.goBack(s, rolledBack, replace) }
}

// goBack lets the cluster move on from a snapshot, and has replace return the stopped metadata servers to it. Clients
// keep running, and so may the servers that only have disks.
func (op *operator) goBack(s snapshot, fault string, replace func()) {
	for round := range 1 + op.Rand.IntN(2) {
		if round > 0 {
			op.Count("fault: " + fault + " again")
		}
		op.diverge()
		down := bubble.Pick(op.Rand, [][]*host{op.hosts, op.metadataHosts()})
		op.crash(down...)
		op.Count("fault: " + fault)
		op.orphans = append(op.orphans, op.model.restore(s)...)
		resume := op.faults.suspend() // empty metadata servers that can't reach the restored one start a new cluster
		for _, h := range op.metadataHosts() {
			h.mayRejoin = true
		}
		replace()
		op.stagger(shuffled(op.Rand, op.hosts)...)
		op.awaitServing()
		op.model.noteRecovered(s, fault == rolledBack)
		op.undone = true
		resume()
	}
	op.Pause(maxPause)
	if op.OneIn(2) {
		op.Wait(keepRemoved + reportWithin) // garbage collection has to spare the orphans
	}
}

// diverge changes files, and perhaps chains and disks.
func (op *operator) diverge() {
	op.writeNewFile()
	switch h, d := op.anyDisk(); op.Rand.IntN(4) {
	case 0:
		op.crash(h) // its replicas are outdated, which the old metadata don't know
	case 1:
		if op.fewCopies || len(op.present()) < len(op.hosts) {
			break // with a second loss, restored metadata can't rule out newer writes
		}
		resume := op.faults.suspend()
		op.awaitServing()
		op.crash(h)
		op.wipe(d)
		op.start(h)
		op.awaitServing()
		resume()
	case 2:
		op.Wait(keepRemoved) // files of the snapshot lose their chunks
	}
	op.Pause(maxPause)
}
