package vfs

import (
	"cmp"
	"io"
	"os"
	"path/filepath"
)

// ReadFile returns up to limit bytes of a file.
func ReadFile(fsys FS, name string, limit int64) ([]byte, error) {
	f, err := fsys.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, limit))
}

// WriteSynced creates, writes and syncs a file, but does not sync its directory entry.
func WriteSynced(fsys FS, name string, write func(io.Writer) error) error {
	f, err := fsys.Create(name)
	if err != nil {
		return err
	}
	err = write(f)
	if err == nil {
		err = f.Sync()
	}
	return cmp.Or(err, f.Close())
}

// WriteFile replaces a file atomically and durably, by way of name + ".tmp".
func WriteFile(fsys FS, name string, data []byte) error {
	err := WriteSynced(fsys, name+".tmp", func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	})
	if err == nil {
		err = fsys.Rename(name+".tmp", name)
	}
	if err != nil {
		return err
	}
	return fsys.SyncDir(filepath.Dir(name))
}

// SameDir reports whether two paths name one directory, also through symbolic links and bind mounts.
func SameDir(a, b string) bool {
	if Absolute(a) == Absolute(b) {
		return true
	}
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}

// Absolute returns a name that is valid in any working directory, for advice to a user; name itself if that is unknown.
func Absolute(name string) string {
	if abs, err := filepath.Abs(name); err == nil {
		return abs
	}
	return name
}
