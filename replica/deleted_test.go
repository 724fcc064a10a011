package replica

import (
	"bytes"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"gopherwood/internal/poll"
	"gopherwood/internal/vfs"
	"gopherwood/internal/vfs/vfstest"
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
	_, file, err := readBackup(&backup)
	if err != nil {
		s.t.Fatal(err)
	}
	defer file.Close()
	var payload bytes.Buffer
	if _, err := payload.ReadFrom(file); err != nil {
		s.t.Fatal(err)
	}
	if !bytes.HasSuffix(payload.Bytes(), slices.Concat(number(total), number(count))) {
		s.t.Errorf("server %d: the backup lacks the sum %d of %d commands", s.id, total, count)
	}
}

// startOn starts a server of its own on a file system.
func startOn(t *testing.T, fsys vfs.FS, c Config) *server {
	t.Helper()
	s := &server{t: t, id: 1, dir: filepath.Join(t.TempDir(), "data"), sm: &sum{}}
	c.Dir, c.ServerID, c.fs, c.Logger = s.dir, 1, fsys, slog.New(slog.NewTextHandler(t.Output(), nil))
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
			poll.Until(t, "the next segment is ready", func() bool { return !s.r.dir.log.NeedsPrepare() })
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
	poll.Until(t, "the write waits for the log", func() bool { return s.r.Status().WriteAge > 0 })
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
	poll.Until(t, "the next segment is ready", func() bool { return !s.r.dir.log.NeedsPrepare() })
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
	if err := os.Remove(filepath.Join(s.dir, identityFile)); err != nil {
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
