package replica

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"time"

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/offline"
	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/platform/vfs"
)

// ErrNoQuorum says that a member can't confirm that its state is current.
var ErrNoQuorum = errors.New("this server has no quorum, so its state may lack acknowledged writes")

// Backup writes a backup to w that holds every command acknowledged anywhere before the call.
func (r *Replica) Backup(ctx context.Context, w io.Writer) (offline.BackupInfo, error) {
	began := time.Now()
	if err := r.syncOrGiveUp(ctx); err != nil {
		return offline.BackupInfo{}, err
	}
	return r.backup(ctx, w, offline.BackupInfo{Complete: true, Began: began})
}

// BackupStale is Backup without a quorum.
func (r *Replica) BackupStale(ctx context.Context, w io.Writer) (offline.BackupInfo, error) {
	return r.backup(ctx, w, offline.BackupInfo{Stale: true, Began: time.Now()})
}

// syncOrGiveUp is Sync that waits out an election, a slow one too, or a member's catching up, but not the loss of the
// quorum.
func (r *Replica) syncOrGiveUp(ctx context.Context) error {
	for began := time.Now(); ; {
		try, cancel := context.WithTimeout(ctx, backupElections*r.cfg.ElectionTimeout)
		err := r.Sync(try)
		cancel()
		if !errors.Is(err, context.DeadlineExceeded) {
			return err
		}
		s := r.Status()
		remedy, electing := "Start the other servers; "+datadir.RecoverHint, false
		if s.QuorumPresent {
			remedy, electing = `A majority of the voters is connected, so look for slow disks and links with "gopherwood cluster doctor"`, time.Since(began) < backupElections*r.cfg.SyncLimit
		}
		if r.files.gone.Load() && r.cfg.AsyncApply { // it applies nothing ahead of its log, so it can't catch up
			return errors.New("replica: no backup was made: this member's log is gone; use another, or BackupStale")
		}
		if ctx.Err() != nil || s.Leadership.Leader == 0 && !electing {
			return errors.Join(fmt.Errorf(`replica: no backup was made: %w. %s; or accept a possibly stale backup with "gopherwood cluster backup --allow-stale"`,
				ErrNoQuorum, remedy), ctx.Err())
		}
	}
}

// backup writes the state as of now. Of info, Complete, Stale and Began count.
func (r *Replica) backup(ctx context.Context, w io.Writer, info offline.BackupInfo) (offline.BackupInfo, error) {
	f, err := r.openBackup(ctx)
	if errors.Is(err, ErrClosed) {
		return offline.BackupInfo{}, fmt.Errorf("replica: no backup was made, because this server has stopped; try another one (%w)", err)
	}
	if err != nil {
		return offline.BackupInfo{}, err
	}
	defer f.Close()
	head, err := r.describeBackup(f, &info)
	if err != nil {
		return offline.BackupInfo{}, fmt.Errorf("replica: backup: %w", err)
	}
	file := io.MultiReader(bytes.NewReader(head), io.NewSectionReader(f, 0, info.Size))
	if _, err := io.Copy(&contextWriter{ctx, w}, file); err != nil {
		return offline.BackupInfo{}, fmt.Errorf("replica: write the backup: %w", err)
	}
	return info, nil
}

var errNothingApplied = errors.New("replica: there is nothing to back up yet: nothing was ever applied")

// openBackup returns a snapshot file of the present state, or of a later one.
func (r *Replica) openBackup(ctx context.Context) (f vfs.File, err error) {
	if r.database != nil {
		return r.exporter.open(ctx)
	}
	err = r.Snapshot(ctx)
	if err == nil {
		f, err = r.openNewestSnapshot(ctx)
		for try := 1; errors.Is(err, fs.ErrNotExist) && try < backupTries; try++ { // a newer one has taken its place
			f, err = r.openNewestSnapshot(ctx)
		}
	}
	if errors.Is(err, fs.ErrNotExist) { // the file or its directory was deleted
		return r.exporter.open(ctx)
	}
	return f, err
}

func (r *Replica) openNewestSnapshot(ctx context.Context) (vfs.File, error) {
	index, err := ask(ctx, r, func() uint64 {
		index, _, _ := r.node.SnapshotStatus()
		return index
	})
	if err != nil {
		return nil, err
	}
	if index <= node.BootstrapIndex {
		return nil, errNothingApplied
	}
	f, err := r.dir.Log.OpenSnapshotRaw(index)
	if err != nil {
		return nil, fmt.Errorf("replica: backup: %w", err)
	}
	return f, nil
}

// describeBackup completes info for a snapshot file, and returns its header.
func (r *Replica) describeBackup(f vfs.File, info *offline.BackupInfo) (head []byte, err error) {
	if info.Size, err = f.Size(); err != nil {
		return nil, err
	}
	s, err := raftlog.ReadSnapshot(io.NewSectionReader(f, 0, info.Size), "the snapshot")
	if err != nil {
		return nil, err
	}
	defer s.Close()
	info.Index, info.Term = s.Meta().GetIndex(), s.Meta().GetTerm()
	info.Ensemble, info.Ancestors = fmt.Sprintf("%016x", r.dir.ID.ClusterID), r.lineage.Own().Ancestors().String()
	info.Server, info.Name, info.Machine = r.cfg.ServerID, r.cfg.Name, r.machine.sm.Name
	info.Began, info.Time = info.Began.UTC().Truncate(time.Millisecond), time.Now().UTC().Truncate(time.Millisecond)
	return offline.Header(*info)
}

// contextWriter stops writing when ctx ends.
type contextWriter struct {
	ctx context.Context
	w   io.Writer
}

func (c *contextWriter) Write(b []byte) (int, error) {
	if err := c.ctx.Err(); err != nil {
		return 0, err
	}
	return c.w.Write(b)
}
