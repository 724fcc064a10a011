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

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/platform/vfs"
)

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
