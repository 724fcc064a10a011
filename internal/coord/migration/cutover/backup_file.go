package cutover

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"gopherwood/internal/engine/offline"
	"gopherwood/internal/platform/vfs"
)

// BackupFile is the Backups that are a file, which only its owner can read.
type BackupFile struct {
	// Path is the file. If it is empty, Save chooses a new one in the working directory, or else the temporary one. An
	// existing file is kept: the backup then gets a name with a number added.
	Path string
	// Saved is the file that Save has written; "" before.
	Saved string
}

// Check implements Backups.
func (b *BackupFile) Check() error {
	f, err := b.createTemp()
	if err != nil {
		return err
	}
	return errors.Join(f.Close(), os.Remove(f.Name()))
}

// createTemp creates a file in the directory that the backup goes to.
func (b *BackupFile) createTemp() (*os.File, error) {
	const pattern = ".gopherwood-backup-*.part"
	switch {
	case b.Saved != "":
		return os.CreateTemp(filepath.Dir(b.Saved), pattern)
	case b.Path != "":
		if info, err := os.Lstat(b.Path); err == nil && !info.Mode().IsRegular() {
			return nil, fmt.Errorf("%s is not a regular file", b.Path)
		}
		return os.CreateTemp(filepath.Dir(b.Path), pattern)
	}
	if f, err := os.CreateTemp(".", pattern); err == nil {
		return f, nil
	}
	return os.CreateTemp("", pattern)
}

// Save implements Backups.
func (b *BackupFile) Save(write func(io.Writer) error) (string, error) {
	f, err := b.createTemp()
	if err != nil {
		return "", err
	}
	defer os.Remove(f.Name())
	if err := errors.Join(writeVerified(f, write), f.Close()); err != nil {
		return "", err
	}
	name, err := b.finalName(filepath.Dir(f.Name()))
	if err == nil {
		err = os.Rename(f.Name(), name)
	}
	if err != nil {
		return "", err
	}
	b.Saved = name
	return name, vfs.OS().SyncDir(filepath.Dir(name))
}

func writeVerified(f *os.File, write func(io.Writer) error) error {
	if err := write(f); err != nil {
		return err
	}
	if err := f.Sync(); err != nil {
		return err
	}
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return err
	}
	_, err := offline.VerifyBackup(f)
	return err
}

// finalName is the backup's absolute path. It names no existing file, except one that Save has written: that of an
// earlier command may be the only copy of its data.
func (b *BackupFile) finalName(dir string) (string, error) {
	if b.Saved != "" {
		return b.Saved, nil
	}
	stamp := time.Now().UTC().Format("20060102T150405Z")
	wanted := cmp.Or(b.Path, filepath.Join(dir, "gopherwood-rollback-"+stamp+".backup"))
	for n, name := 2, wanted; ; n, name = n+1, fmt.Sprintf("%s.%d", wanted, n) {
		switch _, err := os.Lstat(name); {
		case errors.Is(err, fs.ErrNotExist):
			return filepath.Abs(name)
		case err != nil:
			return "", err
		}
	}
}
