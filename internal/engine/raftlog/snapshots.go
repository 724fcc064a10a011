package raftlog

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/platform/vfs"
)

const (
	snapSuffix = ".snap"
	badSuffix  = ".bad"
)

// snapshots is the set of committed snapshot files. Any goroutine.
type snapshots struct {
	fs      vfs.FS
	dir     string
	segs    *segments     // removes files in the background
	older   int           // how many are kept besides the newest
	partial atomic.Uint64 // numbers files that are being written
	newest  atomic.Uint64 // index of the one that the log continues from

	mu    sync.Mutex
	have  []uint64 // indexes, sorted
	stray []uint64 // of files whose names could not be made durable
}

func (s *snapshots) path(index uint64) string { return path.Join(s.dir, seqName(index, snapSuffix)) }

// trash has a file removed later.
func (s *snapshots) trash(name string) { s.segs.discard(path.Join(s.dir, name)) }

func (s *snapshots) add(index uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if i, found := slices.BinarySearch(s.have, index); !found {
		s.have = slices.Insert(s.have, i, index)
	}
}

// addStray has a file removed once there is a newer one. Until then another writer may commit the same index.
func (s *snapshots) addStray(index uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !slices.Contains(s.stray, index) {
		s.stray = append(s.stray, index)
	}
}

func (s *snapshots) drop(index uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if i, found := slices.BinarySearch(s.have, index); found {
		s.have = slices.Delete(s.have, i, i+1)
	}
}

func (s *snapshots) has(index uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, found := slices.BinarySearch(s.have, index)
	return found
}

// keep has those older than index removed, except the newest s.older of them.
func (s *snapshots) keep(index uint64) { s.keepOnly(index, s.older) }

func (s *snapshots) keepOnly(index uint64, older int) {
	s.newest.Store(index)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stray = slices.DeleteFunc(s.stray, func(stray uint64) bool {
		if stray < index && !slices.Contains(s.have, stray) {
			s.trash(seqName(stray, snapSuffix))
		}
		return stray < index
	})
	i, _ := slices.BinarySearch(s.have, index)
	for _, old := range s.have[:max(0, i-older)] {
		s.trash(seqName(old, snapSuffix))
	}
	s.have = slices.Delete(s.have, 0, max(0, i-older))
}

// DiscardSnapshot has a file removed that was received and will not be installed. Its name is free again on return.
func (l *Log) DiscardSnapshot(index uint64) error {
	s := l.snaps
	name := seqName(index, fmt.Sprintf(".%d%s", s.partial.Add(1), tmpSuffix))
	if err := s.fs.Rename(s.path(index), path.Join(s.dir, name)); err != nil {
		return fmt.Errorf("raftlog: discard snapshot: %w", err)
	}
	s.drop(index)
	s.trash(name) // removing a large file takes long
	return nil
}

// SetSnapshotAside renames a file whose contents have turned out to be wrong, so that the next Open falls back to the one before.
func (l *Log) SetSnapshotAside(index uint64) error { return l.snaps.setAside(index) }

// load finds the snapshot that the recovered log goes on from: the newest one that can be read and that the log reaches back to. It is also found if the log
// begins at the very beginning, which has no file. Those that the disk doesn't give out are passed over, and unread says why.
func (s *snapshots) load(l *Log) (found bool, unread, err error) {
	for _, index := range slices.Backward(slices.Clone(s.have)) {
		if index+1 < l.first {
			break // too old to go on from
		}
		if index > l.terms.last && l.report.Corrupt != nil { // it has more than what is left of the log
			if m, err := s.verify(s.path(index), index); err == nil {
				l.restart(m)
				l.terms.reset(position{index, m.GetTerm()})
				return true, unread, nil
			}
		}
		if index > l.terms.last { // received, but the log was never told
			if err := s.forget(index); err != nil {
				return false, nil, err
			}
			continue
		}
		m, err := s.verify(s.path(index), index)
		if corrupt := (*CorruptError)(nil); errors.As(err, &corrupt) {
			l.report.fellBack(corrupt.File + badSuffix)
			if err := s.setAside(index); err != nil {
				return false, nil, err
			}
			continue
		}
		if errors.Is(err, syscall.EIO) {
			l.report.fellBack(s.path(index))
			s.drop(index)
			unread = errors.Join(unread, err)
			continue
		}
		if err != nil {
			return false, nil, err
		}
		if term, _ := l.terms.at(index); m.GetTerm() != term { // likewise
			if err := s.forget(index); err != nil {
				return false, nil, err
			}
			continue
		}
		l.snapshot = m
		return true, unread, nil
	}
	return l.first == 1 || l.first == 2 && l.snapshot.GetIndex() == 1, unread, nil
}

// verify reads a whole file, which has to be the snapshot at index.
func (s *snapshots) verify(name string, index uint64) (*pb.SnapshotMetadata, error) {
	f, err := s.fs.Open(name)
	if err != nil {
		return nil, fmt.Errorf("raftlog: open snapshot: %w", err)
	}
	defer f.Close()
	m, err := verifySnapshot(f, name)
	if err == nil && m.GetIndex() != index {
		err = &CorruptError{File: name, Reason: fmt.Sprintf("it is the snapshot at %d, not at %d", m.GetIndex(), index)}
	}
	return m, err
}

func (s *snapshots) forget(index uint64) error {
	s.drop(index)
	if err := removeDurably(s.fs, s.dir, seqName(index, snapSuffix)); err != nil {
		return fmt.Errorf("raftlog: remove snapshot that was not installed: %w", err)
	}
	return nil
}

// setAside renames a snapshot that can't be read, for somebody to look at. Only the newest such file is kept.
func (s *snapshots) setAside(index uint64) error {
	s.drop(index)
	names, err := s.fs.List(s.dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		if strings.HasSuffix(name, snapSuffix+badSuffix) {
			if err := s.fs.Remove(path.Join(s.dir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
	}
	if err := s.fs.Rename(s.path(index), s.path(index)+badSuffix); err != nil {
		return err
	}
	return s.fs.SyncDir(s.dir)
}
