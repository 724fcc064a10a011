package replica

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"

	"gopherwood/internal/engine/admission"
	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/shellword"
	"gopherwood/internal/platform/vfs"
)

// logDisk is Config.LogDir, for a data directory that this process has taken. Every log is created in the data directory, and
// gets to the log directory by raftlog.Move. The identity has splitFormat before a log there counts, because older
// versions would take the data directory for one with an empty log.
type logDisk struct {
	d    *directory
	dir  string    // "": the log belongs in the data directory
	lock io.Closer // of dir; nil: not taken
}

// notOurs are the entries that a disk of its own, or one that ZooKeeper has used, may have beside a log.
var notOurs = []string{"lost+found", "version-2"}

// use sets the log directory. The data directory and its log/ are where the log is without one.
func (l *logDisk) use(d *directory, dir string) {
	if l.d, l.dir = d, dir; vfs.SameDir(dir, d.path) || vfs.SameDir(dir, d.logPath()) {
		l.dir = ""
	}
}

// take creates the log directory and locks it.
func (l *logDisk) take() error {
	if l.dir == "" || l.lock != nil {
		return nil
	}
	err := l.d.fs.MkdirAll(l.dir)
	if err == nil {
		owner := fmt.Sprintf("server %d, process %d", member.Number(l.d.server), os.Getpid())
		l.lock, err = l.d.fs.Lock(filepath.Join(l.dir, lockName), owner)
	}
	if err != nil { // not wrapped: callers take those errors for the data directory's
		return fmt.Errorf("replica: cannot use the log directory %s (%v); each server needs one of its own that it can write to", l.dir, err)
	}
	return nil
}

func (l *logDisk) release() error {
	if l.lock == nil {
		return nil
	}
	return l.lock.Close()
}

// attach finds the log of a server that is starting, once its identity is known.
func (l *logDisk) attach() error {
	d := l.d
	if !d.id.formed() {
		return l.take()
	}
	if d.id.Origin == 0 && l.dir != "" { // restored or imported, and never started
		return l.move()
	}
	segments, err := raftlog.Locate(d.fs, d.logPath(), l.dir)
	switch {
	case err != nil:
		return l.note(err)
	case segments == d.logPath():
		if l.dir != "" {
			d.logger.Warn("the Raft log is in the data directory, not in the configured log directory; to move it, stop this server and run: "+
				moveCommand(d.path, l.dir), "log_dir", l.dir)
		}
	case !vfs.SameDir(filepath.Dir(segments), l.dir) || l.dir == "":
		if _, err := raftlog.Attach(d.fs, d.logPath(), l.dir); err != nil {
			return l.note(err)
		}
		at, _ := filepath.Abs(filepath.Dir(segments)) // Attach has done the same
		d.findings.Log = admission.LogElsewhere
		d.findings.log = fmt.Errorf("the Raft log of %s is in %s, which is not the configured log directory "+
			"(dataLogDir); configure that one, or run: %s",
			vfs.Absolute(d.path), at, moveCommand(d.path, cmp.Or(l.dir, d.path)))
		return nil
	default:
		if err := l.take(); err != nil {
			return err
		}
	}
	if _, err := raftlog.Attach(d.fs, d.logPath(), l.dir); err != nil {
		return l.note(err)
	}
	d.id.setSplit(segments != d.logPath())
	if others := l.others(); len(others) > 0 {
		d.logger.Warn("the log directory also holds logs that were set aside, or whose data directory is gone; delete them when they are no longer needed", "logs", others)
	}
	return nil
}

// note records a missing disk as a finding, and returns any other error.
func (l *logDisk) note(err error) error {
	if _, missing := errors.AsType[*raftlog.MissingError](err); !missing {
		return l.explain(err)
	}
	l.d.findings.Log, l.d.findings.log = admission.LogDiskMissing, err
	return nil
}

func moveCommand(dataDir, to string) string {
	return fmt.Sprintf("gopherwood cluster move-log --data-dir %s --to %s", shellword.Quote(vfs.Absolute(dataDir)), shellword.Quote(vfs.Absolute(to)))
}

func (l *logDisk) explain(err error) error {
	if missing, ok := errors.AsType[*raftlog.MissingError](err); ok {
		return fmt.Errorf("replica: the Raft log of %s is missing from %s. Mount this server's log disk, and check the configured log directory (dataLogDir). "+
			"If that disk is lost for good, set the data aside in %s: a member of an ensemble then rejoins, and a standalone server needs "+
			`"gopherwood cluster restore" with a backup or a .snap file`, l.d.path, missing.Segments, filepath.Join(l.d.path, asidePrefix))
	}
	return fmt.Errorf("replica: %w", err)
}

// move puts a closed log that counts where it belongs.
func (l *logDisk) move() error {
	d := l.d
	if err := l.take(); err != nil {
		return err
	}
	d.id.setSplit(true)
	if err := d.id.write(d.fs, d.path); err != nil {
		return err
	}
	moved := raftlog.Move(d.fs, d.logPath(), l.dir)
	if segments, err := raftlog.Locate(d.fs, d.logPath()); err == nil && segments == d.logPath() {
		d.id.setSplit(false)
		moved = errors.Join(moved, d.fs.SyncDir(d.logPath()), d.id.write(d.fs, d.path))
	}
	if _, missing := errors.AsType[*raftlog.MissingError](moved); missing {
		return l.explain(moved)
	}
	if moved != nil {
		return fmt.Errorf("replica: cannot move the Raft log to %s (%v); nothing is lost, so correct that and repeat the command", cmp.Or(l.dir, d.path), moved)
	}
	return nil
}

// moveNew puts a log that was just created where it belongs. The caller then saves the identity.
func (l *logDisk) moveNew() error {
	if l.dir == "" {
		return nil
	}
	d := l.d
	err := errors.Join(l.take(), d.closeLog())
	if d.log = nil; err != nil {
		return err
	}
	if err := raftlog.Move(d.fs, d.logPath(), l.dir); err != nil {
		return fmt.Errorf("replica: cannot create the Raft log in %s: %v", l.dir, err)
	}
	d.id.setSplit(true)
	return d.openLog()
}

// others are the logs in the log directory that are not this server's current one.
func (l *logDisk) others() []string {
	if l.dir == "" {
		return nil
	}
	return raftlog.Others(l.d.fs, l.d.logPath(), l.dir)
}

// stray is a log with data in the log directory of a server that has none; "" if there is none.
func (l *logDisk) stray() string {
	for _, dir := range l.others() {
		s, err := peekSource(l.d.fs, dir)
		if err == nil {
			_ = s.close() // it was only read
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

// MoveLog moves the Raft log of the stopped server with the data directory c.Dir to c.LogDir, or back into c.Dir if
// c.LogDir is empty. Other fields are ignored. After an error or a crash the log is whole in one of the two places, and
// MoveLog can be called again with either.
func MoveLog(c Config) (err error) {
	d := &directory{fs: cmp.Or(c.fs, vfs.OS()), path: c.Dir, logger: slog.New(slog.DiscardHandler)}
	if id, err := readIdentity(d.fs, d.path); err != nil || id == nil || !id.formed() { // before the lock: a wrong directory stays untouched
		return cmp.Or(err, fmt.Errorf("replica: %s has no Raft log to move; give the data directory of a server that has run", d.path))
	}
	d.logDisk.use(d, c.LogDir)
	if err := d.take(fmt.Sprintf("move-log, process %d", os.Getpid())); errors.Is(err, vfs.ErrLocked) {
		return fmt.Errorf("%w; stop that server first", err)
	} else if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.release()) }()
	id, err := readIdentity(d.fs, d.path)
	if err != nil {
		return err
	}
	d.id, d.server = *id, id.RaftID.Server()
	return d.logDisk.move()
}
