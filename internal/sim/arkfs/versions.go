package arkfs

import (
	"fmt"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/sim/bubble"
)

// versionsAction is the name of keepVersions.
const versionsAction = "versions"

// liveDir is the first of the directories that keepVersions changes. Its snapshots and clones are next to it.
const liveDir = sharedDir + "/live"

// versioner is the state of keepVersions. A series of steps owns it while that runs, and otherwise the operator.
type versioner struct {
	*scene
	tree    versionTree
	serial  int // of the last name
	readers []*openReader
	crashes chan struct{} // asks the operator to end servers at once
}

// keepVersions makes snapshots and clones of files that two mounts change, while servers and clients are killed. It may
// restore the metadata from a backup. In the end it deletes everything, which must leave no chunk.
func keepVersions(op *operator) {
	defer op.pauseClients()()
	op.setTrash(time.Hour)
	v := &versioner{
		scene: &scene{world: op.world, op: op, name: versionsAction, Rand: op.NewRand()},
		tree:  versionTree{}, crashes: make(chan struct{}, 1),
	}
	v.peers = op.beginSharing(versionMounts, 0)
	v.drive(func() {
		v.plant()
		v.takeSteps(versionSteps)
	})
	if v.OneIn(restoreOneIn) {
		v.restoreBackup()
		v.drive(func() { v.takeSteps(stepsAroundRestore) })
	}
	op.faults.suspend()
	op.recover()
	v.verifyAll()
	if r := v.check(ark.CheckOptions{}); len(r.Files) > 0 {
		op.Fatalf("Check names files that no fault has damaged: %+v", r.Files)
	}
	v.deleteAll()
	op.setTrash(max(0, op.trash))
}

// drive runs steps in a goroutine of their own, while the operator causes faults.
func (v *versioner) drive(steps func()) {
	op, done := v.op, make(chan struct{})
	op.Tasks.Go(func() {
		defer close(done)
		steps()
	})
	for end := time.Now().Add(workloadsWithin); time.Now().Before(end); op.FinishStep() {
		select {
		case <-done:
			op.FinishStep()
			return
		case <-v.crashes:
			op.endSomeServers()
		case <-time.After(bubble.StepEvery):
		}
	}
	op.Fatalf("the steps are stuck")
}

// endSomeServers kills one server or all of them, and leaves it to their supervisors to restart them.
func (op *operator) endSomeServers() {
	hosts := shuffled(op.Rand, op.present())
	if !op.OneIn(4) {
		hosts = hosts[:1]
	}
	op.crash(hosts...)
	for _, h := range hosts {
		h.enabled = true
	}
}

// check runs a Check that reaches all replicas.
func (v *versioner) check(o ark.CheckOptions) (r *ark.Report) {
	v.op.until("Check reaches all replicas", func() (err error) {
		r, err = v.op.own.client.Check(v.ctx, o)
		if err == nil && r.AbsentReplicas > 0 {
			err = fmt.Errorf("%d replicas are absent", r.AbsentReplicas)
		}
		return err
	})
	v.Trace.Printf("Check: %+v", *r)
	return r
}

// unmount closes the mounts.
func (v *versioner) unmount() {
	for _, r := range v.readers {
		v.did(r.file.Close(), "close a reader")
	}
	for _, p := range v.peers {
		v.did(p.Close(), "close %s", p.name)
	}
	v.readers, v.peers = nil, nil
}

// deleteAll deletes all files, also those of other actions, and waits until no disk has a chunk.
func (v *versioner) deleteAll() {
	op := v.op
	for len(v.tree.snapshots()) > 0 {
		v.deleteSnapshot()
	}
	v.did(v.anyPeer().RemoveAll(v.ctx, sharedDir), "remove the shared files")
	v.unmount()
	for _, name := range op.model.allPaths() {
		v.found(op.own.remove(v.ctx, name), "remove "+name)
	}
	op.emptyTrash()
	op.Wait(op.keepRemoved)
	op.until("no chunk is left", func() error {
		op.Wait(reportWithin)
		return op.noChunks()
	})
	op.CountSilently("check: no chunk is left")
}

func (op *operator) noChunks() error {
	all := takeImages(op.hosts, bubble.Clone)
	defer all.close()
	for _, im := range all {
		op.Must(im.open(), "open an image")
		for c := range op.watcher.mostChains() {
			if left := im.chunks(c); len(left) > 0 {
				return fmt.Errorf("%s has %d chunks of chain %d, such as %x", im.dir, len(left), c, left[0].Chunk)
			}
		}
	}
	return nil
}
