package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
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

// Survivor describes the log of a stopped server. The public replica.Survivor documents the fields.
type Survivor struct {
	Dir       string    `json:"dir"`
	Server    uint16    `json:"server"`
	Ensemble  string    `json:"ensemble"`
	Machine   string    `json:"machine,omitempty"`
	Index     uint64    `json:"index"`
	Term      uint64    `json:"term"`
	Commit    uint64    `json:"commit"`
	Time      time.Time `json:"time,omitzero"`
	Durable   bool      `json:"durable,omitempty"`
	Loss      string    `json:"loss,omitempty"`
	Running   bool      `json:"running,omitempty"`
	Ancestors string    `json:"ancestors,omitempty"`
	Name      string    `json:"name,omitempty"`
}

// Compare orders the survivors of one ensemble as a Raft election does.
func (s Survivor) Compare(o Survivor) int {
	return cmp.Or(cmp.Compare(s.Term, o.Term), cmp.Compare(s.Index, o.Index))
}

// Source is a survivor's log, open for reading. It goes by the log alone, so the identity file may be lost.
type Source struct {
	Survivor
	Log          *raftlog.Log
	lock         io.Closer
	Cluster      uint64
	CurrentTerm  uint64               // the highest that the survivor has seen
	Base         *pb.SnapshotMetadata // the newest snapshot
	BaseState    *node.State          // its replicas' part; nil if it has no file
	Predecessors []node.Predecessor
}

// LockSource keeps the survivor's server from starting until Close.
func LockSource(fsys vfs.FS, from string, logDirs ...string) (*Source, error) {
	return readSource(fsys, from, logDirs, true)
}

// PeekSource takes no lock.
func PeekSource(fsys vfs.FS, from string, logDirs ...string) (*Source, error) {
	return readSource(fsys, from, logDirs, false)
}

func readSource(fsys vfs.FS, from string, logDirs []string, lock bool) (*Source, error) {
	d := New(Config{FS: vfs.ReadOnly(fsys), Path: from})
	names, err := fsys.List(from)
	if err != nil {
		return nil, fmt.Errorf(`replica: %s is not a readable data directory (for a backup or a snapshot file use "gopherwood cluster restore"): %v`, from, err)
	}
	logPath := d.logPath()
	if _, err := raftlog.Owner(fsys, from, logDirs...); err == nil || isMissing(err) {
		d.Path, logPath = filepath.Join(from, ".."), from
	}
	if !lock {
		d.lock = io.NopCloser(nil)
	} else if err := d.Lock("recover"); err != nil {
		return nil, err
	}
	log, owner, err := raftlog.Inspect(fsys, logPath, logDirs...)
	if isMissing(err) {
		return nil, errors.Join(fmt.Errorf(`replica: %w; mount that log disk there or name its path with --data-log-dir, use another survivor, or use "gopherwood cluster restore" with a backup or a .snap file`, err), d.Unlock())
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil, errors.Join(noData(fsys, from, names), d.Unlock())
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf(`replica: the log in %s can't be read; use another survivor, or "gopherwood cluster restore" with a backup or a .snap file: %w`, from, err), d.Unlock())
	}
	s := &Source{Log: log, lock: d.lock}
	s.Cluster, s.Server = SplitOwner(owner)
	s.Dir, s.Ensemble = from, fmt.Sprintf("%016x", s.Cluster)
	if err = errors.Join(s.readDirectory(d, logPath), s.readLog()); err == nil && s.Index <= node.BootstrapIndex {
		err = noData(fsys, from, names)
	}
	if err != nil {
		return nil, errors.Join(err, s.Close())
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
	nearby := slices.Concat(namesIn(fsys, dir, asidePrefix), namesIn(fsys, filepath.Join(dir, ".."), asidePrefix))
	nearby = slices.DeleteFunc(nearby, func(other string) bool { return other == filepath.Clean(dir) || !looksLikeData(fsys, other) })
	if len(nearby) > 0 {
		return fmt.Errorf("replica: %s %w, but data was set aside in %s; specify that", dir, errNoData, strings.Join(nearby, " and "))
	}
	return fmt.Errorf("replica: %s %w; specify the data directory of a server that kept its disk, or where "+
		"its files were set aside; for a single .snap file use \"gopherwood cluster restore\"", dir, errNoData)
}

// Lineage is the lineage of the log up to its last entry, and writtenLineage up to its last command.
func (s *Source) Lineage() lineage.Lineage {
	end := lineage.Point{Term: s.Term, Index: s.Index}
	if !s.Time.IsZero() {
		end.TimeMs = s.Time.UnixMilli()
	}
	return lineage.Of(s.Ancestors, s.Cluster, end)
}

func (s *Source) writtenLineage() lineage.Lineage {
	return lineage.Of(s.Ancestors, s.Cluster, endOfWrites(s.Log))
}

// Close closes the log and releases the lock.
func (s *Source) Close() error { return errors.Join(s.Log.Close(), s.lock.Close()) }

// readDirectory notes what the files beside the log say.
func (s *Source) readDirectory(d *Dir, logPath string) error {
	local, err := ReadLocal(d.FS, d.Path)
	s.Machine, s.Durable, s.Ancestors, s.Name = local.Machine, local.Durable, local.Ancestors, local.Name
	if err == nil {
		s.Predecessors, err = d.predecessors()
	}
	if strings.Contains(filepath.Base(logPath), staleSuffix) {
		s.Loss = "the log was moved aside as an old copy, or for a diverged snapshot"
	}
	_, m, unread := d.readMarker()
	s.Loss, err = cmp.Or(m.text, s.Loss), errors.Join(err, unread)
	if corrupt := s.Log.Recovered().Corrupt; corrupt != nil {
		s.Loss = fmt.Sprintf("the log is corrupt, and only the part before the corruption can be used (%v)", corrupt)
	}
	return err
}

// readLog finds where the log ends, and when.
func (s *Source) readLog() (err error) {
	hard, _, _ := s.Log.InitialState() // these never fail
	snap, _ := s.Log.Snapshot()
	s.Index, _ = s.Log.LastIndex()
	if s.Term, err = s.Log.Term(s.Index); err != nil {
		return err
	}
	s.Base, s.Commit, s.CurrentTerm = snap.GetMetadata(), min(hard.GetCommit(), s.Index), max(hard.GetTerm(), s.Term)
	if s.BaseState, err = NewestState(s.Log); err != nil {
		return err
	}
	if s.BaseState != nil {
		s.Time, s.Durable = TimeOf(s.BaseState.TimeMs()), s.BaseState.IsCheckpoint() // a full snapshot needs no database
	}
	return s.Scan(func([]*pb.Entry) error { return nil })
}

// Scan reads the entries after the snapshot, as another ensemble can have them, and notes the time of the last command.
func (s *Source) Scan(visit func([]*pb.Entry) error) error {
	for next := s.Base.GetIndex() + 1; next <= s.Index; {
		entries, err := s.Log.Entries(next, s.Index+1, scanBytes)
		if err != nil {
			return fmt.Errorf("read the log at %d: %w", next, err)
		}
		portable := make([]*pb.Entry, len(entries))
		for i, e := range entries {
			var timeMs int64
			if portable[i], timeMs = node.Portable(e); timeMs != 0 {
				s.Time = TimeOf(timeMs)
			}
		}
		if err := visit(portable); err != nil {
			return err
		}
		next += uint64(len(entries))
	}
	return nil
}

// TimeOf is a time stamp of the log; the zero time for none.
func TimeOf(ms int64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(ms).UTC()
}
