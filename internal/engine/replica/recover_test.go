package replica

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/lineage"
	"gopherwood/internal/engine/offline"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/internal/platform/test/testenv"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
)

func (s *server) waitVoters(want ...uint16) {
	s.t.Helper()
	poll.Until(s.t, fmt.Sprintf("server %d knows the connected voters %d", s.id, want), func() bool {
		status := s.r.Status()
		var voters []uint16
		for _, m := range status.Members {
			if !m.Learner {
				if voters = append(voters, m.ServerID); !m.Connected {
					return false
				}
			}
		}
		return slices.Equal(voters, want) && !status.Joint
	})
}

func (s *server) waitStopped(want error) {
	s.t.Helper()
	poll.Until(s.t, "the server stops", func() bool { return s.r.Err() != nil })
	if err := s.r.Err(); !errors.Is(err, want) || !strings.Contains(err.Error(), "cluster recover") {
		s.t.Fatalf("server %d: %v, want %v", s.id, err, want)
	}
	s.r.Close()
}

func checksums(t *testing.T, dir string) map[string][32]byte {
	sums := map[string][32]byte{}
	err := filepath.WalkDir(dir, func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		b, err := os.ReadFile(name)
		sums[name] = sha256.Sum256(b)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return sums
}

func TestRecoverKeepsTheWholeLogAndFencesOldMembers(t *testing.T) {
	for name, sm := range map[string]StateMachine{"replayed": &sum{}, "copied": nil, "copied after a snapshot": nil} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			servers := ensemble(t, 3)
			s := leaderOf(t, servers...)
			s.add(1)
			if strings.Contains(name, "snapshot") && s.r.Snapshot(within(t)) != nil {
				t.Fatal("no snapshot")
			}
			others := []*server{servers[s.id%3], servers[(s.id+1)%3]}
			reconfigure(t, servers, voting(s.id, others[0].id)) // a change that the new ensemble must not apply
			s.add(2)
			for _, o := range servers {
				o.wantSum(3, 2)
			}
			for _, o := range servers {
				o.r.Close()
			}
			from, before := s.dir, checksums(t, s.dir)
			s.dir = t.TempDir()
			if err := offline.Recover(from, offline.RestoreConfig{Dir: s.dir, ServerID: s.id}, sm); err != nil {
				t.Fatal(err)
			}
			if !maps.Equal(before, checksums(t, from)) {
				t.Error("the source has changed")
			}
			s.start()
			s.wantSum(3, 2)
			for i, o := range others {
				o.start()
				o.waitStopped(datadir.ErrFenced)
				if _, err := Start(Config{Dir: o.dir, ServerID: o.id, Peers: o.peers}, &sum{}); !errors.Is(err, datadir.ErrFenced) {
					t.Fatalf("a second start: %v", err)
				}
				if err := offline.Recover(o.dir, offline.RestoreConfig{DryRun: true}, nil); !errors.Is(err, offline.ErrDataLoss) {
					t.Errorf("recovery from a fenced server: %v", err)
				}
				poll.Until(t, "the member that refused it lists it as foreign", func() bool {
					return slices.ContainsFunc(append([]*server{s}, others[:i]...), func(m *server) bool {
						return slices.Contains(m.r.Status().Foreign, o.id)
					})
				})
				o.dir = t.TempDir()
				o.start()
				o.wantSum(3, 2)
			}
			s.waitVoters(1, 2, 3)
		})
	}
}

func TestEmptyServersWaitForTheRecovery(t *testing.T) {
	t.Parallel()
	servers := ensemble(t, 3)
	s := servers[0]
	s.add(7)
	servers[1].r.Close()
	servers[2].r.Close()
	if _, err := s.r.Backup(within(t), io.Discard); !errors.Is(err, ErrNoQuorum) {
		t.Errorf("a backup without a quorum: %v", err)
	}
	if info, err := s.r.BackupStale(within(t), io.Discard); err != nil || !info.Stale || info.Complete {
		t.Errorf("a stale backup: %+v, %v", info, err)
	}
	for _, o := range servers[1:] {
		o.dir = t.TempDir()
		o.start()
		poll.Until(t, "it has seen the ensemble", func() bool {
			return strings.Contains(o.r.Status().Forming, "no leader")
		})
	}
	c := offline.RestoreConfig{Dir: t.TempDir(), ServerID: 1}
	if err := offline.Recover(s.dir, c, &sum{}); !errors.Is(err, vfs.ErrLocked) {
		t.Errorf("recovery from a running server: %v", err)
	}
	s.r.Close()
	if err := offline.Recover(s.dir, c, &sum{}); err != nil {
		t.Fatal(err)
	}
	s.dir = c.Dir
	s.start()
	s.waitVoters(1, 2, 3)
	servers[2].wantSum(7, 1)
}

func TestRestoreOnOneServerSparesARunningEnsemble(t *testing.T) {
	t.Parallel()
	servers := ensemble(t, 3)
	s := servers[0]
	servers[1].add(1)
	var backup bytes.Buffer
	if info, err := s.r.Backup(within(t), &backup); err != nil || !info.Complete {
		t.Fatal(info, err)
	}
	s.r.Close()
	servers[1].add(2)
	s.dir = t.TempDir()
	if _, err := offline.Restore(offline.RestoreConfig{Dir: s.dir, ServerID: 1}, &backup); err != nil {
		t.Fatal(err)
	}
	s.start()
	s.waitStopped(datadir.ErrFenced)
	servers[2].wantSum(3, 2)
}

func TestOldCopyOfADirectoryRejoinsAsANewMember(t *testing.T) {
	t.Parallel()
	servers := ensemble(t, 3)
	s, old := servers[0], t.TempDir()
	s.add(1)
	was := s.r.Status().RaftID
	s.r.Close()
	if err := os.CopyFS(old, os.DirFS(s.dir)); err != nil {
		t.Fatal(err)
	}
	s.start()
	s.add(2)
	s.add(4)
	if s.r.Status().Leadership.Mine && s.r.TransferLeadership(within(t)) != nil {
		t.Fatal("it still leads")
	}
	has := s.r.Status().Applied
	poll.Until(t, "the leader knows what it has", func() bool {
		return leaderOf(t, servers[1:]...).r.Status().Members[0].Match >= has
	})
	s.r.Close()
	s.dir = old
	s.start()
	s.waitStopped(datadir.ErrRolledBack)
	s.start()
	s.waitVoters(1, 2, 3)
	s.wantSum(7, 3)
	if kept, _ := filepath.Glob(filepath.Join(old, "log.stale-*")); len(kept) != 1 || s.r.Status().RaftID == was {
		t.Errorf("kept %q, raft id %x", kept, was)
	}
}

// onMemory starts a standalone server, applies commands, and returns the sum after them.
func onMemory(t *testing.T, fsys vfs.FS, dir string, commands ...uint64) (uint64, error) {
	sm := &sum{}
	r, err := Start(Config{Dir: dir, ServerID: 1, Tick: time.Millisecond, Logger: slog.New(slog.DiscardHandler), FS: fsys}, sm)
	if err != nil {
		return 0, err
	}
	defer r.Close()
	for _, n := range append(commands, 0) {
		if _, err := r.Do(within(t), number(n)); err != nil {
			t.Fatal(err)
		}
	}
	total, _ := sm.get()
	return total, nil
}

func TestInterruptedRecoveryCanBeRepeated(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	base, chance := vfstest.NewMem(1), rand.New(rand.NewPCG(1, 2))
	if _, err := onMemory(t, base, "old", 1, 2, 4); err != nil {
		t.Fatal(err)
	}
	for step, done := int64(0), false; !done; step++ {
		disk := base.Crash(chance)
		c := offline.RestoreConfig{Dir: "new", ServerID: 1, Logger: slog.New(slog.DiscardHandler), FS: disk}
		disk.CutPower(step)
		done = offline.Recover("old", c, &sum{}) == nil
		disk = disk.Crash(chance)
		if _, begun := disk.List("new/log"); begun == nil {
			if total, err := onMemory(t, disk.Crash(chance), "new"); err == nil && total != 7 {
				t.Fatalf("step %d: a server starts with %d", step, total)
			}
		}
		c.FS = disk
		if err := offline.Recover("old", c, nil); done && err == nil {
			t.Fatal("a complete directory was overwritten")
		}
		if total, err := onMemory(t, disk, "new"); total != 7 {
			t.Fatalf("step %d: %d, %v", step, total, err)
		}
	}
}

func TestCorruptSurvivorTakesConsent(t *testing.T) {
	disk := vfstest.NewMem(1)
	const victim = 0x1122334455667788
	if _, err := onMemory(t, disk, "old", 1, 2, victim, 8); err != nil {
		t.Fatal(err)
	}
	const segment = "old/log/0000000000000001.log"
	b, err := vfs.ReadFile(disk, segment, 1<<20)
	if err := errors.Join(err, disk.FlipBit(segment, int64(bytes.Index(b, number(victim))), 0), disk.Remove("old/identity")); err != nil {
		t.Fatal(err)
	}
	c := offline.RestoreConfig{Dir: "new", ServerID: 1, FS: disk}
	if err := offline.Recover("old", c, &sum{}); !errors.Is(err, offline.ErrDataLoss) {
		t.Fatalf("without consent: %v", err)
	}
	c.AllowDataLoss = true
	if err := offline.Recover("old", c, &sum{}); err != nil {
		t.Fatal(err)
	}
	if total, err := onMemory(t, disk, "new"); total != 3 {
		t.Errorf("salvaged %d, %v", total, err)
	}
}

func TestRetainedSnapshotsCanBeRestored(t *testing.T) {
	dir := t.TempDir()
	r, err := Start(Config{Dir: dir, ServerID: 1, RetainSnapshots: 4}, &sum{})
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	for range 6 {
		if _, err := r.Do(within(t), number(1)); errors.Join(err, r.Snapshot(within(t))) != nil {
			t.Fatal("no snapshot", err)
		}
	}
	var kept []string
	poll.Until(t, "four are left", func() bool {
		kept, _ = filepath.Glob(filepath.Join(dir, "log", "*.snap"))
		return len(kept) == 4
	})
	c := offline.RestoreConfig{Dir: t.TempDir(), ServerID: 1}
	if info, err := offline.RestoreFile(c, kept[0]); err != nil || info.Ensemble != fmt.Sprintf("%016x", r.Status().Ensemble) || info.Time.IsZero() {
		t.Fatal(info, err)
	}
	if total, err := onMemory(t, nil, c.Dir); total != 3 {
		t.Errorf("the oldest has %d, %v", total, err)
	}
	copied, _ := os.ReadFile(kept[0])
	c.Dir = t.TempDir()
	if _, err := offline.Restore(c, bytes.NewReader(copied)); err != nil {
		t.Fatal(err)
	}
	if id, err := readIdentity(c.Dir); err != nil || !lineage.Replaces(id.ClusterID, r.Status().Ensemble) {
		t.Errorf("a snapshot outside its directory does not fence its ensemble: %+v, %v", id, err)
	}
}

type digestedSum struct{ *sum }

func (d digestedSum) Digest() uint64 {
	total, _ := d.get()
	return total
}

func TestDivergedSnapshotIsReplaced(t *testing.T) {
	t.Parallel()
	servers := ensemble(t, 3)
	restart := func(s *server) {
		s.r.Close()
		s.sm = &sum{}
		r, err := Start(Config{Dir: s.dir, ServerID: s.id, Peers: s.peers, Tick: 5 * time.Millisecond, Logger: slog.New(slog.DiscardHandler)}, digestedSum{s.sm})
		if err != nil {
			t.Fatal(err)
		}
		s.r = r
		t.Cleanup(func() { r.Close() })
	}
	s := servers[0]
	s.add(1)
	for _, o := range servers { // one that lags would be sent the diverged snapshot
		o.wantSum(1, 1)
	}
	s.sm.Apply(Command{Data: number(100)})
	if err := s.r.Snapshot(within(t)); err != nil {
		t.Fatal(err)
	}
	for _, o := range slices.Backward(servers) {
		restart(o)
	}
	poll.Until(t, "it is outvoted", func() bool { return s.r.Err() != nil })
	restart(s)
	s.waitVoters(1, 2, 3)
	s.wantSum(1, 1)
}

// restoredOn stops an ensemble whose sum is 3, and restores a backup with the sum 1 on one of its servers.
func restoredOn(t *testing.T, i int) []*server {
	servers := ensemble(t, 3)
	servers[0].add(1)
	var backup bytes.Buffer
	if _, err := servers[0].r.Backup(within(t), &backup); err != nil {
		t.Fatal(err)
	}
	servers[0].add(2)
	for _, s := range servers {
		s.wantSum(3, 2)
	}
	for _, s := range servers {
		s.r.Close()
	}
	s := servers[i]
	s.dir = t.TempDir()
	if _, err := offline.Restore(offline.RestoreConfig{Dir: s.dir, ServerID: s.id}, &backup); err != nil {
		t.Fatal(err)
	}
	return servers
}

func TestIntactMajorityWinsBeforeItHasAQuorum(t *testing.T) {
	t.Parallel()
	servers := restoredOn(t, 2)
	for _, s := range servers[:2] {
		unreachable := func(context.Context, string) (net.Conn, error) { return nil, net.ErrClosed }
		r, err := Start(Config{Dir: s.dir, ServerID: s.id, Peers: s.peers, Dial: unreachable, Logger: slog.New(slog.DiscardHandler)}, &sum{})
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
	}
	servers[2].start()
	servers[2].waitStopped(datadir.ErrFenced)
}

func TestRebuiltEnsembleKeepsGrowingAfterAnEarlyAdd(t *testing.T) {
	t.Parallel()
	servers := restoredOn(t, 0)
	servers[1].dir, servers[2].dir = t.TempDir(), t.TempDir()
	servers[0].start()
	servers[1].start()
	reconfigure(t, servers[:1], voting(1, 2))
	servers[2].start()
	servers[0].waitVoters(1, 2, 3)
}

// The voter reaches the observer at once, but the connection that carries the answer takes longer than absentTicks.
func TestEmptyVoterWaitsForASlowObserver(t *testing.T) {
	t.Parallel()
	servers := restoredOn(t, 0)[:2]
	var open atomic.Bool
	servers[0].dial = func(ctx context.Context, addr string) (net.Conn, error) {
		if !open.Load() {
			return nil, errors.New("the link is down")
		}
		return new(net.Dialer).DialContext(ctx, "tcp", addr)
	}
	servers[1].dir = t.TempDir()
	for _, s := range servers {
		s.peers, s.observers = map[uint16]string{1: s.peers[1], 2: s.peers[2]}, []uint16{1}
		s.start()
	}
	time.Sleep(2 * absentTicks * servers[1].r.cfg.Tick)
	open.Store(true)
	servers[1].wantSum(1, 1)
}

func TestEmptyVoterJoinsARebuiltObserver(t *testing.T) {
	t.Parallel()
	servers := restoredOn(t, 0)[:2]
	servers[1].dir = t.TempDir()
	for _, s := range servers {
		s.peers, s.observers = map[uint16]string{1: s.peers[1], 2: s.peers[2]}, []uint16{1}
		s.start()
		s.wantSum(1, 1)
	}
	servers[1].waitVoters(2)
}

func TestDataSetAsidePreventsAnEmptyEnsemble(t *testing.T) {
	t.Parallel()
	servers := restoredOn(t, 0)
	old := servers[1].dir
	for _, s := range servers {
		s.dir = t.TempDir()
	}
	if err := os.Rename(old, filepath.Join(servers[1].dir, "old")); err != nil {
		t.Fatal(err)
	}
	for _, s := range servers {
		s.start()
	}
	poll.Until(t, "they say why they wait", func() bool {
		return strings.Contains(servers[1].r.Status().Forming, "move that data") && strings.Contains(servers[0].r.Status().Forming, "earlier ensemble")
	})
}

// The copy predates the growth, so it elects itself, in the term in which the ensemble grew.
func TestOldCopyOfASoleVoterIsFenced(t *testing.T) {
	t.Parallel()
	first := &server{t: t, id: 1, dir: t.TempDir(), peers: map[uint16]string{1: freeAddr(t)}, joinable: true}
	first.start()
	first.add(1)
	first.r.Close()
	old := t.TempDir()
	if err := os.CopyFS(old, os.DirFS(first.dir)); err != nil {
		t.Fatal(err)
	}
	first.start()
	servers := []*server{first}
	for id := uint16(2); id <= 3; id++ {
		s := newcomer(t, servers, id)
		s.start()
		s.add(10)
		servers = append(servers, s)
	}
	reconfigure(t, servers, voting(1, 2, 3))
	for range 20 {
		first.add(100)
	}
	first.r.Close()
	servers[1].add(100) // in a later term
	servers[1].r.Close()
	servers[2].r.Close()

	first.dir = old
	first.start()
	for range 10 { // its log now ends among the entries that the others have of that term
		first.add(10000)
	}
	servers[1].start()
	servers[2].start()
	first.waitStopped(datadir.ErrFenced)
	if total, count := first.sm.get(); total != 100001 || count != 11 {
		t.Fatalf("the copy has the sum %d of %d commands", total, count)
	}
	servers[1].wantSum(2121, 24)
	servers[2].wantSum(2121, 24)
}
