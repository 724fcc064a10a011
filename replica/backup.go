package replica

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"time"

	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/platform/vfs"
)

// A backup is a line that says what it is, a line of JSON (BackupInfo), and a snapshot file
// (docs/format/snapshot-file.md), whose every byte is verified when it is read.
const backupMagic = "gopherwood backup 1\n"

// BackupInfo says what a backup holds.
type BackupInfo struct {
	Index    uint64    `json:"index"` // of the log, up to which it holds everything
	Term     uint64    `json:"term"`
	Ensemble string    `json:"ensemble"` // whose it is
	Server   uint16    `json:"server"`   // who made it
	Machine  string    `json:"machine"`  // Go type of the state machine
	Time     time.Time `json:"time"`
	Size     int64     `json:"size"` // of the snapshot file in it, bytes
	// Complete says that it holds every command that was acknowledged before it began, and Stale that it is from
	// BackupStale and may not. Snapshot files, and backups of versions up to 0.2.0, have neither.
	Complete bool `json:"complete,omitempty"`
	Stale    bool `json:"stale,omitempty"`
	// Ancestors are the ensembles that its own was rebuilt from, in the form of docs/format/lineage.md.
	Ancestors string `json:"ancestors,omitempty"`
	// Name is the Config.Name of the server that made it. Backups of versions up to 0.4.0 have none.
	Name string `json:"name,omitempty"`
	// Began is when the backup was asked for, and Time when its state had been written. It may lack the commands in
	// between. Backups of versions up to 0.4.0 have no Began.
	Began time.Time `json:"began,omitzero"`
}

// ErrNoQuorum says that a member can't confirm that its state is current.
var ErrNoQuorum = errors.New("this server has no quorum, so its state may lack acknowledged writes")

// Backup writes a backup to w that holds every command acknowledged anywhere before the call. Any member can make one,
// preferably a follower: it writes a snapshot, as it does now and then anyway, and copies the file; for a Durable state
// machine that file is temporary. Commands do not wait for it. After some seconds without a leader it fails with ErrNoQuorum; see Recover and BackupStale.
func (r *Replica) Backup(ctx context.Context, w io.Writer) (BackupInfo, error) {
	began := time.Now()
	if err := r.syncOrGiveUp(ctx); err != nil {
		return BackupInfo{}, err
	}
	return r.backup(ctx, w, BackupInfo{Complete: true, Began: began})
}

// BackupStale is Backup without a quorum. It holds what this member has applied, which may lack acknowledged commands,
// even some that are in its own log.
func (r *Replica) BackupStale(ctx context.Context, w io.Writer) (BackupInfo, error) {
	return r.backup(ctx, w, BackupInfo{Stale: true, Began: time.Now()})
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
		remedy, electing := "Start the other servers; "+recoverHint, false
		if s.QuorumConnected {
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

// backup writes the state as of now. Of promise, Complete, Stale and Began count.
func (r *Replica) backup(ctx context.Context, w io.Writer, promise BackupInfo) (BackupInfo, error) {
	f, err := r.openBackup(ctx)
	if errors.Is(err, ErrClosed) {
		return BackupInfo{}, fmt.Errorf("replica: no backup was made, because this server has stopped; try another one (%w)", err)
	}
	if err != nil {
		return BackupInfo{}, err
	}
	defer f.Close()
	info, err := r.describeBackup(f)
	if err != nil {
		return BackupInfo{}, fmt.Errorf("replica: backup: %w", err)
	}
	info.Complete, info.Stale = promise.Complete, promise.Stale
	info.Began = promise.Began.UTC().Truncate(time.Millisecond)
	head, err := json.Marshal(info)
	if err != nil {
		return BackupInfo{}, fmt.Errorf("replica: backup: %w", err)
	}
	if _, err := w.Write(append(append([]byte(backupMagic), head...), '\n')); err != nil {
		return BackupInfo{}, fmt.Errorf("replica: write the backup: %w", err)
	}
	if _, err := io.Copy(&contextWriter{ctx, w}, io.NewSectionReader(f, 0, info.Size)); err != nil {
		return BackupInfo{}, fmt.Errorf("replica: write the backup: %w", err)
	}
	return info, nil
}

var (
	errNothingApplied = errors.New("replica: there is nothing to back up yet: nothing was ever applied")
	errCheckpointFile = fmt.Errorf(`replica: %w; use a file from "gopherwood cluster backup", or "gopherwood cluster recover" with the data directory and its database`, node.ErrCheckpoint)
)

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
	f, err := r.dir.log.OpenSnapshotRaw(index)
	if err != nil {
		return nil, fmt.Errorf("replica: backup: %w", err)
	}
	return f, nil
}

// describeBackup is the header for a snapshot file.
func (r *Replica) describeBackup(f vfs.File) (BackupInfo, error) {
	size, err := f.Size()
	if err != nil {
		return BackupInfo{}, err
	}
	s, err := raftlog.ReadSnapshot(io.NewSectionReader(f, 0, size), "the snapshot")
	if err != nil {
		return BackupInfo{}, err
	}
	defer s.Close()
	return BackupInfo{
		Index: s.Meta().GetIndex(), Term: s.Meta().GetTerm(), Ensemble: fmt.Sprintf("%016x", r.dir.id.ClusterID), Server: r.cfg.ServerID,
		Name:    r.cfg.Name,
		Machine: r.machine.name, Time: time.Now().UTC().Truncate(time.Millisecond), Size: size, Ancestors: r.descent.own().Ancestors().String(),
	}, nil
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

// readBackup reads the head of a backup, or of a bare snapshot file.
func readBackup(backup io.Reader) (info BackupInfo, s *raftlog.SnapshotReader, err error) {
	b := bufio.NewReaderSize(backup, maxBackupHead)
	if head, _ := b.Peek(len(backupMagic)); raftlog.IsSnapshot(head) { // if it is short, the next read fails
		if s, err = raftlog.ReadSnapshot(b, "the snapshot"); err != nil {
			return info, nil, fmt.Errorf("replica: the snapshot file is corrupt: %w", err)
		}
		return BackupInfo{Index: s.Meta().GetIndex(), Term: s.Meta().GetTerm()}, s, nil
	}
	magic := make([]byte, len(backupMagic))
	if _, err := io.ReadFull(b, magic); err != nil || string(magic) != backupMagic {
		return info, nil, errors.New("replica: not a backup or a .snap file, or its format is not supported by this version")
	}
	head, err := b.ReadSlice('\n')
	if err == nil {
		err = json.Unmarshal(bytes.TrimSpace(head), &info)
	}
	if err != nil {
		return info, nil, fmt.Errorf("replica: the backup header is corrupt: %w", err)
	}
	s, err = raftlog.ReadSnapshot(b, "the backup")
	if err == nil && s.Meta().GetIndex() != info.Index {
		err = errors.Join(fmt.Errorf("its header says index %d, but its snapshot is at index %d", info.Index, s.Meta().GetIndex()), s.Close())
	}
	if err != nil {
		return info, nil, fmt.Errorf("replica: the backup is corrupt: %w", err)
	}
	return info, s, nil
}

// PeekBackup says what a backup holds by its header. It verifies nothing.
func PeekBackup(backup io.Reader) (BackupInfo, error) {
	info, s, err := readBackup(backup)
	if err != nil {
		return info, err
	}
	return info, s.Close()
}

// VerifyBackup reads a backup to its end and says what it holds. Every byte of the state in it is verified.
func VerifyBackup(backup io.Reader) (BackupInfo, error) {
	info, s, err := readBackup(backup)
	if err != nil {
		return info, err
	}
	defer s.Close()
	state, err := node.ReadState(s)
	if err == nil && state.IsCheckpoint() {
		return info, errCheckpointFile
	}
	if err == nil {
		_, err = io.Copy(io.Discard, s)
	}
	if err != nil {
		return info, fmt.Errorf("replica: the backup is corrupt: %w", err)
	}
	return info, nil
}
