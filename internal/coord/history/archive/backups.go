package archive

import (
	"context"
	"errors"
	"hash/crc32"
	"io"
	"io/fs"
	"math"
	"time"

	"gopherwood/history/change"
	"gopherwood/internal/coord/treerecovery"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/idle"
)

// keepBackups takes a backup now, on schedule, and when a chain has ended. It fails only if the first one is refused.
func (a *Archiver) keepBackups(ctx context.Context) error {
	failures := failureLog{log: a.o.Log, task: "taking backups", counter: a.metrics.backupFailures}
	for pause, taken := minBackupPause, false; ctx.Err() == nil; pause = min(2*pause, maxBackupPause) {
		due := time.Now().Add(a.o.Every)
		id, err := a.backup(ctx)
		if ctx.Err() != nil {
			break
		}
		if isRefusal(err) && !taken {
			return err
		}
		if failures.note(err); err == nil {
			taken = true
			a.check(ctx, id)
		}
		if !isRefusal(err) {
			a.expire() // also after a failure, which a full disk may have caused
		}
		if !concurrent.Sleep(ctx, min(pause, a.o.Every)) || err != nil {
			continue
		}
		idle := time.Now()
		if a.awaitNeed(ctx, due); a.store.position().live || time.Since(idle) > maxBackupPause {
			pause = minBackupPause / 2
		}
	}
	return nil
}

// awaitNeed returns when the next backup is due, or no chain is live.
func (a *Archiver) awaitNeed(ctx context.Context, due time.Time) {
	for a.store.position().live {
		select {
		case <-a.wanted:
		case <-time.After(time.Until(due)):
			return
		case <-ctx.Done():
			return
		}
	}
}

// backup adds one to the archive.
func (a *Archiver) backup(ctx context.Context) (backupID, error) {
	before := a.store.position()
	id, ensemble, err := a.download(ctx, before)
	began := false
	if err == nil {
		id, began, err = a.store.addBackup(id, ensemble, before)
	}
	if err != nil {
		if removeErr := a.o.FS.Remove(a.store.path(partFile)); !errors.Is(removeErr, fs.ErrNotExist) {
			err = errors.Join(err, removeErr)
		}
		return id, err
	}
	if began && before.ensemble != 0 && ensemble != before.ensemble {
		a.o.Log.Warn("archiving a rebuilt ensemble in a new chain", "ensemble", ensembleName(ensemble), "previous", ensembleName(before.ensemble))
	}
	a.metrics.lastBackup.SetToCurrentTime()
	a.o.Log.Info("backup archived", "file", id.name(), "ensemble", ensembleName(ensemble), "zxid", change.Hex(id.zxid), "new_chain", began)
	return id, nil
}

// download writes a backup to partFile, and reads it back.
func (a *Archiver) download(ctx context.Context, h head) (id backupID, ensemble uint64, err error) {
	ctx, timer := idle.WithTimeout(ctx, backupTimeout)
	defer timer.Stop()
	f, err := a.o.FS.Create(a.store.path(partFile))
	if err != nil {
		return id, 0, err
	}
	defer f.Close()
	sum := crc32.New(castagnoli)
	info, err := a.o.Ensemble.Backup(ctx, io.MultiWriter(f, sum, timer))
	if err != nil {
		return id, 0, err
	}
	if err = f.Sync(); err != nil {
		return id, 0, err
	}
	id.timeMs, id.sum = info.Time.UnixMilli(), sum.Sum32()
	if id.zxid, err = treerecovery.LastZxid(io.NewSectionReader(f, 0, math.MaxInt64)); err != nil {
		return id, 0, err
	}
	ensemble, err = a.admit(Point{Ensemble: info.Ensemble, Ancestors: info.Ancestors, Zxid: id.zxid}, h)
	return id, ensemble, err
}

// check waits until the changes have reached a backup, and verifies that they lead to it.
func (a *Archiver) check(ctx context.Context, id backupID) {
	late := time.After(a.o.Every + maxBackupPause)
	for h := a.store.position(); h.live && h.through < id.zxid; h = a.store.position() {
		select {
		case <-a.polled:
		case <-late: // the next backup does not wait for a stalled feed
			return
		case <-ctx.Done():
			return
		}
	}
	c, err := readCatalog(a.o.FS, a.o.Dir)
	compared := false
	if err == nil {
		compared, err = c.verifyBackup(ctx, a.o.Tree, id)
	}
	switch {
	case ctx.Err() != nil:
	case err != nil:
		a.metrics.verifyFailures.Inc()
		a.o.Log.Error(`verification failed, so points before this backup may not be restorable; run "gopherwood cluster archive --verify"`, "file", id.name(), "error", err)
	case compared:
		a.o.Log.Info("backup verified against the previous one and the changes since", "file", id.name())
	}
}

func (a *Archiver) expire() {
	removed, err := expire(a.o.FS, a.o.Dir, a.o.Keep, a.o.Every)
	if len(removed) > 0 {
		a.o.Log.Info("expired files removed", "files", len(removed))
	}
	if err != nil {
		a.o.Log.Error("failed to remove expired files", "error", err)
	}
}
