package ops

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"gopherwood/history/change"
	"gopherwood/internal/cluster/recovery"
	"gopherwood/internal/engine/offline"
	"gopherwood/internal/platform/vfs/vfstest"
	"gopherwood/internal/sim/bubble"
)

// These actions point a backup or an archiver at the wrong ensemble.

// startClone starts a staging server, on a spare host, with a disk that was restored from production's data.
func (op *operator) startClone(disk *vfstest.Mem, restore func(recovery.Options) error) uint16 {
	h := op.hosts[op.spares(1)[0]]
	op.Count("clone: started", h.id)
	op.Must(restore(rebuildOptions(h.id, disk)), "restore a clone")
	op.setDisk(h.id, disk)
	h.list, h.hidden = serverList{h.id: {addr: "staging.test:2888"}}, true
	op.start(h.id)
	op.awaitReady(h.id)
	return h.id
}

// archiveClone gives production's archive to a clone's archiver, which keeps little.
func archiveClone(op *operator) {
	a := op.newArchiver(op.members.ids()...)
	a.catchUp()
	var clone uint16
	if op.OneIn(2) {
		op.takeBackup()
		clone = op.startClone(op.newDisk(), op.lastBackup().restore)
	} else { // a point is consent to the loss of later writes, but not to replacing a running ensemble
		resume := op.faults.limit(noFaults)
		a.catchUp()
		op.awaitWrites() // so that the highest zxid is in the live chain
		at := &change.Moment{Zxid: op.ledger.highestZxid()}
		a.catchUp()
		op.Count("clone: from the archive")
		clone = op.startClone(bubble.Clone(a.disk), fromArchive(at))
		resume()
	}
	op.Wait(clockSlack)
	op.awaitWrites()
	a.catchUp()
	a.stop()

	a.start() // repairs what the kill has left
	a.stop()
	before := op.checksums(a.disk, archiveDir)
	a.servers, a.keep = []uint16{clone}, time.Second
	op.until(func() bool {
		refused, now := a.refusal() != nil, op.checksums(a.disk, archiveDir)
		for name := range maps.Keys(before) {
			if filepath.Base(name) != "archive.lock" && now[name] != before[name] || len(now) != len(before) {
				op.Fatalf("a clone's archiver has changed production's archive: %v became %v", before, now)
			}
		}
		return refused
	}, "the archiver refuses a clone")

	if op.OneIn(3) {
		op.Count("clone: accepted")
		a.accept = fmt.Sprintf("%016x", ensembleOn(op.hosts[clone].disk))
		a.catchUp()
		return
	}
	a.servers, a.keep = op.members.ids(), time.Hour
	a.catchUp()
	op.checkClaim(a)
}

// backUpWrongEnsemble runs the nightly backup, always to the same file, against a clone or against servers that have
// lost their disks and bootstrapped again. The file must still hold production's writes.
func backUpWrongEnsemble(op *operator) {
	op.takeBackup()
	older := op.lastBackup()
	name := filepath.Join(op.tempDir(), "backup.gw")
	var required []string
	for range 2 { // the second replaces the first
		op.awaitWrites()
		required = op.ledger.required(op.ensemble)
		op.Must(op.backUpTo(name, op.members.ids()), "the nightly backup")
	}
	data, err := os.ReadFile(name)
	op.Must(err, "read the nightly backup")
	nightly := backup{data, required}

	if op.OneIn(2) {
		clone := op.startClone(op.newDisk(), bubble.Pick(op.Rand, []backup{older, nightly}).restore)
		op.Trace.Printf("backup of the clone: error %v", op.backUpTo(name, []uint16{clone}))
		op.checkKept(name, nightly)
		return
	}
	op.Count("backup: of an empty ensemble")
	op.crash(op.members.ids()...)
	for _, id := range op.members.ids() {
		op.setDisk(id, op.newDisk())
		op.hosts[id].hidden = true // what it would tell clients is not the subject here
	}
	resume := op.faults.limit(mildFaults)
	op.start(op.members.ids()...)
	op.awaitReady(op.members.ids()...)
	op.Trace.Printf("backup of the empty ensemble: error %v", op.backUpTo(name, op.members.ids()))
	op.checkKept(name, nightly)
	op.stop(op.members.ids()...)
	resume()
	id := bubble.Pick(op.Rand, op.members.voters())
	op.adopt(id, op.rebuild(id, op.newDisk(), nightly.restore), required)
	op.start(id)
	op.startEmpty(op.members, except(op.members.ids(), id)...)
}

// backUpTo is "gopherwood cluster backup", repeated until it succeeds or refuses to replace the file.
func (op *operator) backUpTo(name string, ids []uint16) (err error) {
	op.until(func() bool {
		err = op.call(func(ctx context.Context) error {
			var members []recovery.Member
			for _, c := range adminClients(op.terminal, ids) {
				if status, err := c.Status(ctx); err == nil {
					members = append(members, recovery.Member{Client: c, Status: status})
				}
			}
			if members == nil {
				return errKilled
			}
			_, err := recovery.SaveBackup(name, func(w *os.File) (offline.BackupInfo, error) {
				return recovery.Backup(ctx, members, false, w)
			})
			return err
		})
		return err == nil || errors.Is(err, offline.ErrDataLoss)
	}, "a backup of servers %v ends", ids)
	return err
}

// checkKept checks that the file still has a backup's writes, and that the backup itself is there or beside it.
func (op *operator) checkKept(name string, b backup) {
	data, err := os.ReadFile(name)
	op.Must(err, "read the nightly backup")
	op.Must(op.testState(data, holdsAll, b.required), "the nightly backup was replaced")
	names, err := filepath.Glob(name + "*")
	op.Must(err, "list the backups")
	if !slices.ContainsFunc(names, func(name string) bool {
		data, err := os.ReadFile(name)
		return err == nil && bytes.Equal(data, b.data)
	}) {
		op.Fatalf("the only backup of %d acknowledged writes was replaced by that of another ensemble", len(b.required))
	}
}
