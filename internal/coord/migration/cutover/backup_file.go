package cutover

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"time"

	"gopherwood/internal/cluster/recovery"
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
	_, err := b.name()
	return err
}

// Save implements Backups.
func (b *BackupFile) Save(write func(io.Writer) error) (string, error) {
	name, err := b.name()
	if err != nil {
		return "", err
	}
	_, err = recovery.SaveBackup(name, func(f *os.File) (offline.BackupInfo, error) {
		if err := write(f); err != nil {
			return offline.BackupInfo{}, err
		}
		return offline.VerifyBackup(io.NewSectionReader(f, 0, math.MaxInt64))
	})
	if err == nil {
		b.Saved = name
	}
	return b.Saved, err
}

// name returns an absolute path in a writable directory. It names no existing file, except one that Save has written:
// that of an earlier command may be the only copy of its data.
func (b *BackupFile) name() (string, error) {
	wanted := cmp.Or(b.Saved, b.Path, "gopherwood-rollback-"+time.Now().UTC().Format("20060102T150405Z")+".backup")
	if b.Path == "" && b.Saved == "" && checkWritable(vfs.OS(), ".") != nil {
		wanted = filepath.Join(os.TempDir(), wanted)
	}
	if info, err := os.Lstat(wanted); err == nil && !info.Mode().IsRegular() {
		return "", fmt.Errorf("%s is not a regular file", wanted)
	} else if err == nil && b.Saved == "" {
		wanted = recovery.FreeName(wanted)
	}
	return vfs.Absolute(wanted), checkWritable(vfs.OS(), filepath.Dir(wanted))
}
