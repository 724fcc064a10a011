package replica

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// leaked is a command whose bytes no snapshot has, because a second one takes the sum back.
const leaked uint64 = 0x1122334455667788

func (s *storeServer) leak() { s.add(leaked, ^leaked+1) }

// filesWithLeak returns the files of the data directory that hold that command.
func (s *storeServer) filesWithLeak() (found []string) {
	s.t.Helper()
	err := filepath.WalkDir(s.cfg.Dir, func(name string, e fs.DirEntry, err error) error {
		var b []byte
		if err == nil && !e.IsDir() {
			b, err = os.ReadFile(name)
		}
		if bytes.Contains(b, number(leaked)) {
			found = append(found, name)
		}
		if errors.Is(err, fs.ErrNotExist) { // the member has renamed it
			return nil
		}
		return err
	})
	if err != nil {
		s.t.Fatal(err)
	}
	return found
}

func TestPurgeLogRemovesOldCommandsAndSnapshots(t *testing.T) {
	inEachMode(t, func(t *testing.T, start func(int) []*storeServer) {
		servers := start(3)
		servers[0].add(1)
		for _, s := range servers {
			s.want(1, 1)
			s.snapshot()
		}
		servers[0].leak()
		for _, s := range servers {
			s.want(1, 3)
			s.snapshot()
			if s.filesWithLeak() == nil || len(s.snapshotFiles()) < 2 {
				t.Fatalf("server %d has nothing to purge: snapshots %q", s.cfg.ServerID, s.snapshotFiles())
			}
			if err := s.r.PurgeLog(within(t)); err != nil {
				t.Fatal(err)
			}
			if found, snapshots := s.filesWithLeak(), s.snapshotFiles(); found != nil || len(snapshots) != 1 {
				t.Errorf("server %d still has the command in %q, and the snapshots %q", s.cfg.ServerID, found, snapshots)
			}
		}
		servers[1].add(2)
		for _, s := range servers {
			s.r.Close()
			if _, durable := s.sm.(*diskStore); durable {
				s.db.losePower()
			} else {
				s.inMemory(s.cfg.AsyncApply)
			}
		}
		for _, s := range startAll(servers) {
			s.want(3, 4)
		}
	})
}

// A member that is away keeps the leader from compacting its log, but not from purging it.
func TestPurgeLogDoesNotWaitForAMemberThatIsAway(t *testing.T) {
	inEachMode(t, func(t *testing.T, start func(int) []*storeServer) {
		servers := start(3)
		servers[2].want(0, 0)
		leaderFirst(t, servers)
		away := servers[2]
		away.r.Close()
		servers[0].leak()
		servers[0].add(1)
		for _, s := range servers[:2] {
			if err := s.r.PurgeLog(within(t)); err != nil {
				t.Fatal(err)
			}
		}
		away.start().want(1, 3)
		for _, s := range servers {
			if found := s.filesWithLeak(); found != nil {
				t.Errorf("server %d has the command in %q", s.cfg.ServerID, found)
			}
		}
	})
}

func TestPurgeLogNeedsAQuorum(t *testing.T) {
	t.Parallel()
	servers := startAll(storeEnsemble(t, 2))
	s := servers[0]
	s.leak()
	servers[1].r.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if err := s.r.PurgeLog(ctx); err == nil || !strings.Contains(err.Error(), "nothing was purged") || s.filesWithLeak() == nil {
		t.Errorf("%v; the command is in %q", err, s.filesWithLeak())
	}
}

func TestPurgeLogNamesCopiesOfTheLog(t *testing.T) {
	t.Parallel()
	s := storeEnsemble(t, 1)[0].start()
	s.leak()
	s.r.Close()
	data := filepath.Join(t.TempDir(), "data")
	if err := os.CopyFS(data, os.DirFS(s.cfg.Dir)); err != nil {
		t.Fatal(err)
	}
	log := filepath.Join(data, "log")
	s.start()
	for name, source := range map[string]string{"old": data, "old-2026/log.stale-1": log, "log.stale-1": log, "log.damaged-1": log} {
		dir := filepath.Join(s.cfg.Dir, name)
		if err := os.CopyFS(dir, os.DirFS(source)); err != nil {
			t.Fatal(err)
		}
		if err := s.r.PurgeLog(within(t)); !errors.Is(err, ErrCopiesLeft) || !strings.HasSuffix(err.Error(), "delete "+dir) {
			t.Errorf("beside %s: %v", name, err)
		}
		if found := s.filesWithLeak(); len(found) != 1 || !strings.HasPrefix(found[0], dir) {
			t.Errorf("beside %s, the command is in %q", name, found)
		}
		if err := os.RemoveAll(dir); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.r.PurgeLog(within(t)); err != nil {
		t.Errorf("without copies: %v", err)
	}
}
