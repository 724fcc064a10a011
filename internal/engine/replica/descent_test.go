package replica

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/lineage"
	"gopherwood/internal/engine/offline"
	"gopherwood/internal/platform/test/poll"
)

func TestRebuiltServerIsFencedBesideNewerData(t *testing.T) {
	for _, where := range []string{"in its data directory", "set aside"} {
		t.Run(where, func(t *testing.T) {
			t.Parallel()
			servers := restoredOn(t, 0)
			rebuilt, newer := servers[0], servers[1]
			if where == "set aside" {
				newer.setAside("old")
			}
			newer.start()
			rebuilt.start()
			rebuilt.waitStopped(datadir.ErrFenced)
			fence := filepath.Join(rebuilt.dir, "FENCED")
			if why, err := os.ReadFile(fence); !strings.Contains(string(why), datadir.OlderSourceText+": server 2 holds 1 newer") {
				t.Fatalf("the fence says %q, %v", why, err)
			}
			c := Config{Dir: rebuilt.dir, ServerID: 1, Peers: rebuilt.peers, Logger: slog.New(slog.DiscardHandler)}
			if _, err := Start(c, &sum{}); !errors.Is(err, datadir.ErrFenced) || !strings.Contains(err.Error(), "remove "+fence) {
				t.Fatalf("a second start: %v", err)
			}
			if err := newer.r.Err(); err != nil {
				t.Fatalf("the server with the newer data has stopped: %v", err)
			}

			if err := os.Remove(fence); err != nil {
				t.Fatal(err)
			}
			rebuilt.start()
			rebuilt.wantSum(1, 1)
			if where == "set aside" {
				newer.wantSum(1, 1)
				newer.waitLeftBehind(datadir.LeftBehind{ServerID: 2, Dir: filepath.Join(newer.dir, "old"), Amount: "1 newer write"})
			} else {
				newer.waitStopped(datadir.ErrFenced)
				rebuilt.waitLeftBehind(datadir.LeftBehind{ServerID: 2, Amount: "1 newer"})
			}
		})
	}
}

func TestRebuiltServerStartsBesideTheSameData(t *testing.T) {
	t.Parallel()
	servers := ensemble(t, 3)
	rebuilt, other := servers[0], servers[1]
	servers[2].wantSum(0, 0)
	rebuilt.wantSum(0, 0)
	other.wantSum(0, 0)
	servers[2].r.Close() // so that the write commits only once it is on both disks
	rebuilt.add(1)
	other.wantSum(1, 1)
	for _, s := range servers[:2] {
		s.r.Close()
	}
	if err := offline.Recover(rebuilt.setAside("old"), offline.RestoreConfig{Dir: rebuilt.dir, ServerID: 1, Keep: []string{"old"}}, &sum{}); err != nil {
		t.Fatal(err)
	}
	other.start()
	rebuilt.start()
	rebuilt.wantSum(1, 1)
	other.waitStopped(datadir.ErrFenced)
	if err, left := other.r.Err(), rebuilt.r.Status().LeftBehind; !strings.Contains(err.Error(), "has all of this server's writes") || len(left) > 0 {
		t.Errorf("%v; left behind: %+v", err, left)
	}
}

// Nobody has accepted the loss, because the server was down when the rebuilt one asked.
func TestNewerDataThatReturnsLaterIsUnexpected(t *testing.T) {
	t.Parallel()
	servers := restoredOn(t, 0)
	rebuilt, late := servers[0], servers[1]
	rebuilt.start()
	rebuilt.wantSum(1, 1)
	late.start()
	late.waitStopped(datadir.ErrFenced)
	if err := late.r.Err(); !strings.Contains(err.Error(), "this server holds 1 newer write") {
		t.Error(err)
	}
	fenced := datadir.LeftBehind{ServerID: 2, Amount: "1 newer", Unexpected: true}
	rebuilt.waitLeftBehind(fenced)
	rebuilt.wantSum(1, 1) // the loop has saved it by now
	rebuilt.r.Close()
	rebuilt.start()
	rebuilt.waitLeftBehind(fenced)

	aside := late.setAside("old")
	late.start()
	late.wantSum(1, 1)
	late.waitLeftBehind(datadir.LeftBehind{ServerID: 2, Dir: aside, Amount: "1 newer write", Unexpected: true})
	rebuilt.waitNothingLeftBehind()
}

func TestAncestorsAreRecordedAndLearned(t *testing.T) {
	t.Parallel()
	s := ensemble(t, 1)[0]
	s.add(1)
	var sources []string
	// check compares what a server and its backup say with the backups that were restored.
	check := func(s *server) (offline.BackupInfo, []byte) {
		t.Helper()
		info, backup := s.backup()
		var got []string
		for _, stage := range lineage.Parse(info.Ancestors) {
			got = append(got, fmt.Sprintf("%016x at %d", stage.Ensemble, stage.End.Index))
		}
		read, err := offline.PeekBackup(bytes.NewReader(backup))
		if status := s.r.Status(); err != nil || !slices.Equal(got, sources) || read.Ancestors != info.Ancestors || status.Ancestors != info.Ancestors {
			t.Fatalf("server %d has the ancestors %q, want %q; in the file %q, %v; in the status %q", s.id, got, sources, read.Ancestors, err, status.Ancestors)
		}
		return info, backup
	}
	servers := unstarted(t, 2)
	for _, next := range []*server{{t: t, id: 1, dir: t.TempDir()}, servers[0]} {
		info, backup := check(s)
		sources = append(sources, fmt.Sprintf("%s at %d", info.Ensemble, info.Index))
		if s = next; s.restore(backup, offline.RestoreConfig{}) != nil {
			t.Fatal("the restore has failed")
		}
		s.start()
		s.add(1)
	}
	check(s)

	joiner := servers[1]
	joiner.start()
	joiner.waitVoters(1, 2)
	poll.Until(t, "the new member has learned them", func() bool { return joiner.r.Status().Ancestors != "" })
	info, _ := check(joiner)
	s.r.Close()
	joiner.r.Close()
	joiner.start()
	if got := joiner.r.Status().Ancestors; got != info.Ancestors {
		t.Errorf("after a restart without peers: %q, want %q", got, info.Ancestors)
	}
}
