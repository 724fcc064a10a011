package replica

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/offline"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
)

func (s *server) awaitDeleted() {
	s.t.Helper()
	poll.Until(s.t, "the loss is reported", func() bool { return len(s.r.Status().DeletedFiles) > 0 })
}

// wantBackup checks that a backup of s holds a sum.
func (s *server) wantBackup(total, count uint64) {
	s.t.Helper()
	var backup bytes.Buffer
	if _, err := s.r.Backup(within(s.t), &backup); err != nil {
		s.t.Fatalf("server %d: %v", s.id, err)
	}
	var state []byte
	read := offline.RestoreConfig{DryRun: true, Change: func(_ offline.BackupInfo, r io.Reader, _ io.Writer) (err error) {
		state, err = io.ReadAll(r)
		return err
	}}
	if _, err := offline.Restore(read, &backup); err != nil {
		s.t.Fatal(err)
	}
	if !bytes.HasSuffix(state, slices.Concat(number(total), number(count))) {
		s.t.Errorf("server %d: the backup lacks the sum %d of %d commands", s.id, total, count)
	}
}

// startOn starts a server of its own on a file system.
func startOn(t *testing.T, fsys vfs.FS, c Config) *server {
	t.Helper()
	s := &server{t: t, id: 1, dir: filepath.Join(t.TempDir(), "data"), sm: &sum{}}
	c.Dir, c.ServerID, c.FS, c.Logger = s.dir, 1, fsys, slog.New(slog.NewTextHandler(t.Output(), nil))
	var err error
	if s.r, err = Start(c, s.sm); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.r.Close() })
	return s
}

func TestBackupAfterFilesWereDeleted(t *testing.T) {
	for name, c := range map[string]struct {
		pattern string
		config  Config
	}{
		"everything":       {pattern: "."},
		"with AsyncApply":  {pattern: ".", config: Config{AsyncApply: true}},
		"the segments":     {pattern: "log/*.log"},
		"the log's files":  {pattern: "log/*"},
		"the log's folder": {pattern: "log"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startOn(t, vfs.OS(), c.config)
			s.add(5)
			s.wantBackup(5, 1) // its snapshot is current, but may be deleted too
			poll.Until(t, "the next segment is ready", func() bool { return !s.r.dir.Log.NeedsPrepare() })
			files, _ := filepath.Glob(filepath.Join(s.dir, c.pattern))
			for _, file := range files {
				if err := os.RemoveAll(file); err != nil {
					t.Fatal(err)
				}
			}
			s.awaitDeleted()
			s.wantBackup(5, 1)
			s.wantBackup(5, 1)
		})
	}
}

func TestWritesWaitWhileTheDirectoryIsGone(t *testing.T) {
	t.Parallel()
	s := ensemble(t, 1)[0]
	s.add(5)
	if err := os.Rename(s.dir, s.dir+".moved"); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the writer is paused", s.r.files.gone.Load)
	done := make(chan error, 1)
	go func() {
		_, err := s.r.Do(within(t), number(2))
		done <- err
	}()
	poll.Until(t, "the write waits for the log", func() bool { return s.r.Status().WriteAgeMs > 0 })
	s.wantBackup(5, 1)
	if err := os.Rename(s.dir+".moved", s.dir); err != nil {
		t.Fatal(err)
	}
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	if files := s.r.Status().DeletedFiles; len(files) > 0 {
		t.Errorf("%q are still reported", files)
	}
}

func TestACopyDoesNotReplaceTheDirectory(t *testing.T) {
	t.Parallel()
	s := ensemble(t, 1)[0]
	s.add(5)
	poll.Until(t, "the next segment is ready", func() bool { return !s.r.dir.Log.NeedsPrepare() })
	if s.r.files.check() {
		t.Fatal("writes wait although nothing is missing")
	}
	if err := errors.Join(os.Rename(s.dir, s.dir+".moved"), os.CopyFS(s.dir, os.DirFS(s.dir+".moved"))); err != nil {
		t.Fatal(err)
	}
	if !s.r.files.check() {
		t.Error("writes go on, to files that the next start would not find")
	}
	s.wantBackup(5, 1)
}

// The log is still durable, so it would only do harm to block writes.
func TestWritesGoOnWithoutTheIdentity(t *testing.T) {
	t.Parallel()
	s := ensemble(t, 1)[0]
	s.add(5)
	if err := os.Remove(filepath.Join(s.dir, datadir.IdentityFile)); err != nil {
		t.Fatal(err)
	}
	s.awaitDeleted()
	s.add(2)
}

func TestEnsembleLosesItsDirectoriesInTurn(t *testing.T) {
	t.Parallel()
	servers := ensemble(t, 3)
	first := leaderOf(t, servers...)
	lose := func(s *server) {
		if err := os.Rename(s.dir, s.dir+".moved"); err != nil {
			t.Fatal(err)
		}
		poll.Until(t, "the writer is paused", s.r.files.gone.Load)
	}
	first.add(5)
	lose(first)
	others := slices.DeleteFunc(slices.Clone(servers), func(s *server) bool { return s == first })
	others[0].add(2)
	leaderOf(t, others...).add(1)
	for _, s := range others {
		s.wantSum(8, 3)
		lose(s)
	}
	leaderOf(t, others...).wantBackup(8, 3)
}

// A server that needs a new segment before it has noticed the loss must not exit. Nor may its backup depend on a parent
// directory that it can write to.
func TestNewSegmentInADeletedDirectory(t *testing.T) {
	t.Parallel()
	fsys := vfstest.WithErrors(vfs.OS())
	s := startOn(t, fsys, Config{})
	s.add(5)
	if err := os.Rename(s.dir, s.dir+".moved"); err != nil {
		t.Fatal(err)
	}
	fsys.Add(&vfstest.Rule{Ops: vfstest.OpCreate, Path: filepath.Dir(s.dir) + "/0", Last: -1, Err: syscall.EACCES})
	poll.Until(t, "no segment is left", func() bool {
		return errors.Is((<-s.r.writer.requestRoll()).err, fs.ErrNotExist)
	})
	s.wantBackup(5, 1)
}

// fillSegments writes until the log has more than one segment.
func (s *server) fillSegments() {
	s.t.Helper()
	s.add(5)
	if err := (<-s.r.writer.requestRoll()).err; err != nil {
		s.t.Fatal(err)
	}
	s.add(2)
}

func (s *server) snapshotFiles() []string {
	files, _ := filepath.Glob(filepath.Join(s.dir, "log", "*.snap"))
	return files
}

func TestDeletedSnapshotIsReplaced(t *testing.T) {
	for name, c := range map[string]struct {
		config         Config
		write, restart bool
	}{
		"idle":            {},
		"with AsyncApply": {config: Config{AsyncApply: true}},
		"after a write":   {write: true},
		"after a restart": {restart: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startOn(t, vfs.OS(), c.config)
			restart := func() {
				config := c.config
				config.Dir, config.ServerID, config.Logger = s.dir, 1, s.r.cfg.Logger
				if err := s.r.Close(); err != nil {
					t.Fatal(err)
				}
				s.sm = &sum{}
				r, err := Start(config, s.sm)
				if err != nil {
					t.Fatal(err)
				}
				s.r = r
			}
			for range 3 { // until the log's beginning is gone
				s.fillSegments()
				if err := s.r.Snapshot(within(t)); err != nil {
					t.Fatal(err)
				}
			}
			if c.restart {
				restart()
				s.wantSum(21, 6) // the snapshot is loaded in the background
			}
			if c.write {
				s.add(0)
			}
			for _, file := range s.snapshotFiles() {
				if err := os.RemoveAll(file); err != nil {
					t.Fatal(err)
				}
			}
			poll.Until(t, "there is a snapshot again", func() bool { return len(s.snapshotFiles()) > 0 })
			poll.Until(t, "nothing is missing", func() bool { return !s.r.files.check() })
			restart()
			s.add(1)
			count := uint64(7)
			if c.write {
				count++
			}
			s.wantSum(22, count)
		})
	}
}

func TestWritesWaitWhileAnEarlierSegmentIsGone(t *testing.T) {
	t.Parallel()
	s := startOn(t, vfs.OS(), Config{})
	s.fillSegments()
	segments, _ := filepath.Glob(filepath.Join(s.dir, "log", "*.log"))
	if err := os.Rename(segments[0], s.dir+".moved"); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the writer is paused", s.r.files.gone.Load)
	s.wantBackup(7, 2)
	if err := os.Rename(s.dir+".moved", segments[0]); err != nil {
		t.Fatal(err)
	}
	s.add(1)
}

func TestCompactionIsNoLoss(t *testing.T) {
	t.Parallel()
	s := startOn(t, vfs.OS(), Config{})
	s.add(1)
	var done atomic.Bool
	var checker sync.WaitGroup
	defer checker.Wait()
	defer done.Store(true)
	checker.Go(func() {
		for !done.Load() {
			if s.r.files.check() {
				t.Errorf("%q are reported", s.r.files.deleted.List())
				return
			}
		}
	})
	for range 10 {
		s.fillSegments()
		if err := s.r.Snapshot(within(t)); err != nil {
			t.Fatal(err)
		}
	}
}
