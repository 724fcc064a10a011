package ops

import (
	"context"
	"fmt"
	"math"
	"time"

	"gopherwood/history/change"
	"gopherwood/internal/cluster/recovery"
	"gopherwood/internal/coord/history/archive"
	"gopherwood/internal/coord/state"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
	"gopherwood/internal/sim/bubble"
)

// archiveUnderFaults runs an archiver whose own machine fails too. What its metrics claim has to be restorable.
func archiveUnderFaults(op *operator) {
	a := op.newArchiver(op.members.ids()...)
	a.keep = bubble.Pick(op.Rand, []time.Duration{time.Second, time.Hour})
	a.catchUp()
	for range 2 {
		op.Pause(archiveEvery)
		bubble.Pick(op.Rand, []func(*archiver){killArchiver, tearArchive, fillArchive, loseArchiveFiles})(a)
		op.checkClaim(a)
		a.catchUp()
	}
	op.checkClaim(a)
}

func killArchiver(a *archiver) {
	a.world.Count("archiver: killed")
	a.stop()
	a.world.Pause(archiveEvery)
	a.start()
}

func tearArchive(a *archiver) {
	a.world.Count("archiver: power loss")
	a.disk.CutPower(a.world.Rand.Int64N(4 * vfs.BlockSize / vfs.SectorSize))
	a.world.Within(archiveEvery, func() bool { return powerIsOff(a.disk) })
	a.powerOff()
	a.start()
}

func fillArchive(a *archiver) {
	a.world.Count("archiver: full disk")
	a.disk.SetCapacity(0)
	a.world.Pause(archiveEvery)
	a.disk.SetCapacity(math.MaxInt64)
}

// loseArchiveFiles deletes all files, or all backups, while the archiver runs.
func loseArchiveFiles(a *archiver) {
	w, suffix := a.world, bubble.Pick(a.world.Rand, []string{"", ".backup"})
	w.Count("archiver: files deleted", suffix)
	defer w.faults.limit(noFaults)() // it looks once per poll, which faults prolong
	a.catchUp()
	w.removeFiles(a.disk, bubble.FilesIn(a.disk, archiveDir, suffix)...)
	w.Wait(quietTime)
}

// checkClaim restores the latest state of a copy of the archive, made as by a power cut.
func (op *operator) checkClaim(a *archiver) {
	claim := a.claim()
	if claim.UnixMilli() <= 0 {
		return
	}
	disk := a.disk.Crash(nil)
	op.Must(fromArchive(nil)(rebuildOptions(1, disk)), "restore the archive's latest state")
	required := op.ledger.requiredIf(op.ensemble, func(r receipt) bool { return r.received.Before(claim) })
	op.checkRebuilt(disk, holdsAll, required, fmt.Sprintf("the archiver claims a lag of %v", time.Since(claim)))
}

// fromArchive is "gopherwood cluster restore" with the archive on the same disk. A nil point is the latest.
func fromArchive(at *change.Moment) func(recovery.Options) error {
	return func(o recovery.Options) error {
		_, err := archive.Restore(context.Background(), archive.Target{Options: o, Tree: state.TreeOptions}, archiveDir, at)
		return err
	}
}

// restoreArchive goes back to a point of an archive, which the restored ensemble then continues.
func restoreArchive(op *operator) {
	a := op.newArchiver(op.members.ids()...)
	a.catchUp()
	op.awaitWrites()
	at, included, excluded := op.drawPoint()
	op.awaitWrites()
	a.catchUp()
	claim := a.claim()
	op.crash(op.members.ids()...)
	if at == nil {
		included = func(r receipt) bool { return r.received.Before(claim) }
		a.powerOff() // it might still salvage writes from old members that return
	}
	id, required := bubble.Pick(op.Rand, op.members.voters()), op.ledger.requiredIf(op.ensemble, included)
	disk := op.newDisk()
	op.copyFiles(bubble.Clone(a.disk), archiveDir, disk, archiveDir)
	if at != nil && op.isInGap(disk, at) {
		op.Count("archive: point in a gap")
		op.start(op.members.ids()...)
		return
	}
	disk = op.rebuild(id, disk, fromArchive(at))
	op.checkRebuilt(disk, holdsNone, op.ledger.requiredIf(op.ensemble, excluded), "restore to a point")
	op.removeFiles(disk, bubble.FilesIn(disk, archiveDir, "")...)
	op.consent = at != nil
	op.replaceEnsemble(id, disk, required)
	a.catchUp()
	op.checkClaim(a)
	report, err := archive.Verify(context.Background(), bubble.Clone(a.disk), archiveDir, state.TreeOptions)
	if op.Must(err, "verify the archive"); len(report.Damage) > 0 {
		op.Fatalf("the archive is damaged: %v", report.Damage)
	}
}

// drawPoint returns the present as a zxid or a time, or nil for an archive's end, and which writes are before and after it.
func (op *operator) drawPoint() (at *change.Moment, before, after func(receipt) bool) {
	switch op.Rand.IntN(3) {
	case 0:
		zxid := op.ledger.highestZxid()
		op.Count("archive: restore a zxid", change.Hex(zxid))
		return &change.Moment{Zxid: zxid}, func(r receipt) bool { return r.zxid <= zxid }, func(r receipt) bool { return r.zxid > zxid }
	case 1:
		now := time.Now().Truncate(time.Millisecond)
		op.Count("archive: restore a time", now)
		return &change.Moment{Time: now, IsTime: true},
			func(r receipt) bool { return r.received.Before(now) }, func(r receipt) bool { return r.sent.Sub(now) > time.Millisecond }
	}
	op.Count("archive: restore the end")
	return nil, nil, func(receipt) bool { return false }
}

// isInGap reports whether a restore refuses the point, and the archive has several chains. Only faults may cause that.
func (op *operator) isInGap(disk *vfstest.Mem, at *change.Moment) bool {
	if op.faults.allowed < allFaults {
		return false
	}
	report, err := archive.Verify(context.Background(), disk, archiveDir, state.TreeOptions)
	op.Must(err, "verify the archive")
	o := rebuildOptions(1, disk)
	o.DryRun = true
	return len(report.Ranges) > 1 && fromArchive(at)(o) != nil
}
