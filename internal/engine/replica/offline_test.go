package replica

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gopherwood/internal/engine/offline"
)

// TestOffline: a directory is seeded with a state, a server goes on from it, and its state can be read without the server:
// with and without a snapshot of its own, and out of a backup.
func TestOffline(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	if err := offline.Seed(offline.RestoreConfig{Dir: dir, ServerID: 1}, func(io.Writer) error { return io.ErrShortWrite }); !errors.Is(err, io.ErrShortWrite) {
		t.Fatalf("a seed that can't be written: %v", err)
	}
	seed := sum{}
	for _, n := range []uint64{30, 12} {
		seed.Apply(Command{Data: number(n)})
	}
	v, err := seed.View()
	if err != nil {
		t.Fatal(err)
	}
	write := func(w io.Writer) error { _, err := v.WriteTo(w); return err }
	if err := offline.Seed(offline.RestoreConfig{Dir: dir, ServerID: 1}, write); err != nil { // the first try has left nothing
		t.Fatal(err)
	}
	if err := offline.Seed(offline.RestoreConfig{Dir: dir, ServerID: 1}, write); err == nil || !strings.Contains(err.Error(), "empty directory") {
		t.Errorf("a second seed: %v", err)
	}
	read := func(want uint64) {
		t.Helper()
		var s sum
		if _, err := offline.Read(dir, &s); err != nil || s.total != want {
			t.Errorf("the directory has %d, want %d; %v", s.total, want, err)
		}
	}
	read(42)
	r := startAlone(t, dir, &sum{})
	for range 10 {
		if _, err := r.Do(within(t), number(3)); err != nil {
			t.Fatal(err)
		}
	}
	var s sum
	if _, err := offline.Read(dir, &s); err == nil || !strings.Contains(err.Error(), "in use") {
		t.Errorf("read beside a server: %v", err)
	}
	var backup bytes.Buffer
	if _, err := r.Backup(within(t), &backup); err != nil {
		t.Fatal(err)
	}
	if _, err := r.Do(within(t), number(5)); err != nil {
		t.Fatal(err)
	}
	r.Close()
	read(77)
	read(77)
	whole := bytes.Clone(backup.Bytes())
	if _, err := offline.ReadBackup(&backup, &s); err != nil || s.total != 72 {
		t.Errorf("the backup has %d, %v", s.total, err)
	}
	if _, err := offline.ReadBackup(bytes.NewReader(whole[:len(whole)-3]), &s); err == nil {
		t.Error("a backup without its end is read")
	}

	// Restore can change the state on its way.
	changed := filepath.Join(t.TempDir(), "changed")
	_, err = offline.Restore(offline.RestoreConfig{Dir: changed, ServerID: 1, Change: func(b offline.BackupInfo, state io.Reader, to io.Writer) error {
		var s sum
		if err := s.Restore(state); err != nil || b.Machine != "*replica.sum" {
			return errors.Join(errors.New(b.Machine), err)
		}
		s.Apply(Command{Data: number(1000)})
		v, err := s.View()
		if err == nil {
			_, err = v.WriteTo(to)
		}
		return err
	}}, bytes.NewReader(whole))
	if err != nil {
		t.Fatal(err)
	}
	dir = changed
	read(1072)
	for name, made := range map[string]func(string) error{
		"nothing there": func(string) error { return nil },
		"other files":   func(dir string) error { return os.WriteFile(filepath.Join(dir, "x"), nil, 0o644) },
	} {
		dir := t.TempDir()
		if err := made(dir); err != nil {
			t.Fatal(err)
		}
		if _, err := offline.Read(dir, &s); err == nil || !strings.Contains(err.Error(), "not an initialized data directory") {
			t.Errorf("%s: %v", name, err)
		}
	}
}
