package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/shellword"
	"gopherwood/internal/platform/vfs"
)

// Every log is created in the data directory, and gets to Config.LogDir by raftlog.Move. The identity has splitFormat
// before a log there counts, because older versions would take the data directory for one with an empty log.

// notOurs are the entries that a disk of its own, or one that ZooKeeper has used, may have beside a log.
var notOurs = []string{"lost+found", "version-2"}

// lockLogDir creates the log directory and locks it.
func (d *Dir) lockLogDir() error {
	if d.LogDir == "" || d.logLock != nil {
		return nil
	}
	err := d.FS.MkdirAll(d.LogDir)
	if err == nil {
		owner := fmt.Sprintf("server %d, process %d", member.Number(d.Server), os.Getpid())
		d.logLock, err = d.FS.Lock(filepath.Join(d.LogDir, lockName), owner)
	}
	if err != nil { // not wrapped: callers take those errors for the data directory's
		return fmt.Errorf("replica: cannot use the log directory %s (%v); each server needs one of its own that it can write to", d.LogDir, err)
	}
	return nil
}

// attachLog finds the log of a server that is starting, once its identity is known.
func (d *Dir) attachLog() error {
	if !d.ID.Formed() {
		return d.lockLogDir()
	}
	if d.ID.Origin == 0 && d.LogDir != "" { // restored or imported, and never started
		return d.moveLog()
	}
	segments, err := raftlog.Locate(d.FS, d.logPath(), d.LogDir)
	switch {
	case err != nil:
		return d.noteMissingLog(err)
	case segments == d.logPath():
		if d.LogDir != "" {
			d.Logger.Warn("the Raft log is in the data directory, not in the configured log directory; to move it, stop this server and run: "+
				moveCommand(d.Path, d.LogDir), "log_dir", d.LogDir)
		}
	case !vfs.SameDir(filepath.Dir(segments), d.LogDir) || d.LogDir == "":
		if _, err := raftlog.Attach(d.FS, d.logPath(), d.LogDir); err != nil {
			return d.noteMissingLog(err)
		}
		d.Findings.Log = LogElsewhere
		d.Findings.log = fmt.Errorf("the Raft log of %s is in %s, which is not the configured log directory "+
			"(dataLogDir); configure that one, or run: %s",
			vfs.Absolute(d.Path), vfs.Absolute(filepath.Dir(segments)), moveCommand(d.Path, cmp.Or(d.LogDir, d.Path)))
		return nil
	default:
		if err := d.lockLogDir(); err != nil {
			return err
		}
	}
	if _, err := raftlog.Attach(d.FS, d.logPath(), d.LogDir); err != nil {
		return d.noteMissingLog(err)
	}
	d.ID.setSplit(segments != d.logPath())
	if others := d.otherLogs(); len(others) > 0 {
		d.Logger.Warn("the log directory also holds logs that were set aside, or whose data directory is gone; delete them when they are no longer needed", "logs", others)
	}
	return nil
}

// noteMissingLog records a missing disk as a finding, and returns any other error.
func (d *Dir) noteMissingLog(err error) error {
	if !isMissing(err) {
		return d.explainLogDir(err)
	}
	d.Findings.Log, d.Findings.log = LogDiskMissing, err
	return nil
}

func moveCommand(dataDir, to string) string {
	return fmt.Sprintf("gopherwood cluster move-log --data-dir %s --to %s", shellword.Quote(vfs.Absolute(dataDir)), shellword.Quote(vfs.Absolute(to)))
}

func (d *Dir) explainLogDir(err error) error {
	if missing, ok := errors.AsType[*raftlog.MissingError](err); ok {
		return fmt.Errorf("replica: the Raft log of %s is missing from %s. Mount this server's log disk, and check the configured log directory (dataLogDir). "+
			"If that disk is lost for good, set the data aside in %s: a member of an ensemble then rejoins, and a standalone server needs "+
			`"gopherwood cluster restore" with a backup or a .snap file`, d.Path, missing.Segments, filepath.Join(d.Path, asidePrefix))
	}
	return fmt.Errorf("replica: %w", err)
}

// moveLog puts a closed log that counts where it belongs.
func (d *Dir) moveLog() error {
	if err := d.lockLogDir(); err != nil {
		return err
	}
	d.ID.setSplit(true)
	if err := d.ID.write(d.FS, d.Path); err != nil {
		return err
	}
	moved := raftlog.Move(d.FS, d.logPath(), d.LogDir)
	if segments, err := raftlog.Locate(d.FS, d.logPath()); err == nil && segments == d.logPath() {
		d.ID.setSplit(false)
		moved = errors.Join(moved, d.FS.SyncDir(d.logPath()), d.ID.write(d.FS, d.Path))
	}
	if isMissing(moved) {
		return d.explainLogDir(moved)
	}
	if moved != nil {
		return fmt.Errorf("replica: cannot move the Raft log to %s (%v); nothing is lost, so correct that and repeat the command", cmp.Or(d.LogDir, d.Path), moved)
	}
	return nil
}

// moveNewLog puts a log that was just created where it belongs. The caller then saves the identity.
func (d *Dir) moveNewLog() error {
	if d.LogDir == "" {
		return nil
	}
	err := errors.Join(d.lockLogDir(), d.CloseLog())
	d.Log = nil
	if err != nil {
		return err
	}
	if err := raftlog.Move(d.FS, d.logPath(), d.LogDir); err != nil {
		return fmt.Errorf("replica: cannot create the Raft log in %s: %v", d.LogDir, err)
	}
	d.ID.setSplit(true)
	return d.openLog()
}

// otherLogs are the logs in the log directory that are not this server's current one.
func (d *Dir) otherLogs() []string {
	if d.LogDir == "" {
		return nil
	}
	return raftlog.Others(d.FS, d.logPath(), d.LogDir)
}

// strayLog is a log with data in the log directory of a server that has none; "" if there is none.
func (d *Dir) strayLog() string {
	for _, dir := range d.otherLogs() {
		s, err := PeekSource(d.FS, dir)
		if err == nil {
			_ = s.Close() // it was only read
		}
		if !errors.Is(err, errNoData) {
			return dir
		}
	}
	return ""
}

// isLogDir reports whether dir is a log directory, perhaps an empty one, and nothing else.
func isLogDir(fsys vfs.FS, dir string) bool {
	names, err := fsys.List(dir)
	return err == nil && !slices.ContainsFunc(names, func(name string) bool {
		return name != lockName && !slices.Contains(notOurs, name) && !raftlog.IsSegmentDir(name)
	})
}

// MoveLog moves the Raft log of a stopped server to logDir, or back into dir if logDir is empty. After an error or a
// crash the log is whole in one of the two places, and MoveLog can be called again with either.
func MoveLog(fsys vfs.FS, dir, logDir string) (err error) {
	d := New(Config{FS: fsys, Path: dir, LogDir: logDir})
	if id, err := readIdentity(d.FS, d.Path); err != nil || id == nil || !id.Formed() { // before the lock: a wrong directory stays untouched
		return cmp.Or(err, fmt.Errorf("replica: %s has no Raft log to move; give the data directory of a server that has run", d.Path))
	}
	if err := d.Lock(fmt.Sprintf("move-log, process %d", os.Getpid())); errors.Is(err, vfs.ErrLocked) {
		return fmt.Errorf("%w; stop that server first", err)
	} else if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.Unlock()) }()
	id, err := readIdentity(d.FS, d.Path)
	if err != nil {
		return err
	}
	d.ID, d.Server = *id, id.RaftID.Server()
	return d.moveLog()
}
