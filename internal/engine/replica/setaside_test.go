package replica

import (
	"bytes"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/offline"
	"gopherwood/internal/platform/test/poll"
)

// setAside stops the server, and moves its data into a subdirectory, which it returns.
func (s *server) setAside(name string) string {
	s.t.Helper()
	s.r.Close()
	dir := s.t.TempDir()
	aside := filepath.Join(dir, name)
	if err := os.Rename(s.dir, aside); err != nil {
		s.t.Fatal(err)
	}
	s.dir = dir
	return aside
}

func (s *server) backup() (offline.BackupInfo, []byte) {
	s.t.Helper()
	var b bytes.Buffer
	info, err := s.r.Backup(within(s.t), &b)
	if err != nil {
		s.t.Fatal(err)
	}
	return info, b.Bytes()
}

// restore restores a backup into the server's directory, with the other settings of c.
func (s *server) restore(backup []byte, c offline.RestoreConfig) error {
	c.Dir, c.ServerID, c.Keep, c.Logger = s.dir, s.id, []string{"old"}, slog.New(slog.DiscardHandler)
	_, err := offline.Restore(c, bytes.NewReader(backup))
	return err
}

// waitLeftBehind waits until the status has one entry, of that directory, and compares the rest. want.Amount is a prefix.
func (s *server) waitLeftBehind(want datadir.LeftBehind) {
	s.t.Helper()
	var all []datadir.LeftBehind
	poll.Until(s.t, "the status names the data that was left behind", func() bool {
		all = s.r.Status().LeftBehind
		return len(all) == 1 && all[0].Dir == want.Dir
	})
	if got := all[0]; got.ServerID != want.ServerID || got.Unexpected != want.Unexpected || !strings.HasPrefix(got.Amount, want.Amount) {
		s.t.Errorf("server %d reports %+v, want %+v", s.id, got, want)
	}
}

func (s *server) waitNothingLeftBehind() {
	s.t.Helper()
	poll.Until(s.t, "nothing is left behind", func() bool { return len(s.r.Status().LeftBehind) == 0 })
}

func TestSingleServerDoesNotBootstrapBesideDataSetAside(t *testing.T) {
	t.Parallel()
	s := ensemble(t, 1)[0]
	s.add(1)
	aside := s.setAside("old-2026-01-02")
	for name, c := range map[string]Config{"standalone": {}, "founder": {Peers: map[uint16]string{1: freeAddr(t)}, Joinable: true}} {
		c.Dir, c.ServerID, c.Logger = s.dir, 1, slog.New(slog.DiscardHandler)
		r, err := Start(c, &sum{})
		if err == nil {
			r.Close()
		}
		if err == nil || !strings.Contains(err.Error(), "gopherwood cluster recover "+aside+" --data-dir "+s.dir) {
			t.Fatalf("%s: %v", name, err)
		}
	}
	// The refused starts have left nothing that is in the way of the suggested command.
	if err := offline.Recover(aside, offline.RestoreConfig{Dir: s.dir, ServerID: 1, Keep: []string{filepath.Base(aside)}}, &sum{}); err != nil {
		t.Fatal(err)
	}
	s.start()
	s.wantSum(1, 1)
}

func TestOtherFilesNamedOldAreNoData(t *testing.T) {
	t.Parallel()
	s := &server{t: t, id: 1, dir: t.TempDir()}
	if err := errors.Join(os.Mkdir(filepath.Join(s.dir, "old"), 0o700), os.WriteFile(filepath.Join(s.dir, "old.txt"), []byte("notes"), 0o600)); err != nil {
		t.Fatal(err)
	}
	s.start()
	s.wantSum(0, 0)
}

func TestRestoreBesideDataSetAside(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		backup func(s *server) []byte
		amount string // "": the backup has all
	}{
		"the same": {func(s *server) []byte { _, b := s.backup(); return b }, ""},
		"newer": {func(s *server) []byte {
			_, b := s.backup()
			s.add(2)
			s.add(4)
			return b
		}, "2 newer writes of ensemble"},
		"unrelated": {func(s *server) []byte {
			other := ensemble(s.t, 1)[0]
			other.add(1)
			_, b := other.backup()
			return b
		}, "the unrelated data of ensemble"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := ensemble(t, 1)[0]
			s.add(1)
			backup := c.backup(s)
			aside := s.setAside("old")
			var told []string
			config := offline.RestoreConfig{AllowDataLoss: c.amount != "", LeftBehind: func(l datadir.LeftBehind) { told = append(told, l.Dir) }}
			if c.amount == "" {
				if err := s.restore(backup, config); err != nil || told != nil {
					t.Fatalf("%v; left behind: %q", err, told)
				}
				return
			}
			for _, refused := range []offline.RestoreConfig{{DryRun: true}, {}} {
				if err := s.restore(backup, refused); !errors.Is(err, offline.ErrDataLoss) || !strings.Contains(err.Error(), aside+" holds "+c.amount) {
					t.Fatalf("without consent (dry run: %t): %v", refused.DryRun, err)
				}
			}
			if names, _ := os.ReadDir(s.dir); len(names) != 1 {
				t.Errorf("the refusal has left %v", names)
			}
			if err := s.restore(backup, config); err != nil || !slices.Equal(told, []string{aside}) {
				t.Fatalf("with consent: %v; left behind: %q", err, told)
			}
			s.start()
			s.wantSum(1, 1)
			s.waitLeftBehind(datadir.LeftBehind{ServerID: 1, Dir: aside, Amount: c.amount})

			if err := os.Rename(aside, aside+"-renamed"); err != nil {
				t.Fatal(err)
			}
			s.waitLeftBehind(datadir.LeftBehind{ServerID: 1, Dir: aside + "-renamed", Amount: c.amount})
			if err := os.Rename(aside+"-renamed", filepath.Join(t.TempDir(), "elsewhere")); err != nil {
				t.Fatal(err)
			}
			s.waitNothingLeftBehind()
		})
	}
}

func TestRestoreLooksIntoNestedAndCorruptData(t *testing.T) {
	t.Parallel()
	for amount, spoil := range map[string]func(aside string) error{
		"50 newer writes": func(aside string) error {
			return errors.Join(os.Rename(aside, aside+"-2"), os.Mkdir(aside, 0o700), os.Rename(aside+"-2", filepath.Join(aside, "old")))
		},
		"a corrupt log": func(aside string) error {
			segments, _ := filepath.Glob(filepath.Join(aside, "log", "*.log"))
			b, err := os.ReadFile(segments[0])
			used := len(bytes.TrimRight(b, "\x00"))
			clear(b[used/4 : used/3])
			return errors.Join(err, os.WriteFile(segments[0], b, 0o600))
		},
	} {
		s := ensemble(t, 1)[0]
		for range 50 {
			s.add(1)
		}
		_, backup := s.backup()
		for range 50 {
			s.add(1)
		}
		if err := spoil(s.setAside("old")); err != nil {
			t.Fatal(err)
		}
		if err := s.restore(backup, offline.RestoreConfig{}); !errors.Is(err, offline.ErrDataLoss) || !strings.Contains(err.Error(), amount) {
			t.Errorf("%v, want %q", err, amount)
		}
	}
}

func TestRollingBackIsNoConsentToLoseUnrelatedData(t *testing.T) {
	t.Parallel()
	s, other := ensemble(t, 1)[0], ensemble(t, 1)[0]
	s.add(1)
	other.add(1)
	_, own := s.backup()
	_, foreign := other.backup()
	s.add(1)
	s.setAside("old")
	var c offline.RestoreConfig
	c.RollsBack = true
	if err := s.restore(foreign, c); !errors.Is(err, offline.ErrDataLoss) {
		t.Errorf("beside unrelated data: %v", err)
	}
	if err := s.restore(own, c); err != nil {
		t.Errorf("beside newer data: %v", err)
	}
}

func TestUnreadableLogIsNotLeftBehindAfterARejoin(t *testing.T) {
	t.Parallel()
	servers := ensemble(t, 3)
	s := servers[2]
	s.add(1)
	aside := s.setAside("old")
	segments, _ := filepath.Glob(filepath.Join(aside, "log", "*.log"))
	for _, name := range segments {
		if err := os.WriteFile(name, bytes.Repeat([]byte("x"), 8192), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	unknown := filepath.Join(s.dir, "old-without-identity")
	if err := os.CopyFS(filepath.Join(unknown, "log"), os.DirFS(filepath.Join(aside, "log"))); err != nil {
		t.Fatal(err)
	}
	s.start()
	s.wantSum(1, 1)
	s.waitLeftBehind(datadir.LeftBehind{ServerID: s.id, Dir: unknown, Amount: "a log that can't be read"})
}
