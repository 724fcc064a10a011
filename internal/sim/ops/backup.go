package ops

import (
	"bytes"
	"context"
	"errors"
	"time"

	"gopherwood/internal/cluster/recovery"
	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/sim/bubble"
)

// backup is a file and the writes that it must hold.
type backup struct {
	data     []byte
	required []string
}

// tryBackup may fail, but a backup that succeeds is complete.
func (op *operator) tryBackup(id uint16) error {
	p := op.hosts[id].process
	if p == nil {
		return errKilled
	}
	required := op.ledger.required(op.ensemble)
	var file bytes.Buffer
	err := op.call(func(ctx context.Context) error {
		_, err := p.replica.Backup(ctx, &file)
		return err
	})
	op.Trace.Printf("backup of server %d: error %v", id, err)
	if err == nil {
		op.keep(backup{file.Bytes(), required})
	}
	return err
}

func (op *operator) keep(b backup) {
	op.checkBackup(b)
	op.backups = append(op.backups, b)
}

func (op *operator) lastBackup() backup { return op.backups[len(op.backups)-1] }

func (op *operator) takeBackup() {
	id := bubble.Pick(op.Rand, op.members.ids())
	op.until(func() bool { return op.tryBackup(id) == nil }, "a backup of server %d succeeds", id)
}

func backUpUnderLoad(op *operator) {
	for range 3 {
		op.Pause(2 * time.Second)
		op.takeBackup()
	}
}

// backUpWithoutQuorum asks a member that is cut off, or the only one that was restarted after all have crashed.
func backUpWithoutQuorum(op *operator) {
	op.faults.limit(mildFaults)
	id := bubble.Pick(op.Rand, op.members.ids())
	if op.OneIn(2) {
		op.Count("backup: cut off", id)
		defer op.Net.Isolate(id)()
		op.awaitWrites()
	} else {
		op.Count("backup: sole survivor", id)
		op.awaitWrites()
		op.crash(op.members.ids()...)
		op.start(id)
		op.Pause(time.Second)
	}
	if err := op.tryBackup(id); !errors.Is(err, replica.ErrNoQuorum) {
		op.Fatalf("a backup without quorum returned %v", err)
	}
	p, applied := op.hosts[id].process, op.hosts[id].status().Applied
	var file bytes.Buffer
	op.Must(op.call(func(ctx context.Context) error {
		_, err := p.replica.BackupStale(ctx, &file)
		return err
	}), "stale backup")
	op.keep(backup{file.Bytes(), op.requiredUpTo(applied)})
}

func (op *operator) requiredUpTo(index uint64) []string {
	return op.ledger.requiredAt(op.ensemble, func(at position) bool { return at.index <= index })
}

func (b backup) restore(o recovery.Options) error {
	_, err := recovery.Restore(o, bytes.NewReader(b.data))
	return err
}

// restoreBackup goes back to one of the run's backups, and perhaps a second time: to the same or another one.
func restoreBackup(op *operator) {
	for range 1 + op.Rand.IntN(2) {
		op.takeBackup()
		op.awaitWrites()
	}
	for round := range 1 + op.Rand.IntN(2) {
		if round > 0 {
			op.Count("restore: twice")
			op.awaitMembers()
			op.awaitWrites()
		}
		b, id := bubble.Pick(op.Rand, op.backups), bubble.Pick(op.Rand, op.members.voters())
		op.crash(op.members.ids()...)
		op.replaceEnsemble(id, op.rebuild(id, op.newDisk(), b.restore), b.required)
	}
}

// restoreSnapshot goes back to one of the snapshot files that a server retains.
func restoreSnapshot(op *operator) {
	resume := op.faults.limit(noFaults)
	h := op.hosts[bubble.Pick(op.Rand, op.members.voters())]
	for range op.retain + 1 {
		op.verify() // which writes, so that the next snapshot is a new one
		op.Must(op.call(h.process.replica.Snapshot), "snapshot")
	}
	op.awaitWrites()
	op.until(func() bool { return len(bubble.FilesIn(h.disk, logDir, ".snap")) == op.retain },
		"server %d retains %d snapshots", h.id, op.retain)
	op.stop(op.members.ids()...)
	resume()

	disk := op.newDisk()
	op.copyFiles(h.disk, dataDir, disk, sourcesDir) // the log next to a snapshot says which ensemble is to be fenced
	name := bubble.Pick(op.Rand, bubble.FilesIn(disk, sourcesDir+"/log", ".snap"))
	snapshot, err := raftlog.ReadSnapshot(bytes.NewReader(op.readFile(disk, name)), name)
	op.Must(err, "read a snapshot")
	defer snapshot.Close()
	disk = op.rebuild(h.id, disk, func(o recovery.Options) error {
		_, err := recovery.RestoreFile(o, name)
		return err
	})
	op.replaceEnsemble(h.id, disk, op.requiredUpTo(snapshot.Meta().GetIndex()))
}

// restoreByMistake restores a backup on one server while the others are healthy. It has to stop, and they must not.
func restoreByMistake(op *operator) {
	op.takeBackup()
	op.settle() // without a quorum among the others it would be a legitimate restore
	h := op.hosts[bubble.Pick(op.Rand, op.members.voters())]
	op.stop(h.id)
	op.awaitWrites()
	op.setDisk(h.id, op.rebuild(h.id, op.newDisk(), bubble.Pick(op.Rand, op.backups).restore))
	op.ledger.forbid(ensembleOn(h.disk), "a server that was restored next to a healthy ensemble")
	h.mayExit = isFenced
	for range 2 {
		op.start(h.id)
		op.awaitExit("its ensemble is still running", h.id)
	}
}
