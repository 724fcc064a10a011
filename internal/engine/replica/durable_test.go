package replica

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/fsm"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/offline"
	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
)

func startAll(servers []*storeServer) []*storeServer {
	for _, s := range servers {
		s.start()
	}
	return servers
}

// snapshotFiles lists the member's snapshot files, oldest first.
func (s *storeServer) snapshotFiles() []string {
	names, _ := filepath.Glob(filepath.Join(s.cfg.Dir, "log", "*.snap"))
	return names
}

func TestDurableResumesFromItsMark(t *testing.T) {
	t.Parallel()
	s := storeEnsemble(t, 1)[0].start()
	s.add(1, 2)
	s.r.Close()
	s.start().add(3)
	s.snapshot()
	s.add(4, 5)
	s.r.Close()
	s.start().want(15, 5)
	commits := s.db.commits.Load()
	if s.want(15, 5); s.db.commits.Load() != commits {
		t.Error("a barrier was committed")
	}
	if applies := s.db.applies.Load(); applies != 5 {
		t.Errorf("%d calls of Apply for 5 commands", applies)
	}

	s.r.Close()
	s.db.losePower()
	s.start().want(15, 5)
	if applies, restores, views := s.db.applies.Load(), s.db.restores.Load(), s.db.views.Load(); applies != 7 || restores+views != 0 {
		t.Errorf("after a power loss: %d calls of Apply, %d of Restore, %d of View", applies, restores, views)
	}
}

func TestDurableResumesInTheMiddleOfAnEntry(t *testing.T) {
	t.Parallel()
	s := storeEnsemble(t, 1)[0].start()
	s.want(0, 0)
	s.db.applying.shut(t)
	resume := s.holdLoop()
	for range 50 {
		s.r.Propose(number(1), nil)
	}
	resume()
	s.db.applying.await(t)
	s.r.cancel(ErrClosed)
	s.db.applying.open()
	if s.r.Close(); s.db.get().count != 1 {
		t.Fatalf("%d commands are committed", s.db.get().count)
	}
	s.start().want(50, 50)
}

func TestDurableErrorStopsTheMember(t *testing.T) {
	t.Parallel()
	s := storeEnsemble(t, 1)[0].start()
	failure := error(syscall.EIO)
	stopped := func(method string) {
		t.Helper()
		receive(t, s.r.Done())
		if e, ok := errors.AsType[*fsm.Error](s.r.Err()); !ok || e.Method != method || !errors.Is(e, failure) {
			t.Error(s.r.Err())
		}
		s.r.Close()
	}
	s.add(1)
	s.db.commitErr.Store(&failure)
	told := make(chan error, 1)
	s.r.Propose(number(2), WaiterFunc(func(_ any, err error) { told <- err }))
	if stopped("Commit"); !errors.Is(receive(t, told), ErrClosed) {
		t.Error("a command was acknowledged although Commit failed")
	}
	s.db.commitErr.Store(nil)
	s.start().want(3, 2)

	s.db.flushErr.Store(&failure)
	if err := s.r.Snapshot(within(t)); !errors.Is(err, ErrClosed) {
		t.Error(err)
	}
	stopped("Flush")
	s.db.flushErr.Store(nil)
	s.db.losePower()
	s.start().want(3, 2)
}

func TestLoneServerRefusesAWrongDatabase(t *testing.T) {
	t.Parallel()
	s, other := storeEnsemble(t, 1)[0].start(), storeEnsemble(t, 1)[0].start()
	other.add(1)
	s.add(1)
	old := s.db.get()
	s.add(2)
	s.snapshot()
	s.r.Close()
	oldDir := t.TempDir()
	if err := os.CopyFS(oldDir, os.DirFS(s.cfg.Dir)); err != nil {
		t.Fatal(err)
	}
	s.start().add(3)
	s.r.Close()
	right := s.db.get()
	for _, tc := range []struct {
		dir  string
		db   tally
		want string
	}{
		{s.cfg.Dir, tally{}, "is empty"},
		{s.cfg.Dir, old, "was flushed up to"},
		{s.cfg.Dir, other.db.get(), "belongs to ensemble"},
		{s.cfg.Dir, tally{mark: right.mark[1:]}, "corrupt"},
		{oldDir, right, "the log ends"},
		{t.TempDir(), right, "has no Raft log"},
	} {
		cfg := s.cfg
		cfg.Dir = tc.dir
		s.db.set(tc.db)
		if r, err := Start(cfg, s.db); err == nil {
			r.Close()
			t.Errorf("%s: it has started", tc.want)
		} else if !errors.Is(err, datadir.ErrDatabaseMismatch) || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%v, want %q", err, tc.want)
		}
	}
	s.start().want(6, 3)

	s.r.Close()
	if err := os.Remove(filepath.Join(s.cfg.Dir, "local")); err != nil { // which would say so first
		t.Fatal(err)
	}
	if receive(t, s.inMemory(false).start().r.Done()); !errors.Is(s.r.Err(), node.ErrCheckpoint) {
		t.Errorf("a state machine that is not Durable: %v", s.r.Err())
	}
}

func TestMemberWithoutItsDatabaseRejoins(t *testing.T) {
	t.Parallel()
	servers := startAll(storeEnsemble(t, 3))
	servers[0].add(1, 2)
	databases := make([]*diskStore, len(servers))
	for _, s := range servers {
		s.want(3, 2)
		s.snapshot()
	}
	for i, s := range servers {
		s.r.Close()
		databases[i] = s.db
	}

	// With a wrong path everywhere nobody gives up its log.
	for _, s := range servers {
		s.newDatabase()
		s.start()
		poll.Until(t, "it says why it waits", func() bool {
			return strings.Contains(s.r.Status().Forming, "it is empty")
		})
	}
	for i, s := range servers[:2] {
		s.r.Close()
		s.db, s.sm = databases[i], databases[i]
		s.start()
	}
	servers[0].add(3)
	lost := servers[2]
	lost.want(6, 3)
	lost.add(4)
	lost.r.Close()
	lost.start().want(10, 4)
	if restores := lost.db.restores.Load(); restores != 1 || databases[0].restores.Load()+databases[1].restores.Load() != 0 {
		t.Errorf("%d restores of the lost database, and %d and %d of the others", restores, databases[0].restores.Load(), databases[1].restores.Load())
	}
}

func TestInterruptedRestoreIsRepeated(t *testing.T) {
	t.Parallel()
	servers := startAll(storeEnsemble(t, 3))
	servers[0].add(1, 2)
	wiped := servers[2]
	wiped.want(3, 2)
	wiped.r.Close()
	wiped.cfg.Dir = t.TempDir() // its database stays
	wiped.db.restoring.shut(t)
	wiped.start().db.restoring.await(t)
	if st := wiped.r.Status(); !st.Restoring || !st.Durable {
		t.Errorf("%+v", st)
	}
	servers[0].add(3)
	wiped.r.cancel(ErrClosed)
	wiped.db.restoring.open()
	if wiped.r.Close(); wiped.db.get().total != 1<<40 {
		t.Fatalf("the restore was not interrupted: %+v", wiped.db.get())
	}
	wiped.start().want(6, 3)

	wiped.r.Close()
	wiped.db.losePower()
	if wiped.start().want(6, 3); wiped.db.restores.Load() != 2 {
		t.Errorf("%d restores", wiped.db.restores.Load())
	}
}

func TestPartialRestoreDoesNotPassForTheOldState(t *testing.T) {
	t.Parallel()
	s := storeEnsemble(t, 1)[0].start()
	s.add(1)
	var backup bytes.Buffer
	if _, err := s.r.Backup(within(t), &backup); err != nil {
		t.Fatal(err)
	}
	s.r.Close()
	old := s.cfg
	s.cfg.Dir = t.TempDir()
	if _, err := offline.Restore(offline.RestoreConfig{Dir: s.cfg.Dir, ServerID: 1, Logger: s.cfg.Logger}, &backup); err != nil {
		t.Fatal(err)
	}
	s.db.restoring.shut(t)
	s.start().db.restoring.await(t)
	s.r.cancel(ErrClosed)
	s.db.restoring.open()
	s.r.Close()
	if r, err := Start(old, s.db); err == nil {
		r.Close()
		t.Error("the former data directory starts with a partial database")
	} else if !errors.Is(err, datadir.ErrDatabaseMismatch) || !strings.Contains(err.Error(), "interrupted") {
		t.Error(err)
	}
	s.start().want(1, 1)
}

func TestIgnoredSnapshotIsRemoved(t *testing.T) {
	t.Parallel()
	ahead, s := storeEnsemble(t, 1)[0].start(), storeEnsemble(t, 1)[0].start()
	ahead.add(1, 2, 3)
	s.want(0, 0)
	file, err := ahead.r.applier.open(within(t))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	var info offline.BackupInfo
	if _, err := ahead.r.describeBackup(file, &info); err != nil {
		t.Fatal(err)
	}
	to, deposed := s.r.Status().RaftID, uint64(1)
	m := &pb.Message{Type: pb.MsgSnap.Enum(), To: new(uint64(to)), Term: &deposed, Snapshot: &pb.Snapshot{Metadata: &pb.SnapshotMetadata{Index: &info.Index}}}
	h := peer.SnapshotHeader{To: member.ID(to), Index: info.Index, Term: info.Term, Raft: m}
	if err := (*peerHandler)(s.r).Snapshot(h, io.NewSectionReader(file, 0, info.Size)); err != nil || len(s.snapshotFiles()) > 0 {
		t.Errorf("%v, %v", s.snapshotFiles(), err)
	}
	poll.Until(t, "the file is gone", func() bool {
		left, _ := filepath.Glob(filepath.Join(s.cfg.Dir, "log", "*.*.tmp"))
		return len(left) == 0
	})
}

func TestExportIsAwaitedOnlyInItsTerm(t *testing.T) {
	t.Parallel()
	s := storeEnsemble(t, 1)[0].start()
	s.add(1)
	term := s.r.Status().Leadership.Term
	for of, want := range map[uint64]bool{term: true, term - 1: false} {
		if got := s.r.applier.awaited(&node.Snapshot{Receivers: []*pb.Message{{Term: &of}}}); got != want {
			t.Errorf("an export of term %d in term %d: awaited %v", of, term, got)
		}
	}
}

func TestDurableBackupAndRestore(t *testing.T) {
	t.Parallel()
	s := storeEnsemble(t, 1)[0].start()
	s.add(1, 2)
	var backup bytes.Buffer
	if info, err := s.r.Backup(within(t), &backup); err != nil || !info.Complete {
		t.Fatal(info, err)
	}
	if left, _ := filepath.Glob(filepath.Join(s.cfg.Dir, "log", "*.*.tmp")); len(left)+len(s.snapshotFiles()) > 0 || s.db.openViews.Load() != 0 {
		t.Errorf("the backup has left %v, %v, and %d views", left, s.snapshotFiles(), s.db.openViews.Load())
	}
	s.add(4)
	s.snapshot()
	s.r.Close()

	checkpoint := s.snapshotFiles()[0]
	if _, err := offline.RestoreFile(offline.RestoreConfig{Dir: t.TempDir(), ServerID: 1}, checkpoint); !errors.Is(err, node.ErrCheckpoint) {
		t.Errorf("restore of a checkpoint: %v", err)
	}
	if _, err := offline.Read(s.cfg.Dir, s.db); err == nil {
		t.Error("Read takes a Durable state machine")
	}
	if _, err := offline.ReadBackup(bytes.NewReader(backup.Bytes()), s.db); err == nil || s.db.get().total != 7 {
		t.Errorf("ReadBackup into a member's database: %v, and its sum is %d", err, s.db.get().total)
	}
	var scratch diskStore
	if _, err := offline.ReadBackup(bytes.NewReader(backup.Bytes()), &scratch); err != nil || scratch.flushed.total != 3 {
		t.Errorf("%+v, %v", scratch.flushed, err)
	}

	s.cfg.Dir = t.TempDir()
	if _, err := offline.Restore(offline.RestoreConfig{Dir: s.cfg.Dir, ServerID: 1, Logger: s.cfg.Logger}, &backup); err != nil {
		t.Fatal(err)
	}
	s.newDatabase()
	s.start().want(3, 2)
	s.r.Close()
	if s.start().want(3, 2); s.db.restores.Load() != 1 {
		t.Errorf("%d restores", s.db.restores.Load())
	}
}

func TestRestoreKeepsADatabaseThatHasMore(t *testing.T) {
	t.Parallel()
	s, other := storeEnsemble(t, 1)[0].start(), storeEnsemble(t, 1)[0].start()
	other.add(8)
	s.add(1)
	older := s.db.get()
	s.add(2)
	var backup bytes.Buffer
	if _, err := s.r.Backup(within(t), &backup); err != nil {
		t.Fatal(err)
	}
	s.add(4)
	s.r.Close()
	s.cfg.Dir = t.TempDir()
	if _, err := offline.Restore(offline.RestoreConfig{Dir: s.cfg.Dir, ServerID: 1, Logger: s.cfg.Logger}, &backup); err != nil {
		t.Fatal(err)
	}
	for want, db := range map[string]tally{"the restored state lacks": s.db.get(), "does not replace": other.db.get()} {
		s.db.set(db)
		if r, err := Start(s.cfg, s.db); err == nil {
			r.Close()
			t.Fatalf("%s: it has started", want)
		} else if !errors.Is(err, datadir.ErrDatabaseMismatch) || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
		if got := s.db.get(); got.total != db.total || !bytes.Equal(got.mark, db.mark) {
			t.Errorf("%s: the database changed from %+v to %+v", want, db, got)
		}
	}
	s.db.set(older)
	s.start().want(3, 2)
}

func TestDurableRecovery(t *testing.T) {
	t.Parallel()
	for name, checkpoint := range map[string]bool{"with a checkpoint": true, "without": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			servers := startAll(storeEnsemble(t, 3))
			s := servers[0]
			if s.add(1); checkpoint {
				s.snapshot()
			}
			s.add(2)
			behind := s.db.get()
			s.add(3)
			for _, s := range servers {
				s.r.Close()
			}
			s.db.set(behind)

			from := s.cfg.Dir
			if survivor, err := offline.Survey(from, offline.RestoreConfig{}); err != nil || !survivor.Durable {
				t.Errorf("%+v, %v", survivor, err)
			}
			foreign := storeEnsemble(t, 1)[0].start()
			foreign.add(1)
			if err := offline.Recover(from, offline.RestoreConfig{DryRun: true}, foreign.db); !errors.Is(err, datadir.ErrDatabaseMismatch) {
				t.Errorf("with another database: %v", err)
			}
			for _, sm := range []StateMachine{s.db, nil} { // twice, without a start in between
				s.cfg.Dir = t.TempDir()
				if err := offline.Recover(from, offline.RestoreConfig{Dir: s.cfg.Dir, ServerID: 1, Logger: s.cfg.Logger}, sm); err != nil {
					t.Fatal(err)
				}
				from = s.cfg.Dir
			}
			servers[1].cfg.Dir, servers[2].cfg.Dir = t.TempDir(), t.TempDir()
			servers[2].newDatabase()
			startAll(servers)
			s.add(4)
			for _, s := range servers {
				s.want(10, 4)
			}
			if restores := s.db.restores.Load(); restores != 0 {
				t.Errorf("%d restores of the survivor's database", restores)
			}
		})
	}
}

func TestStateMovesFromMemoryToADatabase(t *testing.T) {
	t.Parallel()
	s := storeEnsemble(t, 1)[0].inMemory(false).start()
	s.add(1)
	s.snapshot()
	s.add(2)
	s.r.Close()
	s.newDatabase()
	s.start().want(3, 2)
	s.r.Close()
	if s.start().want(3, 2); s.db.restores.Load() != 1 || s.db.applies.Load() != 1 {
		t.Errorf("%d restores, %d calls of Apply", s.db.restores.Load(), s.db.applies.Load())
	}
}

// checkpointAfterFullSnapshot returns a running server whose database has the sum 3 of 2 commands. restoreFull puts its older
// full snapshot back, as if a checkpoint had never replaced it.
func checkpointAfterFullSnapshot(t *testing.T) (s *storeServer, restoreFull func()) {
	t.Helper()
	s = storeEnsemble(t, 1)[0].inMemory(false).start()
	s.add(1)
	s.snapshot()
	s.r.Close()
	full := s.snapshotFiles()[0]
	saved, err := os.ReadFile(full)
	if err != nil {
		t.Fatal(err)
	}
	s.newDatabase()
	s.start().add(2)
	s.snapshot()
	return s, func() {
		if err := os.WriteFile(full, saved, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// A read error may be transient, so it is no reason to rebuild the database from an older snapshot.
func TestUnreadableCheckpointLeavesTheDatabase(t *testing.T) {
	t.Parallel()
	s, restoreFull := checkpointAfterFullSnapshot(t)
	s.r.Close()
	newest := slices.Max(s.snapshotFiles())
	badSector := s.cfg
	badSector.FS = vfstest.WithErrors(vfs.OS(), &vfstest.Rule{Ops: vfstest.OpRead, Path: newest, Last: -1, Err: syscall.EIO})

	healthy := s.cfg
	s.cfg = badSector
	s.start().want(3, 2) // the earlier checkpoint will do
	s.r.Close()

	restoreFull()
	if r, err := Start(badSector, s.db); err == nil {
		r.Close()
		t.Error("it has started from the older full snapshot")
	} else if !errors.Is(err, syscall.EIO) || !strings.Contains(err.Error(), filepath.Base(newest)) {
		t.Error(err)
	}
	s.cfg = healthy
	if s.start().want(3, 2); s.db.restores.Load() != 1 {
		t.Errorf("%d restores", s.db.restores.Load())
	}
}

// The refusal to start with an unreadable checkpoint says to move that file away.
func TestCheckpointMovedAwayLosesNothing(t *testing.T) {
	t.Parallel()
	s, restoreFull := checkpointAfterFullSnapshot(t)
	s.add(4)
	s.r.Close()
	restoreFull()
	if err := os.Remove(slices.Max(s.snapshotFiles())); err != nil {
		t.Fatal(err)
	}
	s.start().want(7, 3)
}

func TestSeedFromADatabaseAlone(t *testing.T) {
	t.Parallel()
	s := storeEnsemble(t, 1)[0].start()
	s.add(1, 2)
	s.r.Close()
	s.cfg.Dir = t.TempDir()
	if err := offline.Seed(offline.RestoreConfig{Dir: s.cfg.Dir, ServerID: 1, Logger: s.cfg.Logger}, func(w io.Writer) error {
		view, _ := s.db.View()
		defer view.Close()
		_, err := view.WriteTo(w)
		return err
	}); err != nil {
		t.Fatal(err)
	}
	s.start().add(3)
	s.want(6, 3)
}
