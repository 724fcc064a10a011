package replica

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/engine/lineage"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/platform/vfs"
)

// source is a survivor's log, open for reading. It goes by the log alone, so the identity file may be lost.
type source struct {
	Survivor
	log          *raftlog.Log
	lock         io.Closer
	cluster      uint64
	currentTerm  uint64               // the highest that the survivor has seen
	base         *pb.SnapshotMetadata // the newest snapshot
	baseState    *node.State          // its replicas' part; nil if it has no file
	predecessors []node.Predecessor
	skipped      []CommandID
}

// openSource keeps the survivor's server from starting meanwhile. A mere comparison also reads the log of one that runs.
func (c *RestoreConfig) openSource(from string) (*source, error) {
	s, err := readSource(c.disk(), from, c.LogDirs, func(d *directory) error { return d.take("recover") })
	if !errors.Is(err, vfs.ErrLocked) {
		return s, err
	}
	if !c.DryRun || c.Dir != "" {
		return nil, fmt.Errorf("%w; stop that server first", err)
	}
	if s, err = peekSource(c.disk(), from, c.LogDirs...); err == nil {
		s.Running = true
	}
	return s, err
}

// peekSource takes no lock.
func peekSource(fsys vfs.FS, from string, logDirs ...string) (*source, error) {
	return readSource(fsys, from, logDirs, func(d *directory) error {
		d.lock = io.NopCloser(nil)
		return nil
	})
}

func readSource(fsys vfs.FS, from string, logDirs []string, lock func(*directory) error) (*source, error) {
	d := &directory{fs: vfs.ReadOnly(fsys), path: from, logger: slog.New(slog.DiscardHandler)}
	names, err := fsys.List(from)
	if err != nil {
		return nil, fmt.Errorf(`replica: %s is not a readable data directory (for a backup or a snapshot file use "gopherwood cluster restore"): %v`, from, err)
	}
	logPath := d.logPath()
	if _, err := raftlog.Owner(fsys, from, logDirs...); err == nil || isMissing(err) {
		d.path, logPath = filepath.Join(from, ".."), from
	}
	if err := lock(d); err != nil {
		return nil, err
	}
	log, owner, err := raftlog.Inspect(fsys, logPath, logDirs...)
	if isMissing(err) {
		return nil, errors.Join(fmt.Errorf(`replica: %w; mount that log disk there or name its path with --data-log-dir, use another survivor, or use "gopherwood cluster restore" with a backup or a .snap file`, err), d.release())
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil, errors.Join(noData(fsys, from, names), d.release())
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf(`replica: the log in %s can't be read; use another survivor, or "gopherwood cluster restore" with a backup or a .snap file: %w`, from, err), d.release())
	}
	s := &source{log: log, lock: d.lock}
	s.cluster, s.Server = splitOwner(owner)
	s.Dir, s.Ensemble = from, fmt.Sprintf("%016x", s.cluster)
	if err = errors.Join(s.readDirectory(d, logPath), s.readLog()); err == nil && s.Index <= node.BootstrapIndex {
		err = noData(fsys, from, names)
	}
	if err != nil {
		return nil, errors.Join(err, s.close())
	}
	return s, nil
}

func isMissing(err error) bool {
	_, missing := errors.AsType[*raftlog.MissingError](err)
	return missing
}

var errNoData = errors.New("holds no data")

// noData is the error for a directory without entries. It points to logs that were moved aside.
func noData(fsys vfs.FS, dir string, names []string) error {
	for _, name := range slices.Backward(names) {
		if strings.HasPrefix(name, "log"+damagedSuffix) || strings.HasPrefix(name, "log"+staleSuffix) {
			return fmt.Errorf("replica: %s %w, except for a log that was moved aside; if no better survivor exists, specify %s", dir, errNoData, filepath.Join(dir, name))
		}
	}
	d := directory{fs: fsys}
	nearby := slices.Concat(d.namesIn(dir, asidePrefix), d.namesIn(filepath.Join(dir, ".."), asidePrefix))
	nearby = slices.DeleteFunc(nearby, func(other string) bool { return other == filepath.Clean(dir) || !d.looksLikeData(other) })
	if len(nearby) > 0 {
		return fmt.Errorf("replica: %s %w, but data was set aside in %s; specify that", dir, errNoData, strings.Join(nearby, " and "))
	}
	return fmt.Errorf("replica: %s %w; specify the data directory of a server that kept its disk, or where "+
		"its files were set aside; for a single .snap file use \"gopherwood cluster restore\"", dir, errNoData)
}

// whole is the lineage of the log up to its last entry, and written up to its last command.
func (s *source) whole() lineage.Lineage {
	end := lineage.Point{Term: s.Term, Index: s.Index}
	if !s.Time.IsZero() {
		end.TimeMs = s.Time.UnixMilli()
	}
	return lineage.Of(s.Ancestors, s.cluster, end)
}

func (s *source) written() lineage.Lineage {
	return lineage.Of(s.Ancestors, s.cluster, endOfWrites(s.log))
}

func (s *source) close() error { return errors.Join(s.log.Close(), s.lock.Close()) }

// readDirectory notes what the files beside the log say.
func (s *source) readDirectory(d *directory, logPath string) error {
	local, err := readLocal(d.fs, d.path)
	s.Machine, s.Durable, s.Ancestors, s.Name = local.Machine, local.Durable, local.Ancestors, local.Name
	if err == nil {
		s.predecessors, err = d.predecessors()
	}
	if strings.Contains(filepath.Base(logPath), staleSuffix) {
		s.Loss = "the log was moved aside as an old copy, or for a diverged snapshot"
	}
	_, m, unread := d.readMarker()
	s.Loss, err = cmp.Or(m.text, s.Loss), errors.Join(err, unread)
	if corrupt := s.log.Recovered().Corrupt; corrupt != nil {
		s.Loss = fmt.Sprintf("the log is corrupt, and only the part before the corruption can be used (%v)", corrupt)
	}
	return err
}

// readLog finds where the log ends, and when.
func (s *source) readLog() error {
	hard, _, err := s.log.InitialState()
	if err != nil {
		return err
	}
	snap, err := s.log.Snapshot()
	if err != nil {
		return err
	}
	if s.Index, err = s.log.LastIndex(); err != nil {
		return err
	}
	if s.Term, err = s.log.Term(s.Index); err != nil {
		return err
	}
	s.base, s.Commit, s.currentTerm = snap.GetMetadata(), min(hard.GetCommit(), s.Index), max(hard.GetTerm(), s.Term)
	if s.baseState, err = newestState(s.log); err != nil {
		return err
	}
	if s.baseState != nil {
		s.Time, s.Durable = timeOf(s.baseState.TimeMs()), s.baseState.IsCheckpoint() // a full snapshot needs no database
	}
	return s.scan(func([]*pb.Entry) error { return nil })
}

// scan reads the entries after the snapshot, as another ensemble can have them, and notes the time of the last command.
func (s *source) scan(visit func([]*pb.Entry) error) error {
	rewrite := s.newRewriter()
	for next := s.base.GetIndex() + 1; next <= s.Index; {
		entries, err := s.log.Entries(next, s.Index+1, scanBytes)
		if err != nil {
			return fmt.Errorf("read the log at %d: %w", next, err)
		}
		portable := make([]*pb.Entry, len(entries))
		for i, e := range entries {
			var timeMs int64
			if portable[i], timeMs = node.Portable(e); timeMs != 0 {
				s.Time = timeOf(timeMs)
			}
			portable[i] = rewrite(portable[i])
		}
		if err := visit(portable); err != nil {
			return err
		}
		next += uint64(len(entries))
	}
	return nil
}

// timeOf is a time stamp of the log; the zero time for none.
func timeOf(ms int64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(ms).UTC()
}
