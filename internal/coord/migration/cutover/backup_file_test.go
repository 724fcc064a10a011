package cutover

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"testing"
)

func saveBytes(b *BackupFile, data []byte) (string, error) {
	return b.Save(func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	})
}

func wantFile(t *testing.T, name string, want []byte) {
	t.Helper()
	got, err := os.ReadFile(name)
	if info, _ := os.Stat(name); err != nil || !bytes.Equal(got, want) || info.Mode().Perm() != 0o600 {
		t.Errorf("%s has other bytes or another mode: %v, %v", name, info, err)
	}
}

func TestBackupFile(t *testing.T) {
	early, final := backupAt(t, 0x100000002), backupAt(t, 0x100000003)
	dir := t.TempDir()
	t.Chdir(dir)
	b := &BackupFile{}
	name, err := saveBytes(b, early)
	if err != nil || filepath.Dir(name) != dir || b.Check() != nil {
		t.Fatal(name, err)
	}
	if _, err := saveBytes(b, final[:len(final)-1]); err == nil {
		t.Error("a truncated backup was accepted")
	}
	wantFile(t, name, early)
	if _, err := saveBytes(b, final); err != nil {
		t.Fatal(err)
	}
	second, err := saveBytes(&BackupFile{Path: name}, early)
	if err != nil || second != name+"-1" {
		t.Fatal(second, err)
	}
	wantFile(t, name, final)
	if left, _ := os.ReadDir(dir); len(left) != 2 {
		t.Errorf("files: %v", left)
	}
	for _, path := range []string{dir, filepath.Join(dir, "absent", "file")} {
		if (&BackupFile{Path: path}).Check() == nil {
			t.Errorf("%s passes the check", path)
		}
	}
}

func TestBackupFileFallsBackToTempDir(t *testing.T) {
	backup, gone, temp := backupAt(t, 0x100000002), t.TempDir(), t.TempDir()
	t.Chdir(gone)
	t.Setenv("TMPDIR", temp)
	if err := os.Remove(gone); err != nil { // root can write any directory that exists
		t.Fatal(err)
	}
	if name, err := saveBytes(&BackupFile{}, backup); err != nil || filepath.Dir(name) != temp {
		t.Error(name, err)
	}
}
