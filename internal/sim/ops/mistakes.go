package ops

import (
	"errors"
	"slices"
	"strings"

	"gopherwood/internal/cluster/recovery"
	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/offline"
	"gopherwood/internal/platform/vfs/vfstest"
	"gopherwood/internal/sim/bubble"
)

// These actions rebuild an ensemble from the wrong source, or in the wrong order. Writes that some disk still holds may
// only be left behind after a refusal, or with a finding of the doctor.

// restoreBesideSurvivor restores an old backup on a server that has lost its disk, while the quorum is down. A survivor
// with newer writes is running, or waits with its data set aside.
func restoreBesideSurvivor(op *operator) {
	op.takeBackup()
	b := op.lastBackup()
	op.awaitWrites()
	op.settle() // all members have those writes on disk
	voters := op.shuffled(op.members.voters())
	rebuilt, survivor := op.hosts[voters[0]], voters[1]
	others := except(op.members.ids(), rebuilt.id)
	op.awaitStored(survivor)
	op.crash(except(op.members.ids(), survivor)...)
	waiting := op.OneIn(2)
	if waiting {
		op.Count("survivor: set aside", survivor)
		op.setAside(survivor)
		op.start(survivor)
	}
	op.Wait(sessionTimeout)
	disk := op.rebuild(rebuilt.id, op.newDisk(), b.restore)
	op.startRefused(rebuilt.id, disk)

	switch {
	case op.OneIn(2):
		op.Count("survivor: given up")
		op.stop(survivor)
		op.removeFiles(disk, dataDir+"/FENCED")
		op.ledger.forbid(ensembleOn(disk), "")
		op.consent = true
		op.adopt(rebuilt.id, disk, b.required)
		op.start(rebuilt.id)
		op.awaitReady(rebuilt.id)
		if waiting {
			op.start(survivor)
			others = except(others, survivor)
		}
		op.bringBack(others)
		op.rejoin(others)
	case waiting:
		op.Count("survivor: recovered")
		op.setAside(except(others, survivor)...)
		op.setDisk(rebuilt.id, op.newDisk())
		op.recoverInPlace(others)
	default: // the others were only down, and the fenced server follows the doctor
		op.Count("survivor: quorum returns")
		op.start(others...)
	}
}

// startRefused starts a rebuilt server that has to fence itself, because another one holds newer data.
func (op *operator) startRefused(id uint16, disk *vfstest.Mem) {
	op.setDisk(id, disk)
	op.ledger.forbid(ensembleOn(disk), "a server that was rebuilt beside one with newer writes")
	op.hosts[id].mayExit = isFenced
	for range 2 {
		op.start(id)
		op.awaitExit("another server holds newer writes", id)
	}
}

// recoverFromOlderSurvivor recovers from a voter that was down while the others went on. Those are off, and return later.
func recoverFromOlderSurvivor(op *operator) {
	older := bubble.Pick(op.Rand, op.members.voters())
	others := except(op.members.ids(), older)
	op.stop(older)
	op.awaitWrites()
	op.faults.limit(noFaults)
	op.crash(others...)
	op.setAside(older)
	required := op.heldIn(op.hosts[older].disk, asideDir)
	disk := op.rebuild(older, op.hosts[older].disk, fromAside)
	op.adopt(older, disk, required)
	op.start(older)
	op.awaitReady(older)
	op.awaitWrites()
	if op.OneIn(2) {
		op.bringBack(others)
	}
	op.setAside(others...)
	op.start(others...)
	for _, id := range others {
		op.checkReported(id, asideDir)
	}
	if op.OneIn(2) {
		op.Count("older survivor: back to the newer data")
		op.awaitMembers()
		op.goBack(others)
	}
}

// goBack follows the doctor's advice to return to the data that was set aside. That loses the writes since.
func (op *operator) goBack(holders []uint16) {
	id, required := op.bestSurvivor(holders)
	op.stop(op.members.ids()...)
	op.setAside(op.members.ids()...)
	const source = asideDir + "-0"
	command := func(o recovery.Options) error {
		o.AllowDataLoss = op.consent
		_, err := recovery.Recover(o, []string{source})
		return err
	}
	op.mustRefuse(id, command)
	op.consent = true
	op.adopt(id, op.rebuild(id, op.hosts[id].disk, command), required)
	op.start(id)
	op.awaitReady(id)
	op.start(except(op.members.ids(), id)...)
}

// startBeforeRecovery starts servers between setting their data aside and the recovery, and then tries an old backup.
func startBeforeRecovery(op *operator) {
	op.takeBackup()
	op.awaitWrites()
	ids := op.members.ids()
	op.faults.limit(noFaults)
	op.awaitStored(ids...)
	op.crash(ids...)
	op.setAside(ids...)
	early := op.shuffled(ids)[op.Rand.IntN(len(ids)):]
	if op.OneIn(2) {
		early = ids
	}
	for _, id := range early {
		op.hosts[id].mayExit = func(err error) bool { return strings.Contains(err.Error(), "data was set aside") }
	}
	op.start(early...)
	if op.Within(sessionTimeout, func() bool { leader, _ := op.leader(); return leader != nil }) {
		op.Fatalf("servers %v have bootstrapped an empty ensemble beside the data that was set aside", early)
	}
	op.stop(early...)
	op.mustRefuse(bubble.Pick(op.Rand, ids), op.lastBackup().restore)
	op.recoverInPlace(ids)
}

// mustRefuse runs a restore or a recovery beside newer data, without consent.
func (op *operator) mustRefuse(id uint16, command func(recovery.Options) error) {
	disk := op.hosts[id].disk
	steps := disk.Steps()
	if err := command(rebuildOptions(id, disk)); !errors.Is(err, offline.ErrDataLoss) {
		op.Fatalf("a rebuild beside the newer data that was set aside on server %d returns %v", id, err)
	}
	if disk.Steps() != steps {
		op.Fatalf("a refused command has written to the disk")
	}
}

// recoverInPlace is the runbook's recovery, after the survivors have set their data aside. It must need no consent.
func (op *operator) recoverInPlace(survivors []uint16) {
	op.stop(op.members.ids()...)
	id, required := op.bestSurvivor(survivors)
	op.adopt(id, op.rebuild(id, op.hosts[id].disk, fromAside), required)
	op.start(op.shuffled(op.members.ids())...)
	op.awaitReady(id)
}

func fromAside(o recovery.Options) error {
	_, err := recovery.Recover(o, []string{asideDir})
	return err
}

// bestSurvivor compares the data that servers have set aside, as dry runs do. It also returns the writes in all of it.
func (op *operator) bestSurvivor(ids []uint16) (best uint16, held []string) {
	var newest datadir.Survivor
	for _, id := range ids {
		var c offline.RestoreConfig
		c.FS = bubble.Clone(op.hosts[id].disk)
		s, err := offline.Survey(asideDir, c)
		if op.Must(err, "survey"); best == 0 || s.Compare(newest) > 0 {
			best, newest = id, s
		}
		held = append(held, op.heldIn(op.hosts[id].disk, asideDir)...)
	}
	slices.Sort(held)
	return best, slices.Compact(held)
}

// awaitStored waits until servers have all writes so far in their logs.
func (op *operator) awaitStored(ids ...uint16) {
	required := op.ledger.required(op.ensemble)
	for _, id := range ids {
		op.until(func() bool { return len(op.heldOn(op.hosts[id].disk)) >= len(required) }, "server %d has stored the writes", id)
	}
}
