package ops

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"gopherwood/internal/cluster/recovery"
	"gopherwood/internal/coord/state"
	"gopherwood/internal/coord/treerecovery"
	"gopherwood/internal/engine/offline"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
	"gopherwood/internal/sim/bubble"
)

// sourcesDir is where the operator collects the survivors' data directories.
const sourcesDir = "/survivors"

// recoverFromSurvivors destroys a majority under load, and rebuilds the ensemble from the rest.
func recoverFromSurvivors(op *operator) {
	op.Pause(3 * time.Second)
	voters := op.shuffled(op.members.voters())
	lost := voters[1+op.Rand.IntN(len(voters)/2):]
	survivors := except(op.members.ids(), lost...)
	if len(survivors) > 1 && op.OneIn(2) {
		op.crash(bubble.Pick(op.Rand, survivors)) // so that they differ
	}
	op.awaitWrites()
	if op.OneIn(2) {
		op.crash(survivors...)
	}
	op.crash(lost...)
	if op.OneIn(2) {
		op.start(survivors...)
		op.until(func() bool {
			report := op.examine(survivors...)
			return !report.Healthy && advises(report, "cluster recover")
		}, "the doctor names cluster recover")
		op.Count("remedy: cluster recover")
	}
	op.stop(survivors...)
	op.recoverOn(bubble.Pick(op.Rand, voters), survivors)
}

// recoverOn is "gopherwood cluster recover" on one server, with copies of the survivors' directories.
func (op *operator) recoverOn(id uint16, survivors []uint16) {
	resume := op.faults.limit(noFaults)
	op.Wait(time.Second) // for acknowledgements in flight
	if len(survivors) > 1 {
		op.Count("recover: several survivors", survivors)
	}
	disk := op.newDisk()
	var sources, required []string
	for _, survivor := range op.shuffled(survivors) {
		dir := fmt.Sprintf("%s/%d", sourcesDir, survivor)
		op.copyFiles(op.hosts[survivor].disk, dataDir, disk, dir)
		sources, required = append(sources, dir), append(required, op.heldOn(op.hosts[survivor].disk)...)
	}
	command := func(o recovery.Options) error {
		o.AllowDataLoss = op.consent
		_, err := recovery.Recover(o, sources)
		return err
	}
	before, steps := op.checksums(disk, sourcesDir), disk.Steps()
	dryRun := rebuildOptions(id, disk)
	dryRun.DryRun = true
	if isFenced(op.hosts[survivors[0]].exit) { // the other side's writes are given up
		if err := command(dryRun); !errors.Is(err, offline.ErrDataLoss) {
			op.Fatalf("a recovery from a fenced server does not ask for consent: %v", err)
		}
		op.consent = true
	}
	if op.Must(command(dryRun), "dry run"); disk.Steps() != steps {
		op.Fatalf("a dry run has written to the disk")
	}
	disk = op.rebuild(id, disk, command)
	if !maps.Equal(before, op.checksums(disk, sourcesDir)) {
		op.Fatalf("a recovery has changed its source")
	}
	resume()
	slices.Sort(required)
	op.replaceEnsemble(id, disk, slices.Compact(required))
}

func rebuildOptions(id uint16, disk vfs.FS) recovery.Options {
	return recovery.Options{FS: disk, Dir: dataDir, ServerID: id, Services: []recovery.Service{treerecovery.Service(state.TreeOptions)}}
}

// rebuild runs a restore or a recovery for a stopped server, with power cuts in between and one right after its
// success. It returns the disk with the new data directory.
func (w *world) rebuild(id uint16, disk *vfstest.Mem, command func(recovery.Options) error) *vfstest.Mem {
	complete := false
	for cuts := w.Rand.IntN(maxInterruptions + 1); cuts > 0 && !complete; cuts-- {
		rehearsal := bubble.Clone(disk)
		w.Must(command(rebuildOptions(id, rehearsal)), "rebuild")
		step := w.cutPoint(rehearsal.Steps())
		disk.CutPower(step)
		err := command(rebuildOptions(id, disk))
		w.Count("rebuild: interrupted", "at step ", step, " of ", rehearsal.Steps(), ": ", err)
		disk = disk.Crash(nil)
		complete = err == nil || w.startsWithData(id, disk)
	}
	if !complete {
		w.Must(command(rebuildOptions(id, disk)), "rebuild")
		disk = disk.Crash(nil)
	}
	if w.OneIn(2) {
		w.Count("rebuild: repeated")
		before := w.checksums(disk, dataDir)
		if command(rebuildOptions(id, disk)) == nil || !maps.Equal(before, w.checksums(disk, dataDir)) {
			w.Fatalf("a repeated command has overwritten a complete data directory")
		}
	}
	return disk
}

// cutPoint draws one of a command's disk steps. Most of those in the middle only fill a segment with zeros, so both
// ends are preferred.
func (w *world) cutPoint(steps int64) int64 {
	const edgeSteps = 24
	edge := w.Rand.Int64N(min(steps, edgeSteps))
	return bubble.Pick(w.Rand, []int64{edge, steps - 1 - edge, w.Rand.Int64N(steps)})
}

// startsWithData reports whether a server accepts what an interrupted command has left. The operator then takes the
// directory as complete, and it has to be.
func (w *world) startsWithData(id uint16, disk *vfstest.Mem) bool {
	if ensembleOn(disk) == 0 && (len(bubble.FilesIn(disk, logDir, "")) == 0 || dirsSetAside(disk) != nil) {
		return false // with data set aside, it would only wait to join
	}
	defer w.Net.Isolate(id)()
	p, err := w.spawn(&host{id: id, disk: bubble.Clone(disk), list: w.hosts[id].list})
	if err == nil {
		p.kill()
	}
	return err == nil
}

// adopt gives a server a rebuilt disk, whose ensemble is the current one from now on. All members have stopped.
func (op *operator) adopt(id uint16, disk *vfstest.Mem, required []string) {
	op.Wait(sessionTimeout) // lock holders that can't reach any server give up
	op.ledger.forbid(op.ensemble, "an ensemble that was replaced")
	op.ensemble = ensembleOn(disk)
	op.ledger.update(op.ensemble, func(h *ensembleHistory) { h.required = slices.Clone(required) })
	op.setDisk(id, disk)
}

// replaceEnsemble starts a rebuilt server after all members have stopped. Some of the others come back with their old
// disks first, and have to be fenced.
func (op *operator) replaceEnsemble(id uint16, disk *vfstest.Mem, required []string) {
	resume := op.faults.limit(noFaults)
	op.adopt(id, disk, required)
	others := op.shuffled(except(op.members.ids(), id))
	old := others[:op.Rand.IntN(len(others)+1)]
	if len(old) <= len(op.members.voters())/2 {
		resume() // an old majority is only fenced if it can reach the new ensemble
	}
	empty := others[len(old):]
	early := op.Rand.IntN(len(empty) + 1)
	op.startEmpty(op.members, empty[:early]...)
	op.Pause(time.Second)
	op.start(id)
	op.awaitReady(id)
	op.startEmpty(op.members, empty[early:]...)
	if len(old) > 0 {
		op.bringBack(old)
	}
	resume()
	op.rejoin(old)
	op.Pause(2 * time.Second)
}

// rejoin starts fenced members again, each with its data set aside or with a new disk.
func (op *operator) rejoin(fenced []uint16) {
	for _, id := range fenced {
		if op.OneIn(2) {
			op.setAside(id)
			op.start(id)
		} else {
			op.startEmpty(op.members, id)
		}
	}
}

// bringBack starts members of a replaced ensemble.
func (op *operator) bringBack(old []uint16) {
	op.Count("rebuild: old members return", old)
	for _, id := range old {
		op.hosts[id].mayExit = isFenced
	}
	op.start(old...)
	op.awaitExit("its ensemble was replaced", old...)
	if op.faults.allowed < allFaults { // their disks could record it
		for _, id := range old {
			op.checkReported(id, dataDir)
		}
		defer op.Net.Isolate(old...)()
		op.start(old...)
		op.awaitExit("it was fenced before", old...)
	}
}
