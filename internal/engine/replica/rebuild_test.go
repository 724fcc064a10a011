package replica

import (
	"bytes"
	"io"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/engine/offline"
)

func (s *storeServer) backup() []byte {
	s.t.Helper()
	var b bytes.Buffer
	if _, err := s.r.Backup(within(s.t), &b); err != nil {
		s.t.Fatal(err)
	}
	return b.Bytes()
}

// rebuild stops the server, and gives it a new directory.
func (s *storeServer) rebuild(c offline.RestoreConfig, build func(from string, c offline.RestoreConfig) error) {
	s.t.Helper()
	if s.r != nil {
		s.r.Close()
	}
	c.Dir, c.ServerID, c.Logger = s.t.TempDir(), 1, s.cfg.Logger
	if err := build(s.cfg.Dir, c); err != nil {
		s.t.Fatal(err)
	}
	s.cfg.Dir = c.Dir
	s.inMemory(false)
}

func restoring(backup []byte) func(string, offline.RestoreConfig) error {
	return func(_ string, c offline.RestoreConfig) error {
		_, err := offline.Restore(c, bytes.NewReader(backup))
		return err
	}
}

// rebuilds are the ways to make a new ensemble from a stopped server and from its backup.
func rebuilds(backup []byte) map[string]func(string, offline.RestoreConfig) error {
	return map[string]func(string, offline.RestoreConfig) error{
		"backup":   restoring(backup),
		"copied":   func(from string, c offline.RestoreConfig) error { return offline.Recover(from, c, nil) },
		"replayed": func(from string, c offline.RestoreConfig) error { return offline.Recover(from, c, &store{}) },
		"snapshot": func(from string, c offline.RestoreConfig) error {
			files, _ := filepath.Glob(filepath.Join(from, "log", "*.snap"))
			_, err := offline.RestoreFile(c, files[0])
			return err
		},
	}
}

func TestTermsRiseAcrossRebuilds(t *testing.T) {
	t.Parallel()
	for _, floor := range []uint64{0, 1 << 52} {
		s, highest := storeEnsemble(t, 1)[0], floor
		elect := func(what string) {
			for range 2 {
				time.Sleep(5 * time.Millisecond) // no ensemble has more than one election in a millisecond
				if s.r != nil {
					s.r.Close()
				}
				term := receive(t, s.inMemory(false).start().r.Terms()).Number
				if term <= highest {
					t.Errorf("floor %d, %s: the term %d follows %d", floor, what, term, highest)
				}
				highest = term
				s.add(1)
			}
		}
		for range 2 {
			s.rebuild(offline.RestoreConfig{TermFloor: floor}, func(_ string, c offline.RestoreConfig) error {
				return offline.Seed(c, func(w io.Writer) error {
					_, err := w.Write(make([]byte, 16))
					return err
				})
			})
			elect("seeded")
		}
		oldest := s.backup()
		elect("restarted")
		for _, how := range []string{"backup", "copied", "backup", "replayed", "backup", "snapshot", "backup"} {
			s.rebuild(offline.RestoreConfig{}, rebuilds(oldest)[how])
			elect(how)
		}
	}
}

func TestRebuiltDirectoryKeepsItsName(t *testing.T) {
	t.Parallel()
	source := storeEnsemble(t, 1)[0].inMemory(false)
	source.cfg.Name = "staging"
	source.start().add(1)
	backup := source.backup()
	if info, err := offline.PeekBackup(bytes.NewReader(backup)); err != nil || info.Name != "staging" {
		t.Errorf("%+v, %v", info, err)
	}
	source.r.Close()
	for how, build := range rebuilds(backup) {
		for _, c := range []struct{ rename, name string }{{"", "staging"}, {"", ""}, {"prod", "prod"}} {
			s := storeEnsemble(t, 1)[0]
			s.cfg.Dir, s.cfg.Name = source.cfg.Dir, "other"
			s.rebuild(offline.RestoreConfig{Name: c.rename}, build)
			if _, err := Start(s.cfg, s.sm); err == nil || !strings.Contains(err.Error(), "--rename") {
				t.Fatalf("%s under another name: %v", how, err)
			}
			s.cfg.Name = c.name
			s.start().want(1, 1)
		}
	}

	s := storeEnsemble(t, 1)[0]
	s.cfg.Name = "any"
	s.rebuild(offline.RestoreConfig{}, restoring(bytes.Replace(backup, []byte(`,"name":"staging"`), nil, 1))) // as from 0.4.0
	s.start().want(1, 1)
}

func TestBackupHasWhatPrecedesItsBeginning(t *testing.T) {
	s := storeEnsemble(t, 1)[0].inMemory(true).start()
	s.add(1)
	s.db.writing.shut(t)
	done := make(chan offline.BackupInfo, 1)
	go func() {
		info, _ := s.r.Backup(within(t), &bytes.Buffer{})
		done <- info
	}()
	s.db.writing.await(t)
	missing := time.Now()
	s.add(2)
	s.db.writing.open()
	if info := receive(t, done); info.Began.IsZero() || info.Began.After(missing) || info.Began.After(info.Time) {
		t.Errorf("a command from %v is not in %+v", missing, info)
	}
}
