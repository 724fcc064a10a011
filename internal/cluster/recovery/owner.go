package recovery

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/platform/vfs"
)

// inheritOwner gives the files that root has made in a data directory to the directory's owner, who runs the server.
// Entries named in keep, and data set aside, were there before, and stay as they are.
func inheritOwner(dir string, keep []string) error {
	return GiveToOwner(dir, dir, func(name string) bool {
		return name == "lost+found" || strings.HasPrefix(name, "old") || name != myIDFile && slices.Contains(keep, name)
	})
}

// GiveToOwner gives dir and what is in it to the owner of the data directory, except for any entries to keep.
func GiveToOwner(dataDir, dir string, keep func(name string) bool) error {
	if os.Geteuid() != 0 {
		return nil
	}
	root, err := os.OpenRoot(dir) // no symbolic link leads out of it
	if err != nil {
		return err
	}
	defer root.Close()
	info, err := os.Stat(dataDir)
	if err != nil {
		return err
	}
	owner, ok := info.Sys().(*syscall.Stat_t)
	if !ok || owner.Uid == 0 {
		return nil
	}
	return fs.WalkDir(root.FS(), ".", func(name string, e fs.DirEntry, err error) error {
		switch kept := keep != nil && keep(name); {
		case err != nil:
			return err
		case kept && e.IsDir():
			return fs.SkipDir
		case kept:
			return nil
		}
		return root.Lchown(name, int(owner.Uid), int(owner.Gid))
	})
}

// MoveLog is datadir.MoveLog, and gives the log directory and what root has created to the owner of the data directory. It returns the
// directory that holds the log's segments; "" if that is the data directory.
func MoveLog(dataDir, to string) (segments string, err error) {
	if to, err = filepath.Abs(to); err != nil { // the answer goes into a configuration file
		return "", err
	}
	dataDir = vfs.Absolute(dataDir) // or the answer could be relative to it
	moved := datadir.MoveLog(vfs.OS(), dataDir, to)
	home := filepath.Join(dataDir, "log")
	segments, err = raftlog.Locate(vfs.OS(), home)
	if _, notOurs := os.Stat(filepath.Join(dataDir, "identity")); err != nil || notOurs != nil {
		return "", cmp.Or(moved, err)
	}
	err = inheritOwner(dataDir, nil) // also after a failure, which may have replaced files
	if segments == home {
		segments = ""
	} else {
		ours := []string{filepath.Base(segments), "LOCK"}
		err = errors.Join(err, GiveToOwner(dataDir, filepath.Dir(segments), func(name string) bool {
			top, _, _ := strings.Cut(name, "/")
			return !slices.Contains(ours, top) && name != "."
		}))
	}
	if moved == nil && err != nil && !errors.Is(err, fs.ErrPermission) { // some filesystems have fixed owners
		return "", fmt.Errorf("the log was moved, but belongs to root (%w); give it to the server's user with chown -R", err)
	}
	return segments, moved
}
